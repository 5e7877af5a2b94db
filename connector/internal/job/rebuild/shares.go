package rebuild

// The first pass, divided among the nodes.

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/job"
	"nyala/internal/wait"
)

// divide assigns each tablet to the node with the fewest rows so far, and prefers one with a
// replica. It returns nil if the leader may as well copy alone.
func divide(view *catalog.Snapshot, rows map[catalog.TabletID]int64) *catalog.Shares {
	var nodes []string
	for _, n := range view.Nodes {
		if n.Eligible() {
			nodes = append(nodes, n.Name)
		}
	}
	if len(nodes) < 2 || len(rows) < 2 {
		return nil
	}
	largestFirst := func(a, b catalog.TabletID) int { return cmp.Or(cmp.Compare(rows[b], rows[a]), cmp.Compare(a, b)) }
	load, tablets := map[string]int64{}, map[string][]catalog.TabletID{}
	for _, id := range slices.SortedFunc(maps.Keys(rows), largestFirst) {
		cost := func(node string) int64 {
			if t, ok := view.Tablet(id); ok && slices.ContainsFunc(t.Replicas, func(r catalog.Replica) bool { return r.Node == node }) {
				return load[node]
			}
			return load[node] + rows[id]/2 // a local read is worth some imbalance
		}
		node := slices.MinFunc(nodes, func(a, b string) int { return cmp.Compare(cost(a), cost(b)) })
		load[node], tablets[node] = load[node]+rows[id], append(tablets[node], id)
	}
	var shares catalog.Shares
	for _, node := range slices.Sorted(maps.Keys(tablets)) {
		slices.Sort(tablets[node])
		shares = append(shares, catalog.Share{Node: node, Tablets: tablets[node], Rows: load[node]})
	}
	return &shares
}

// shareJobs returns a job for each unfinished share, with the settings of the rebuild's own job.
func (r *Rebuilder) shareJobs(view *catalog.Snapshot, whole job.Spec) (jobs []job.Spec) {
	for i, share := range view.Rebuild.Shares {
		if share.Done {
			continue
		}
		spec := whole
		spec.Key, spec.Detail = whole.Key+"-"+share.Node, "copying the share of "+share.Node
		if view.IsEligible(share.Node) && !share.Abandoned {
			spec.Node = share.Node
		}
		spec.Step = func(ctx context.Context, a *job.Attempt) error {
			s := r.newStep(a.View, a)
			return s.conclude(ctx, s.copyShare(ctx, i, spec.Detail))
		}
		jobs = append(jobs, spec)
	}
	return jobs
}

func (s *step) copyShare(ctx context.Context, i int, name string) error {
	old, err := s.Reader.SettleAll(ctx, s.old, int64(s.Pass.At))
	if err != nil {
		return err
	}
	share := s.Shares[i]
	s.meter.Resume(name, share.Next, share.Rows, api.UnitRows)
	c := &copier{source: shareSource(i), at: share.CopyPosition}
	c.record = func(to catalog.CopyPosition) error {
		return s.commit(ctx, catalog.AdvanceRebuild{To: s.Pass, Share: &catalog.ShareAdvance{Index: i, From: c.at, To: to}})
	}
	if err := s.copyTablets(ctx, old, share.Tablets, c); err != nil {
		return err
	}
	last := c.at
	last.Done = true
	return c.record(last)
}

// abandonAfter is how long a share may stand still before the leader takes it over. A node can be up,
// but have a broken link or a hung disk.
const abandonAfter = 20 * time.Second

// awaitShares follows the shares until all are done. Their own jobs report failures and stalls.
func (s *step) awaitShares(ctx context.Context) error {
	s.advanced()
	seen, moved := slices.Clone(s.Shares), slices.Repeat([]time.Time{time.Now()}, len(s.Shares))
	for {
		r := s.System.Catalog.Snapshot().Rebuild
		if r == nil || r.New != s.New || r.Pass != s.Pass {
			return errSuperseded
		}
		s.meter.Set(r.Copied())
		s.progress()
		if r.Shares.Unfinished() == 0 {
			return nil
		}
		for i, share := range r.Shares {
			if share.CopyPosition != seen[i].CopyPosition {
				seen[i], moved[i] = share, time.Now()
			}
			if share.Done || share.Abandoned || time.Since(moved[i]) < abandonAfter {
				continue
			}
			s.Logger.Warn("share of a rebuild makes no progress, the catalog's leader copies it", "table", s.old.Name, "of", share.Node)
			abandon := &catalog.ShareAdvance{Index: i, From: share.CopyPosition, To: share.CopyPosition, Abandon: true}
			if err := s.commit(ctx, catalog.AdvanceRebuild{To: s.Pass, Share: abandon}); err != nil {
				return err
			}
		}
		if !wait.Sleep(ctx, awaitPoll) {
			return context.Cause(ctx)
		}
	}
}

// errSuperseded ends a step whose rebuild another job has stopped or begun again.
var errSuperseded = errors.New("the rebuild has advanced or ended")
