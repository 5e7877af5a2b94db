package position

// The marks and divergences of a connector's sources.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/read"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/offsets"
	"nyala/store/schema"
)

// applyPoll is how often Mark looks whether this node's catalog has caught up. Checkpoints do not
// replace the view, so nothing signals that.
const applyPoll = 5 * time.Millisecond

// Record implements ingest.Positions for one instance of a connector.
type Record struct {
	System      *system.Group
	Reader      *read.Reader
	Connector   string
	Incarnation uint32
	KafkaName   string // in kafka_clusters; "" is the section kafka
	// KafkaOf returns the cluster in which a connector of the definition reads a topic, or nil if it does not.
	KafkaOf func(connector, topic string) *ingest.Kafka
}

// Mark implements ingest.Positions.
func (r Record) Mark(ctx context.Context, source offsets.Source, next int64) (offsets.Mark, error) {
	ctx, cancel := context.WithTimeout(ctx, r.System.Timeout())
	defer cancel()
	for {
		switch at, mark, ok := r.System.Catalog.Mark(source); {
		case ok && at == next:
			return mark, nil
		case ok && at > next:
			return offsets.Mark{Epoch: mark.Epoch}, nil
		}
		if !wait.Sleep(ctx, applyPoll) {
			return offsets.Mark{}, fmt.Errorf("position: this node's catalog lags behind checkpoint %d of %s: %w", next, source, ctx.Err())
		}
	}
}

// Raise implements ingest.Positions.
func (r Record) Raise(ctx context.Context, to []ingest.Checkpoint) ([]offsets.Epoch, error) {
	var c catalog.RaiseMarks
	for _, at := range to {
		c.Checkpoints = append(c.Checkpoints, catalog.Checkpoint{Source: catalog.WithLife(at.Source, r.Incarnation), Next: at.Next})
		c.Marks = append(c.Marks, at.Mark)
	}
	ctx, cancel := context.WithTimeout(ctx, r.System.Timeout())
	defer cancel()
	result, err := r.System.Propose(ctx, c)
	epochs := catalog.EpochsOf(result)
	if err == nil && len(epochs) != len(to) {
		err = fmt.Errorf("position: the catalog returned %d epochs, want %d", len(epochs), len(to))
	}
	return epochs, err
}

// Stored implements ingest.Positions.
func (r Record) Stored(ctx context.Context) (map[offsets.Source]int64, error) {
	k, err := r.connector(r.System.Catalog.Snapshot())
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*r.System.Timeout())
	defer cancel()
	below := map[offsets.Source]int64{}
	for _, table := range []string{k.Table, schema.DeadLettersTable} {
		settled, err := r.Reader.SettleTable(ctx, table, 0)
		if err != nil {
			return nil, err
		}
		for inRun, next := range settled.Nothing {
			if source, run := inRun.SplitRun(); source.Connector == k.Name && run == k.Run {
				below[source] = max(below[source], next)
			}
		}
	}
	return below, nil
}

// Divergence implements ingest.Positions.
func (r Record) Divergence(source offsets.Source) (at int64, found bool) {
	k, ok := r.System.Catalog.Snapshot().Connector(r.Connector)
	if !ok {
		return 0, false
	}
	d, found := k.DivergenceOf(source)
	return d.Next, found
}

// Lagging implements ingest.Positions.
func (r Record) Lagging(source offsets.Source) (until int64, lags bool) {
	k, ok := r.System.Catalog.Snapshot().Connector(r.Connector)
	if !ok {
		return 0, false
	}
	tail, lags := k.LaggingTail(source)
	return tail.Until(), lags
}

// Precedes implements ingest.Positions.
func (r Record) Precedes(source offsets.Source) (topics []string) {
	k, ok := r.System.Catalog.Snapshot().Connector(r.Connector)
	if !ok || !slices.Contains(k.Order.Then, source.Topic) {
		return nil
	}
	for _, end := range k.Order.First {
		next, _ := r.System.Catalog.Checkpoint(end.Source(k.Name))
		if topic := k.Topic(end.Topic); next < end.Next && !topic.Deleted {
			topics = append(topics, topic.Name)
		}
	}
	return slices.Compact(topics)
}

// NoteDivergence implements ingest.Positions.
func (r Record) NoteDivergence(ctx context.Context, d ingest.Divergence) error {
	at := catalog.Move{Position: catalog.Position{Topic: d.Source.Topic, Partition: d.Source.Partition, Next: d.At}, Name: d.Topic}
	_, err := r.commit(ctx, catalog.NoteDivergence{Connector: r.Connector, Incarnation: r.Incarnation,
		Divergence: catalog.Divergence{Move: at, Exact: d.Exact}})
	return err
}

// Originals implements ingest.Positions. Only a sum is harmed if two connectors read the same records.
func (r Record) Originals(topic string, source offsets.Source) (list []ingest.Original) {
	view := r.System.Catalog.Snapshot()
	own, ok := view.Connector(r.Connector)
	if !ok {
		return nil
	}
	counted := view.SumOf(own.Table) != nil
	for _, k := range view.ConnectorsOf(own.Table) {
		for _, t := range k.Known {
			if k != own && !counted || t.ID == source.Topic || !catalog.MayBeCopies(t.Name, topic) {
				continue
			}
			of := offsets.Source{Connector: k.Name, Topic: t.ID, Partition: source.Partition}
			_, mark, _ := r.System.Catalog.Mark(of)
			original := ingest.Original{Source: of, Topic: t.Name, Tail: mark.Tail, Counted: counted}
			if counted && !t.Deleted && !t.Moved {
				original.Kafka = r.KafkaOf(k.Name, t.Name)
			}
			if original.Kafka != nil || !mark.Tail.Empty() {
				list = append(list, original)
			}
		}
	}
	return list
}

func (r Record) connector(view *catalog.Snapshot) (*catalog.Connector, error) {
	k, ok := view.Connector(r.Connector)
	if !ok || k.Life != r.Incarnation {
		return nil, fmt.Errorf("position: connector %s was dropped, or restarted by a seek, rebuild, restore or recovery", r.Connector)
	}
	return k, nil
}

func (r Record) commit(ctx context.Context, c catalog.Command) (*catalog.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, r.System.Timeout())
	defer cancel()
	return r.System.Commit(ctx, c)
}
