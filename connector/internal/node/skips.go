package node

// Copies the gaps of the catalog to nyala.gaps.

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/job"
	"nyala/connector/internal/status"
	"nyala/connector/read"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

const gapsStall = 15 * time.Second

// systemTables reads and writes the system tables outside of connectors.
type systemTables struct {
	reader *read.Reader
	router *router
	copied sync.Map // by connector: its incarnation and number of gaps when this node last wrote them
}

// gapJobs implements job.Source. Writing is idempotent, so a new leader writes all gaps. So does a new
// incarnation of a connector, which follows a recovery or restore.
func (t *systemTables) gapJobs(view *catalog.Snapshot) []job.Spec {
	extent := func(k *catalog.Connector) [2]int { return [2]int{int(k.Life), len(k.Gaps)} }
	uncopied := func(view *catalog.Snapshot) []*catalog.Connector {
		return slices.DeleteFunc(slices.Clone(view.Connectors), func(k *catalog.Connector) bool {
			copied, _ := t.copied.Load(k.Name)
			return len(k.Gaps) == 0 || copied == extent(k)
		})
	}
	step := func(ctx context.Context, a *job.Attempt) error {
		for _, k := range uncopied(a.View) {
			if err := a.Check(ctx); err != nil {
				return err
			}
			if err := t.recordSkips(ctx, k); err != nil {
				return err
			}
			t.copied.Store(k.Name, extent(k))
			a.Alive()
		}
		return nil
	}
	return []job.Spec{{
		Kind: catalog.JobGaps, Key: "copy", Subject: schema.GapsTable, Config: fmt.Sprint(view.Clearing()), Step: step, Stall: gapsStall,
		Due: func() bool { return len(uncopied(view)) > 0 }, Quiet: true, Work: status.WorkRecordGaps,
		Required: "nyala gaps would not list offsets that were never read",
	}}
}

// recordSkips writes all gaps of a connector.
func (t *systemTables) recordSkips(ctx context.Context, k *catalog.Connector) error {
	rows := ingest.SystemRows(schema.Gaps())
	for _, g := range k.AllGaps() {
		ingest.AppendGap(rows, g.Source(k.Name), g.Name, offsets.Range{First: g.First, Next: g.Next}, g.Reason, int64(g.At))
	}
	if rows.Rows() == 0 {
		return nil
	}
	writer := ingest.TableWriter{Router: t.router, Write: t.router.WriteRows}
	return writer.WriteRows(ctx, schema.GapsTable, rows, batch.Insert)
}
