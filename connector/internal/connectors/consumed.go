package connectors

// Advances the connectors' watermarks (catalog.Consumed).

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/internal/wait"
)

const (
	listAgain   = 15 * time.Second // while a watermark that is due cannot advance
	listTimeout = 10 * time.Second
)

// consumption runs on the catalog's leader. It samples the end offsets in Kafka, and records the
// time of a sample once the checkpoints have passed it. The connectors' own lag would not do: nobody
// measures it for a partition that no node has found yet.
type consumption struct {
	*Set
	kafkaName string            // it covers the connectors of this Kafka cluster
	samples   map[string]sample // by connector; a new leader takes its own
	listed    time.Time
}

// sample is what Kafka had for a connector at one moment.
type sample struct {
	at     catalog.Consumed
	logs   []ingest.Log
	failed bool // logs is unknown
}

// watchConsumption loops until ctx is done. Many connectors slow it down, so that they share commands.
func (s *Set) watchConsumption(ctx context.Context, kafka string) {
	c := &consumption{Set: s, kafkaName: kafka, samples: map[string]sample{}}
	for wait.Sleep(ctx, time.Second+time.Duration(len(c.samples))*50*time.Millisecond) {
		view := s.Catalog.Snapshot()
		if !s.System.Leads() {
			clear(c.samples)
		} else if err := c.round(ctx, view); err != nil {
			s.Logger.Debug("consumed input not recorded", "error", err) // the connectors report the cause
		}
	}
}

func (c *consumption) round(ctx context.Context, view *catalog.Snapshot) error {
	d, err := c.Definition.Active(view)
	if err != nil {
		return err
	}
	kafkaOf := map[string]string{} // a connector that the definition lacks counts for the default cluster
	for _, k := range d.Connectors {
		kafkaOf[k.Name] = k.Kafka
	}
	maps.DeleteFunc(c.samples, func(connector string, _ sample) bool { return kafkaOf[connector] != c.kafkaName })
	var tracked, due []*catalog.Connector
	now := c.Clocks.Times()
	for _, k := range view.Connectors {
		if kafkaOf[k.Name] != c.kafkaName {
			continue
		}
		if t, ok := view.Table(k.Table); ok && t.TracksInput() {
			tracked = append(tracked, k)
			if t.ConsumedIsDue(k, now) {
				due = append(due, k)
			}
		}
	}
	unsampled := slices.ContainsFunc(due, func(k *catalog.Connector) bool { return !c.isSampled(k) })
	if len(due) > 0 && !slices.ContainsFunc(due, c.hasPassed) && (unsampled || time.Since(c.listed) >= listAgain) {
		err = c.sample(ctx, d, tracked, now)
	}
	if !slices.ContainsFunc(due, c.hasPassed) {
		return err
	}
	note := catalog.NoteConsumed{Connectors: map[string]catalog.Consumed{}}
	for _, k := range tracked {
		if c.hasPassed(k) {
			note.Connectors[k.Name] = c.samples[k.Name].at
			delete(c.samples, k.Name)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, c.System.Timeout())
	defer cancel()
	_, rejected := c.System.Commit(ctx, note)
	return errors.Join(err, rejected)
}

func (c *consumption) isSampled(k *catalog.Connector) bool {
	s, ok := c.samples[k.Name]
	return ok && s.at.Incarnation == k.Life
}

func (c *consumption) hasPassed(k *catalog.Connector) bool {
	s := c.samples[k.Name]
	if !c.isSampled(k) || s.failed || len(k.OpenDivergences()) > 0 { // new records wait below such a checkpoint
		return false
	}
	return !slices.ContainsFunc(s.logs, func(p ingest.Log) bool {
		next, _ := c.Catalog.Checkpoint(p.Source)
		return max(next, p.First) < p.Next
	})
}

// sample takes new samples. A connector keeps one that it has not passed, or a steady lag would never
// pass any. That sample only loses the records that Kafka no longer has.
func (c *consumption) sample(ctx context.Context, d *configs.Config, tracked []*catalog.Connector, now catalog.Times) error {
	found, err := c.listLogs(ctx, d, tracked)
	samples := map[string]sample{}
	for _, k := range tracked {
		logs, listed := found[k.Name]
		next := sample{k.ConsumedAt(now), logs, !listed}
		next.at.Partitions = len(logs)
		if old := c.samples[k.Name]; c.isSampled(k) && !old.failed && !c.hasPassed(k) {
			next = old
			if listed {
				next.logs = endingAt(logs, old.logs)
			}
		}
		samples[k.Name] = next
	}
	c.samples, c.listed = samples, time.Now()
	return err
}

// endingAt truncates logs to the ends of earlier ones.
func endingAt(logs, earlier []ingest.Log) []ingest.Log {
	for i, p := range logs {
		logs[i].Next = 0
		if j := slices.IndexFunc(earlier, func(e ingest.Log) bool { return e.Source == p.Source }); j >= 0 {
			logs[i].Next = min(p.Next, earlier[j].Next)
		}
	}
	return logs
}

// listLogs is ingest.Kafka.ListLogs. A connector that was removed from the definition has no logs,
// even if Kafka is down.
func (c *consumption) listLogs(ctx context.Context, d *configs.Config, of []*catalog.Connector) (map[string][]ingest.Log, error) {
	defined := map[string]ingest.Subscription{}
	for _, k := range d.Connectors {
		defined[k.Name] = ingest.Subscription{Topics: k.Topics, TopicsRegex: k.TopicsRegex}
	}
	found, wanted := map[string][]ingest.Log{}, map[string]ingest.Subscription{}
	for _, k := range of {
		if s, ok := defined[k.Name]; ok {
			s.Known, s.Kafka = k.Topics, k.Kafka
			wanted[k.Name] = s
		} else {
			found[k.Name] = nil
		}
	}
	if len(wanted) == 0 {
		return found, nil
	}
	kafka, err := c.Kafka(c.kafkaName)
	if err != nil {
		return found, err
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	listed, err := kafka.ListLogs(ctx, wanted)
	maps.Copy(found, listed)
	return found, err
}
