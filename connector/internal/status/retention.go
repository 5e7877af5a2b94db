package status

// Overdue retention: why an expired range has not been dropped.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// OverdueLimit is how long a range may be expired before the cluster is unhealthy. It covers two
// attempts to close a range that still receives records.
const OverdueLimit = 5 * time.Minute

// mergeRetention reports the tables whose oldest range is overdue. That depends only on the time, so
// a cause that whyOverdue does not know cannot hide it.
func (s *Builder) mergeRetention(overdueFor func(*catalog.Table) time.Duration) {
	for i := range s.Tables {
		t, _ := s.View.Table(s.Tables[i].Name)
		overdue := overdueFor(t).Truncate(time.Second)
		s.Tables[i].RetentionOverdueSeconds = int64(overdue.Seconds())
		if overdue > OverdueLimit {
			why, remedy := s.whyOverdue(t)
			s.Report(Finding{Cause: Cause{CauseRetention, t.Name}, Of: OfTable(t.Name), Remedy: remedy, Because: AnyOf(CauseNoQuorum),
				Text: fmt.Sprintf("table %s: retention is overdue: its oldest range expired at least %s ago, but %s",
					t.Name, overdue, why)})
		}
		s.reportShortage(t)
		s.noteOvertaken(t)
		held, kept := s.View.HeldIn(t.ID, s.Times.Timestamp), catalog.Micros((t.History + OverdueLimit).Microseconds())
		if len(t.Dropped) > 0 && held != 0 && held <= t.Dropped[0].Dropped && s.Times.Timestamp-t.Dropped[0].Dropped > kept {
			s.WarnOf(OfTable(t.Name),
				"table %s: dropped ranges stay on disk until an earlier read, export or rebuild ends: wait, or cancel it", t.Name)
		}
	}
}

// catchUp is the remedy for a connector whose unread records keep old rows from being deleted.
const catchUp = "resume or repair it, and let it catch up; to give up those records, seek it to latest and resume it"

// whyOverdue returns what a table's oldest range waits for.
func (s *Builder) whyOverdue(t *catalog.Table) (why, remedy string) {
	p := t.Partitions[0]
	switch {
	case !slices.ContainsFunc(s.Wanted.Tables, func(spec catalog.TableSpec) bool { return spec.Name == t.Name }):
		return "the table is not in the definition", "add it again, or drop it"
	case s.View.Rebuilding(t.Name):
		return "the table is being rebuilt", "wait, or run nyala table cancel-rebuild " + t.Name
	case p.High > t.Due(s.Times):
		return "the clocks jumped, or the cluster was down", "if the clocks are right, run nyala clock confirm"
	case p.High > s.View.Due(t, s.Times) && s.View.SpaceShortage(t.ID) != "":
		return "full disks keep its connectors from reading what Kafka had by then", freeSpace
	case p.High > s.View.Due(t, s.Times):
		return "connector " + strings.Join(s.View.HoldingRetention(t, s.Times, 0), ", ") + " has not read what Kafka had by then",
			catchUp
	}

	passCheckpoints := letConnectorsRun
	if s.View.SpaceShortage(t.ID) != "" {
		passCheckpoints = freeSpace
	}
	for _, id := range p.Tablets {
		if tablet, ok := s.View.Tablet(id); ok && tablet.Asleep == nil {
			why, remedy = s.whyAwake(s.mergeTablet(t, p, tablet.Bucket, tablet), passCheckpoints)
			return fmt.Sprintf("tablet %d %s", id, why), remedy
		}
	}
	if t.SleepLedger != nil && t.SleepLedger.Low <= p.Low {
		return "it may have rows beyond the checkpoints", passCheckpoints
	}
	for _, location := range s.View.AwaitedArchives(t) {
		if s.View.AwaitsArchive(t.Name, location, s.Times) {
			return "the archive in " + location + " does not have it",
				fmt.Sprintf("repair that export, or remove it and run nyala table release-archive %s %s", t.Name, location)
		}
	}
	return "the catalog's leader has not dropped it", "start most of the nodes, and synchronize their clocks: a drop follows the slowest"
}

const letConnectorsRun = "let the table's connectors catch up, and add back any that was removed"

// whyAwake returns why a tablet of an expired range does not sleep. passCheckpoints is the remedy for rows
// beyond the checkpoints.
func (s *Builder) whyAwake(t api.Tablet, passCheckpoints string) (why, remedy string) {
	if t.Leader == "" {
		return "has no leader", "start or reconnect the nodes of its replicas"
	}
	for _, r := range t.Replicas {
		switch {
		case r.State == api.ReplicaJoining || r.State == api.ReplicaLeaving:
			return "is changing its replica on " + r.Node, "wait, and start that node if it is down"
		case r.Leader && (r.State != api.ReplicaRunning || r.Reason != ""):
			return fmt.Sprintf("has a fault on %s: %s", r.Node, cmp.Or(r.Reason, r.State)), "repair that node's disk, or free space on it"
		}
	}
	switch leader, known := s.View.Node(t.Leader); {
	case s.Reports.Said[t.Leader].Awake != "":
		return "may have rows beyond the checkpoints", passCheckpoints
	case known && leader.PurgeDue != 0:
		return "may have to finish a purge", "see what the purge on " + t.Leader + " waits for"
	}
	return "still receives rows, or has some that are unflushed or beyond the checkpoints",
		"stop the writes to that range, check the disks, and " + passCheckpoints
}
