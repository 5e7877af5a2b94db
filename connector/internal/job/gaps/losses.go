package gaps

// Copies the rowsets and tablets that tables have given up to nyala.gaps.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/job"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// lossReason is the reason of such a row. It has no offsets, so it has "table NAME" as its connector, the
// Parquet file as its topic, and the numbers from 0 to that of the lost rows as its range.
const lossReason = "rowset_dropped"

// copiedLosses identifies what a node has written of a table's losses.
type copiedLosses struct {
	losses int
	into   catalog.Micros // when the tablet of nyala.gaps was last replaced
}

func lossesOf(view *catalog.Snapshot, t *catalog.Table) copiedLosses {
	copied := copiedLosses{losses: len(t.Losses)}
	if gaps, ok := view.Table(schema.GapsTable); ok {
		copied.into = gaps.Refill.Began
	}
	return copied
}

// lossJob returns the job that writes the losses. Writing is idempotent, so a new leader writes all of them.
func (c *Copier) lossJob(view *catalog.Snapshot) job.Spec {
	uncopied := func(view *catalog.Snapshot) []*catalog.Table {
		return slices.DeleteFunc(slices.Clone(view.Tables), func(t *catalog.Table) bool {
			copied, _ := c.copiedLosses.Load(t.ID)
			return len(view.OwnLosses(t)) == 0 || copied == lossesOf(view, t)
		})
	}
	step := func(ctx context.Context, a *job.Attempt) error {
		for _, t := range uncopied(a.View) {
			if err := c.Router.Writer().WriteRows(ctx, schema.GapsTable, lossRows(a.View, t), batch.Insert); err != nil {
				return err
			}
			c.copiedLosses.Store(t.ID, lossesOf(a.View, t))
			a.Alive()
		}
		return nil
	}
	return job.Spec{
		Kind: catalog.JobGaps, Key: "losses", Subject: schema.GapsTable, Step: step, Stall: gapsStall,
		Due: func() bool { return len(uncopied(view)) > 0 }, Quiet: true, Work: workRecordGaps,
		Required: "nyala gaps would not list rows that were given up",
	}
}

func lossRows(view *catalog.Snapshot, t *catalog.Table) *batch.Builder {
	rows := ingest.SystemRows(schema.Gaps())
	for _, l := range view.OwnLosses(t) {
		what, identity, reason := l.Objects[0], l.Objects[0], lossReason

		// A tablet's row has an empty range, because the number of its lost rows is unknown.
		if l.IsTablet() {
			what, identity, reason = cmp.Or(l.Directory, l.Part), fmt.Sprint(l.At, l.Tablet), api.GapTabletLost
		}
		if l.Reordered {
			identity, reason = identity+" reordered", api.GapTabletReordered
		}
		id := sha256.Sum256([]byte(identity)) // it makes the key unique
		source := offsets.Source{Connector: fmt.Sprint("table ", t.Name), Topic: offsets.TopicID(id[:16])}
		ingest.AppendGap(rows, source, what, offsets.Range{Next: l.Rows}, reason, int64(l.At))
	}
	return rows
}
