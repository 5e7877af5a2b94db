package status

// The age of dead rows, and why they are still in the files after their deadline.

import (
	"fmt"
	"math"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/store/schema"
)

// oldestDead is the replica that has a table's oldest dead row.
type oldestDead struct {
	tablet  *api.Tablet // nil if no replica reports one
	replica api.Replica
	unknown bool // another replica may have an older one
}

func (o *oldestDead) add(t *api.Tablet) {
	for _, r := range t.Replicas {
		o.unknown = o.unknown || !r.Votes() || r.DeadRows > 0 && r.OldestDead == 0
		if r.OldestDead != 0 && (o.tablet == nil || r.OldestDead < o.replica.OldestDead) {
			o.tablet, o.replica = t, r
		}
	}
}

// mergeDeadRows reports the tables that keep a dead row beyond its deadline. That depends only on the
// stored delete times, so neither a restart nor an unknown cause can hide it.
func (s *Builder) mergeDeadRows() {
	byTable := map[string]oldestDead{}
	for i, t := range s.Tablets {
		oldest := byTable[t.Table]
		oldest.add(&s.Tablets[i])
		byTable[t.Table] = oldest
	}
	for i := range s.Tables {
		out := &s.Tables[i]
		oldest := byTable[out.Name]
		out.DeadRowsAgeUnknown = oldest.unknown
		if oldest.tablet == nil {
			continue
		}
		t, _ := s.View.Table(out.Name)
		died, now := catalog.Micros(oldest.replica.OldestDead), s.Times.Timestamp
		out.OldestDeadRowSeconds = max(1, int64(math.Ceil(float64(now-died)/1e6)))
		overdue := s.View.DeadRowsOverdue(t, died, now).Truncate(time.Second)
		out.DeadRowsOverdueSeconds = int64(overdue.Seconds())
		if overdue > 0 {
			why, remedy := s.whyDeadRowsStay(t, oldest)
			s.Report(Finding{Cause: Cause{CauseDeadRows, t.Name}, Of: OfTable(t.Name), Remedy: remedy, Because: AnyOf(CauseNoQuorum),
				Text: fmt.Sprintf("table %s: dead rows are %s overdue: a row that was deleted or replaced at %s is still in a file, "+
					"because %s", t.Name, overdue, time.UnixMicro(int64(died)).UTC().Format(time.RFC3339), why)})
		}
	}
}

// whyDeadRowsStay returns what the rewrite of the oldest dead row's file waits for.
func (s *Builder) whyDeadRowsStay(t *catalog.Table, oldest oldestDead) (why, remedy string) {
	now, id := s.Times.Timestamp, oldest.tablet.ID
	horizon := catalog.Micros(oldest.replica.OldestDead + schema.DeadRowsKept.Microseconds()) // at which the file is due
	held := s.View.HeldIn(t.ID, now)
	switch {
	case s.View.Rebuilding(t.Name):
		return "a rebuild holds the table's history", "wait, or run nyala table cancel-rebuild " + t.Name
	case held != 0 && held <= horizon:
		return "a read or an export holds the table's history", "wait until it ends, or cancel it"
	case s.View.HorizonMax(t, now) <= horizon:
		var names []string
		for _, k := range s.View.ConnectorsOf(t.Name) {
			names = append(names, k.Name)
		}
		return "the table's history is held for the unread records of connector " + strings.Join(names, " or "), catchUp
	case oldest.tablet.Asleep:
		return "tablet " + id + " sleeps, and waits for its turn to be woken", "wait, or run nyala tablet compact " + t.Name
	case oldest.tablet.Leader == "":
		return "tablet " + id + " has no leader", "start or reconnect the nodes of its replicas"
	}
	return fmt.Sprintf("the compaction of tablet %s on %s is slow, fails or lacks disk space", id, oldest.replica.Node),
		"check that node's disk and free space, and run nyala tablet compact " + t.Name
}
