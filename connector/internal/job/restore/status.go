package restore

// The running restore in the status.

import (
	"fmt"
	"slices"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/status"
)

func checkStatus(s *status.Builder) {
	if s.View.Restore == nil {
		return
	}
	r := progressOf(s.View, s.Reports)
	s.Warn("backup %s is being restored: %d %% copied", r.Backup, 100*r.Copied/max(r.Bytes, 1))
	for _, why := range r.Errors {
		s.Unhealthy("the restore of backup %s is waiting: %s", r.Backup, why)
	}
}

// progressOf combines the nodes' progress in the running restore.
func progressOf(view *catalog.Snapshot, nodes control.Nodes) (out api.RestoreProgress) {
	r := view.Restore
	if r == nil {
		return out
	}
	out.Backup, out.Revision = r.Backup, r.Revise.Revision.Number
	for _, t := range r.Tablets {
		for _, replica := range t.Replicas {
			out.Bytes += t.Image.Bytes
			if !slices.Contains(r.Waiting, replica.Member) {
				out.Copied += t.Image.Bytes
			}
		}
	}
	if err := view.RestoreLost(); err != nil {
		out.Errors = []string{err.Error()}
		return out
	}
	out.RemainingSeconds = nodes.RemainingSeconds(view, catalog.JobRestore, len(r.Waiting))
	for _, m := range r.Waiting {
		l := nodes.Said[m.Node]
		out.Copied += l.Restore.Copied
		if l.Node.State == api.StateDown {
			l.Restore.Errors = []string{"it is down: start or reconnect it, or run nyala restore --cancel"}
		}
		for _, why := range l.Restore.Errors {
			out.Errors = append(out.Errors, fmt.Sprintf("node %s: %s", m.Node, why))
		}
	}
	return out
}
