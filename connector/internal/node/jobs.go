package node

// The sources of the node's jobs, and those that have no package of their own.

import (
	"context"
	"fmt"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/seek"
	"nyala/connector/internal/job"
)

const (
	exportRetryMax = 5 * time.Minute
	writeGrace     = 10 * time.Second // a younger direct write is probably in progress, and is not listed
)

func (n *Node) jobSources(seeker *seek.Server) []job.Source {
	return []job.Source{
		n.newRebuilder().Jobs, n.restorer.Jobs, n.Eraser.Jobs, n.cleaner.Jobs, n.Replayer.Jobs, n.Backups.Jobs, n.exportJobs, seeker.Jobs,
		n.systemTables.gapJobs, n.unfinishedWrites,
	}
}

// exportJobs implements job.Source. Package lake tolerates two writers of an export.
func (n *Node) exportJobs(view *catalog.Snapshot) (jobs []job.Spec) {
	for _, e := range n.Definition.At(view).Exports {
		t, ok := view.Table(e.Table)
		if !ok {
			continue
		}
		jobs = append(jobs, job.Spec{
			Kind: catalog.JobExport, Key: job.KeyOf(e.Location()), Subject: e.Location(), Table: t.ID, Node: e.Node, Config: e,
			Every: e.Every, RetryMax: min(exportRetryMax, e.Every), Due: func() bool { return n.scheduler.Due(e) },
			Step: func(ctx context.Context, _ *job.Attempt) error { return n.scheduler.Step(ctx, e) },
		})
	}
	return jobs
}

// writesExport reports whether this node is responsible for an export.
func (n *Node) writesExport(e configs.Export) bool {
	_, exists := n.Catalog.Snapshot().Table(e.Table)
	return exists && n.Jobs.Owns(e.Node)
}

// unfinishedWrites implements job.Source. No node can finish them, but they can be cancelled.
func (n *Node) unfinishedWrites(view *catalog.Snapshot) (jobs []job.Spec) {
	old := n.options.Now().Add(-writeGrace).UnixMicro()
	for _, t := range view.Tables {
		for _, w := range t.Writers {
			last, unfinished := w.Unfinished()
			if !unfinished || last.First > old && !view.Rebuilding(t.Name) { // its offsets start at the time it began
				continue
			}
			jobs = append(jobs, job.Spec{
				Kind: catalog.JobWrite, Key: catalog.WriteKey(t, w), Subject: t.Name, Table: t.ID,
				Detail: fmt.Sprintf("source %s must send sequence %d again", w.Name, last.Sequence),
				Cancel: catalog.CancelWrite{Table: t.ID, Writer: w.Name, Sequence: last.Sequence},
			})
		}
	}
	return jobs
}
