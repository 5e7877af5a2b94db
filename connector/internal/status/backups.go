package status

// Scheduled backups and the running restore in the status.

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
)

var (
	descBackupAge = describe("backup_age_seconds",
		"Age of the last complete backup, reported by the node that writes it. Absent while unknown.", "to")
	descBackupInterval = describe("backup_interval_seconds", "Interval of a scheduled backup.", "to")
)

// mergeBackups adds the backups to the status. As with exports, a failure is only a note at first.
func (s *clusterStatus) mergeBackups() {
	for _, wanted := range s.config.Backups {
		b := api.BackupSchedule{To: wanted.To, EverySeconds: wanted.Every.Seconds(), State: api.ExportUnassigned,
			Reason: "no node writes it: " + cmp.Or(wanted.Node, "the catalog's leader") + " must be running with it in its configuration"}
		for _, name := range s.nodes.Names {
			reported := s.nodes.Said[name].Backups
			if i := slices.IndexFunc(reported, func(o api.BackupSchedule) bool { return o.To == b.To }); i >= 0 {
				b = reported[i]
			}
		}
		recorded := s.ageOf(catalog.DutyID{Kind: catalog.DutyBackup, Subject: b.To})
		b.OverdueSeconds = int64(recorded.overdue.Seconds())
		if b.Last == "" { // a node counts only from its start
			b.AgeSeconds = max(b.AgeSeconds, recorded.age.Seconds())
		}
		s.Backups = append(s.Backups, b)
		f := finding{cause: cause{causeBackup, b.To}, because: anyOf(causeNoQuorum), remedy: checkDestination}
		switch failing, age := time.Duration(b.FailingSeconds)*time.Second, time.Duration(b.AgeSeconds)*time.Second; {
		case failing >= exportOverdueLimit:
			f.text = fmt.Sprintf("backup to %s has been failing for %s: %s", b.To, failing, b.Reason)
			s.report(f)
		case b.OverdueSeconds > 0:
			s.reportOverdue(f, scheduled{"backup to " + b.To, wanted.Node, b.State, b.Reason}, recorded)
		case b.Reason != "":
			f.severity, f.text = api.SeverityOK, fmt.Sprintf("backup to %s: %s", b.To, b.Reason)
			s.reportDestination(f, b.State)
		case age > 2*wanted.Every:
			s.warn("no backup to %s has been completed for %s", b.To, age)
		}
	}
	if s.view.Restore == nil {
		return
	}
	r := Restore(s.view, s.nodes)
	s.warn("backup %s is being restored: %d %% copied", r.Backup, 100*r.Copied/max(r.Bytes, 1))
	for _, why := range r.Errors {
		s.unhealthy("the restore of backup %s is waiting: %s", r.Backup, why)
	}
}

// Restore combines the nodes' progress in the running restore.
func Restore(view *catalog.Snapshot, nodes control.Nodes) (out api.RestoreProgress) {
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
