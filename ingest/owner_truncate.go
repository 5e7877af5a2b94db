package ingest

// Truncations: records that delete all rows of the table, or those of one source table.

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/convert"
	"nyala/offsets"
	"nyala/store/batch"
)

// Truncations is the policy for a record that empties the table. Kafka orders it only within its
// own partition. With several sources, it may delete newer rows and leave older ones.
type Truncations uint8

// The policies.
const (
	TruncateAlone  Truncations = iota // apply it if its partition is the table's only source; otherwise wait
	TruncateAlways                    // apply it
	TruncateNever                     // skip it
)

// truncate turns c into a truncation chunk. The first call makes the record wait, which ends the
// current chunk before it. The record is then retried as the first of a new chunk.
func (w *worker) truncate(c *chunk, r *kgo.Record) (waits *convert.Rejection) {
	offset := r.Offset
	scope := w.converter.Scope()
	if w.mayTruncate == offset+1 {
		c.truncates, c.scope = true, scope
		return nil
	}
	record := copyOf(r)
	return &convert.Rejection{Message: "a truncation is being prepared", Await: func(ctx context.Context) error {
		err := w.checkTruncation(ctx, kafkaRecord(&record), scope)
		if err == nil {
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			w.truncateBelow, err = w.session.options.Host.BeginTruncation(ctx, w.source, offset)
		}
		if err == nil {
			w.mayTruncate = offset + 1
		}
		return err
	}}
}

// checkTruncation ensures that the next layout has all tablets that earlier owners wrote to, and
// that the truncation is ordered or explicitly allowed. Waiting decides nothing, so the newest
// settings apply here. If they specify "never" and the record's own settings do not, a tablet has
// already applied it.
func (w *worker) checkTruncation(ctx context.Context, r *kgo.Record, scope batch.Scope) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	o := w.session.options
	offset := r.Offset
	connectors, err := o.Host.TableConnectors(ctx)
	if err != nil || w.versions.Each[len(w.versions.Each)-1].Settings.Truncations != TruncateAlone || offset < o.Host.Decided(w.source) {
		return err
	}
	topics, err := kadm.NewClient(w.session.client).ListTopics(ctx, w.session.client.GetConsumeTopics()...)
	if err == nil {
		err = topics[w.topic].Err
	}
	if err != nil {
		return fmt.Errorf("cannot count the partitions of topic %s for a truncation: %w", w.topic, err)
	}
	sources, what := 0, "partitions"
	topics.EachPartition(func(kadm.PartitionDetail) { sources++ })
	if connectors > 1 {
		sources, what = connectors, "connectors"
	}
	if sources == 1 {
		return w.checkOrigin(ctx, r, scope)
	}
	return fmt.Errorf("offset %d truncates table %s, which %d %s write in no common order: set on_truncate to apply, which may also "+
		"delete newer rows of the others, or to skip, which keeps the old rows",
		offset, o.Table, sources, what)
}

// sendTruncation queues a piece without rows for every tablet that existed when the truncation was
// first sent, or has replaced another. It follows the owner's earlier pieces.
func (w *worker) sendTruncation(c *chunk) {
	if next, _ := w.session.options.Host.Checkpoint(w.source); next >= c.span.Next {
		return // another owner has applied it, which a tablet created since then cannot know
	}
	w.session.options.Logger.Info("truncating table", "table", w.session.options.Table, "topic", w.topic, "partition", w.source.Partition,
		"offset", c.span.Next-1)
	for _, r := range w.layout.Ranges {
		for _, tablet := range r.Tablets {
			if tablet < w.truncateBelow || slices.Contains(r.Replacements, tablet) {
				c.pending.Add(1)
				w.queue(tablet, piece{chunk: c})
			}
		}
	}
}

// truncationEntry builds the entry for such a piece.
func truncationEntry(p *piece) []byte {
	return batch.AppendWrite(nil, p.chunk.scope.Limit(&batch.Write{
		Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: p.chunk.schema.Version}, Op: batch.Truncate,
		Segments: []offsets.Segment{{
			Source: p.lane.owner.ledgerSource(), Start: p.lane.owner.start, Settings: p.chunk.settingsVersion,
			Range: offsets.Range{First: p.lane.next, Next: p.chunk.span.Next},
		}},
	}))
}
