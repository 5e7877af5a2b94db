package gaps

// Copies the rowsets that tables have given up to nyala.gaps.

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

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

// lossJob returns the job that writes the losses. Writing is idempotent, so a new leader writes all of them.
func (c *Copier) lossJob(view *catalog.Snapshot) job.Spec {
	uncopied := func(view *catalog.Snapshot) []*catalog.Table {
		return slices.DeleteFunc(slices.Clone(view.Tables), func(t *catalog.Table) bool {
			copied, _ := c.copiedLosses.Load(t.ID)
			return len(t.Losses) == 0 || t.Retired || copied == len(t.Losses)
		})
	}
	step := func(ctx context.Context, a *job.Attempt) error {
		for _, t := range uncopied(a.View) {
			if err := c.Router.Writer().WriteRows(ctx, schema.GapsTable, lossRows(t), batch.Insert); err != nil {
				return err
			}
			c.copiedLosses.Store(t.ID, len(t.Losses))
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

func lossRows(t *catalog.Table) *batch.Builder {
	rows := ingest.SystemRows(schema.Gaps())
	for _, l := range t.Losses {
		id := sha256.Sum256([]byte(l.Objects[0])) // it makes the key unique
		source := offsets.Source{Connector: fmt.Sprint("table ", t.Name), Topic: offsets.TopicID(id[:16])}
		ingest.AppendGap(rows, source, l.Objects[0], offsets.Range{Next: l.Rows}, lossReason, int64(l.At))
	}
	return rows
}
