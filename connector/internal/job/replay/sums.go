package replay

// Dead letters that a sum column could count twice.

import (
	"context"
	"fmt"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/definition"
	"nyala/connector/read"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/schema"
)

// checkSums rejects the current dead letter's row if its record may also reach a sum in another way.
func (r *Replay) checkSums(ctx context.Context, letters *unclaimedLetters, table string, v *ingest.Verdict) error {
	view := r.System.Catalog.Snapshot()
	sum := view.SumOf(table)
	if v.Row == nil || sum == nil {
		return nil
	}
	reject := func(why string) {
		*v = ingest.Verdict{Stage: "connector", Code: "may_count_twice",
			Reason: fmt.Sprintf("column %s of table %s is a sum, and %s", sum.Name, table, why)}
	}
	source, offset := letters.position()
	if reader := r.deadLetterReader(source.Connector, view); reader != "" {
		reject("would count the record twice, because connector " + reader + " reads it from the dead_letter_topic: replay only that " +
			"connector's dead letters, and delete these")
		return nil
	}
	checkpoint, _ := r.System.Catalog.Checkpoint(source)
	rewound := offset < view.Reached(source)
	if rewound && offset >= checkpoint {
		reject("the connector was rewound, so it will read the record again: let it catch up")
		return nil
	}
	t, _ := view.Table(table)
	if t.LettersRecovered == 0 || letters.producedAt() > t.LettersRecovered && offset >= view.Decided(source, 0) {
		return nil
	}
	lacks, known := r.lacksClaims[source.Connector]
	if !known {
		var err error
		if lacks, err = r.findLostClaims(ctx, t, source.Connector); err != nil {
			return err
		}
		r.lacksClaims[source.Connector] = lacks
	}
	if begun, _ := r.System.Catalog.Begun(source); lacks || rewound && offset >= begun { // no ledger shows the marks of a rewind
		reject("a recovery may have lost which dead letters were replayed: check the totals, and write what they lack directly")
	}
	return nil
}

// deadLetterReader caches definition.DeadLetterReader for one view of the catalog.
func (r *Replay) deadLetterReader(connector string, view *catalog.Snapshot) string {
	if last := &r.lastReader; last.of != connector || last.view != view {
		*last = deadLetterReader{view, connector, definition.DeadLetterReader(connector, r.Definition.Connectors(), view)}
	}
	return r.lastReader.name
}

type deadLetterReader struct {
	view     *catalog.Snapshot
	of, name string
}

// findLostClaims reports whether a table may have rows of a connector's replays that nyala.replays
// lacks. The ledgers are read first, because a claim precedes its row.
func (r *Replay) findLostClaims(ctx context.Context, t *catalog.Table, connector string) (bool, error) {
	if t.Rebuilt.At > t.LettersRecovered { // the ledgers that could show it are gone
		return true, nil
	}
	settled, err := r.Reader.SettleAll(ctx, t, 0)
	if err != nil {
		return false, err
	}
	applied := map[offsets.TopicID]int64{} // by run
	for _, id := range settled.Tablets {
		ledger, err := r.Reader.SettledLedger(ctx, settled, id)
		if err != nil {
			return false, err
		}
		for _, l := range ledger {
			if l.Source.Connector == read.ReplayPrefix+connector {
				applied[l.Source.Topic] = max(applied[l.Source.Topic], l.Next)
			}
		}
	}
	for run, next := range applied { // a recovery loses the last claims of a run
		n, err := r.Reader.Count(ctx, schema.ReplaysTable, textIs("run", read.TopicID(run)), fmt.Sprint("sequence = ", next-1))
		if err != nil || n == 0 {
			return true, err
		}
	}
	return false, nil
}

// position returns where the current dead letter's record is in Kafka.
func (f *unclaimedLetters) position() (offsets.Source, int64) {
	v := f.letters.Value
	topic := offsets.TopicID(v(replayTopicID).Bytes)
	return offsets.Source{Connector: f.connector(), Topic: topic, Partition: int32(v(replayPartition).Int)}, v(replayOffset).Int
}
