package gaps

// Copies the gaps of the catalog to nyala.gaps.

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/router"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/job"
	"nyala/connector/internal/status"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

const gapsStall = 15 * time.Second

const workRecordGaps = "record gaps"

var workKinds = map[string]status.WorkKind{
	workRecordGaps: {What: "writing to nyala.gaps", After: time.Minute, Expiry: 45 * time.Second,
		Remedy: "check the replicas of that table"},
}

// Copier keeps nyala.gaps complete.
type Copier struct {
	*feature.Host
	copied sync.Map // by connector: its incarnation and number of gaps when this node last wrote them

	copiedLosses sync.Map // by table id: the copiedLosses that this node last wrote
}

// New returns a Copier.
func New(h *feature.Host) *Copier { return &Copier{Host: h} }

// Parts implements feature.Feature.
func (c *Copier) Parts() feature.Parts {
	return feature.Parts{Jobs: c.jobs, Status: status.Source{Work: workKinds}}
}

// jobs implements job.Source. Writing is idempotent, so a new leader writes all gaps. So does a new
// incarnation of a connector, which follows a recovery or restore.
func (c *Copier) jobs(view *catalog.Snapshot) []job.Spec {
	extent := func(k *catalog.Connector) [2]int { return [2]int{int(k.Life), len(k.Gaps)} }
	uncopied := func(view *catalog.Snapshot) []*catalog.Connector {
		return slices.DeleteFunc(slices.Clone(view.Connectors), func(k *catalog.Connector) bool {
			copied, _ := c.copied.Load(k.Name)
			return len(k.Gaps) == 0 || copied == extent(k)
		})
	}
	step := func(ctx context.Context, a *job.Attempt) error {
		for _, k := range uncopied(a.View) {
			if err := a.Check(ctx); err != nil {
				return err
			}
			if err := Write(ctx, c.Router, k); err != nil {
				return err
			}
			c.copied.Store(k.Name, extent(k))
			a.Alive()
		}
		return nil
	}
	jobs := []job.Spec{{
		Kind: catalog.JobGaps, Key: "copy", Subject: schema.GapsTable, Config: fmt.Sprint(view.Clearing()), Step: step, Stall: gapsStall,
		Due: func() bool { return len(uncopied(view)) > 0 }, Quiet: true, Work: workRecordGaps,
		Required: "nyala gaps would not list offsets that were never read",
	}}
	if slices.ContainsFunc(view.Tables, func(t *catalog.Table) bool { return len(t.Losses) > 0 }) {
		jobs = append(jobs, c.lossJob(view))
	}
	return jobs
}

// Write writes all gaps of a connector.
func Write(ctx context.Context, to *router.Router, k *catalog.Connector) error {
	rows := ingest.SystemRows(schema.Gaps())
	for _, g := range k.AllGaps() {
		ingest.AppendGap(rows, g.Source(k.Name), g.Name, offsets.Range{First: g.First, Next: g.Next}, g.Reason, int64(g.At))
	}
	if rows.Rows() == 0 {
		return nil
	}
	return to.Writer().WriteRows(ctx, schema.GapsTable, rows, batch.Insert)
}
