package erase

// The disk space and the progress of a purge's rewrites.

import (
	"context"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/cluster/diskspace"
	"nyala/connector/internal/job"
	"nyala/connector/internal/status"
	"nyala/connector/read"
)

const (
	fileBytes     = 64 << 20 // the usual maximum of a tablet's file
	rewritingStep = "rewriting files"
	rewriteStall  = 30 * time.Second // after this long without a finished file, the step says what it waits for
)

// checkSpace fails if a node lacks twice the size of one file, as a compaction needs, or a new file for
// its log. Files are rewritten in turn and do not grow, so a purge may use the space above node.disk.
// The files of a cold tablet stay local until all of them are rewritten, so those need space too.
func (r *run) checkSpace(ctx context.Context) error {
	if !r.Purge || r.DryRun {
		return nil
	}
	nodes, view, largest := r.Cluster.Nodes(ctx), r.System.Catalog.Snapshot(), map[string]int64{}
	cold := map[string][]int64{}
	for _, id := range read.Candidates(r.target(), r.selected.of(r.Table).plan) {
		t, ok := view.Tablet(id)
		if !ok {
			continue
		}
		for _, replica := range t.Replicas {
			size := nodes.Said[replica.Node].Replicas[status.TabletID(id)]
			if t.Asleep != nil {
				size.Bytes, size.ColdBytes = t.Asleep.Bytes, t.Asleep.Cold
			}
			largest[replica.Node] = max(largest[replica.Node], min(size.Bytes+size.ColdBytes, fileBytes))
			cold[replica.Node] = append(cold[replica.Node], size.ColdBytes)
		}
	}
	for _, name := range nodes.Names {
		disk, need := diskspace.OfNode(nodes.Said[name].Node, 0), max(2*largest[name], r.Replicas.Log.RetireBytes())
		slices.Sort(cold[name])
		for _, size := range cold[name][max(0, len(cold[name])-tabletsAtOnce):] {
			need += size
		}
		if err := disk.Check("the purge", need, "free some space, and repeat the command"); err != nil {
			return err
		}
	}
	return nil
}

// rewrites derives a purge's progress from the bytes that all nodes have yet to rewrite.
type rewrites struct {
	done, left int64
	changed    time.Time
}

// report updates p, unless nothing is being rewritten. left grows when a flush or a compaction adds a
// file, or a replica catches up.
func (w *rewrites) report(p *job.Progress, left int64) (reported bool) {
	grown := left > w.left
	if left != w.left {
		w.done, w.left, w.changed = w.done+max(w.left-left, 0), left, time.Now()
	}
	if left == 0 || time.Since(w.changed) > rewriteStall {
		return false
	}
	if grown || p.Current() != rewritingStep {
		p.Resume(rewritingStep, w.done, w.done+left, api.UnitBytes)
	}
	p.Set(w.done)
	return true
}
