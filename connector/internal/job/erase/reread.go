package erase

// Whether a connector will read the record of a deleted row or dead letter again.

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/read"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/offsets"
)

const kafkaTimeout = 10 * time.Second

// awaitCheckpoints waits until each connector of the table has passed what any of them has ever read.
func (r *run) awaitCheckpoints(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout+checkpointWait)
	defer cancel()
	s, err := r.Reader.SettleTable(ctx, r.Table, 0)
	if err != nil {
		return err
	}
	for reached, began := reachedBy(s), time.Now(); ; {
		var late []string
		for _, k := range s.View.ConnectorsOf(r.Table) {
			for source, next := range reached {
				source.Connector = k.Name
				if r.willRead(ctx, source, next) {
					late = append(late, k.Name)
					break
				}
			}
		}
		if late == nil {
			return nil
		}
		if time.Since(began) > checkpointWait || !wait.Sleep(ctx, poll) {
			r.remains("connector %s may read the records again, because its checkpoints have not passed them: "+
				"let it catch up or remove it, and repeat the command", strings.Join(late, ", "))
			return nil
		}
	}
}

// reachedBy returns, by partition, an offset above the records of a table's rows. The ledgers are not
// enough, because a rebuild starts new ones, and those of sleeping tablets are not read.
func reachedBy(s *read.SettledTable) map[offsets.Source]int64 {
	reached := map[offsets.Source]int64{}
	raise := func(source offsets.Source, next int64) {
		source.Connector = ""
		reached[source] = max(reached[source], next)
	}
	for source, next := range s.Nothing {
		if source.OfKafka() {
			raise(source.Plain(), next)
		}
	}
	for _, c := range s.Complete {
		if writes(s.View, c.Source, s.Table.Name) {
			raise(c.Source, max(c.Next, s.View.Reached(c.Source), s.View.Decided(c.Source, c.Next)))
		}
	}
	return reached
}

// willRead reports whether a source's connector may still read a record below an offset. It does not
// if the definition has lost the connector or the topic, or Kafka the records.
func (r *run) willRead(ctx context.Context, source offsets.Source, next int64) bool {
	i := slices.IndexFunc(r.connectors, func(c configs.Connector) bool { return c.Name == source.Connector })
	checkpoint, known := r.System.Catalog.Checkpoint(source)
	if i < 0 || checkpoint >= next || !known && r.connectors[i].StartFrom.At == configs.StartLatest {
		return false
	}
	list := func() ([]ingest.Log, error) { return r.logsOf(ctx, r.connectors[i]) }
	once, _ := r.logs.LoadOrStore(source.Connector, sync.OnceValues(list))
	logs, err := once.(func() ([]ingest.Log, error))()
	if err != nil {
		k, ok := r.System.Catalog.Snapshot().Connector(source.Connector)
		return known || ok && len(k.Topics) == 0
	}
	return slices.ContainsFunc(logs, func(l ingest.Log) bool { return l.Source == source && max(checkpoint, l.First) < min(next, l.Next) })
}

func (s *Server) logsOf(ctx context.Context, c configs.Connector) ([]ingest.Log, error) {
	ctx, cancel := context.WithTimeout(ctx, kafkaTimeout)
	defer cancel()
	o, err := s.OptionsOf(c)
	if err != nil {
		return nil, err
	}
	logs, err := ingest.OpenLogs(ctx, o)
	if err != nil {
		return nil, err
	}
	defer logs.Close()
	return logs.Partitions, nil
}
