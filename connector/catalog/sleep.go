package catalog

// Sleeping tablets: the commands Sleep and Wake.

import (
	"slices"
	"time"
)

// An idle tablet sleeps: its Raft group does not run, and costs neither memory nor heartbeats. Its
// leader has first closed the tablet's log to new rows (store/sleep.go), and the replicas have the
// same rows in files, so any of them can serve a read. sleep_behind.go has the exception.
//
// Late rows wake it. The leader then reopens the log with the catalog's clock as of the Wake,
// because readers of the sleeping tablet rely on no row being added up to that time. Each Sleep and
// Wake carries the tablet's wake count, so a stale one has no effect.

// Content summarizes the data of a sleeping tablet.
type Content struct {
	Closed uint64 `json:"closed"` // index of the log entry after which there are no rows
	Last   Micros `json:"last"`   // no row has a later timestamp
	Rows   int64  `json:"rows"`
	Dead   int64  `json:"dead,omitempty"` // rows in its files that were replaced or deleted
	Bytes  int64  `json:"bytes"`          // size of one replica's local files
	// Purged is the schema version up to which dropped columns have been removed from its files.
	Purged uint32 `json:"purged,omitempty"`
	// Uncompacted is set if it did not wait for its compactions. Its replicas may then have different
	// files, and more dead rows than Dead. It needs FeatureQuorumSleep.
	Uncompacted bool `json:"uncompacted,omitempty"`
	// OldestDead is the earliest delete time of the Dead rows, or 0 if it is unknown. It needs
	// FeatureDeadRows.
	OldestDead Micros `json:"oldestDead,omitempty"`
	// Cold is the size of its files in cold storage, which Bytes does not include. If there are any, Warm is
	// the size of its other rowsets. Both need FeatureColdRanges.
	Cold int64 `json:"cold,omitempty"`
	Warm int64 `json:"warm,omitempty"`
	// Slept is when it went to sleep. Apply sets it, if the table has a directory in cold storage.
	Slept Micros `json:"slept,omitempty"`
}

// Sleep records that a tablet sleeps. It raises the catalog's clock to Content.Last, so that
// everything created later is newer than all its rows.
type Sleep struct {
	Tablet  TabletID `json:"tablet"`
	Wakes   uint32   `json:"wakes"` // the wake count according to the tablet's log
	Content Content  `json:"content"`
	// Ahead has the sources in which its ledger is ahead of the checkpoint.
	Ahead []Checkpoint `json:"ahead,omitempty"`
	// Rested lists the replicas that have all rows in files, which must be a quorum. It is empty if
	// all have. It needs FeatureQuorumSleep.
	Rested []Member `json:"rested,omitempty"`
}

// Wake wakes a tablet so that it can accept rows.
type Wake struct {
	Tablet TabletID `json:"tablet"`
	Wakes  uint32   `json:"wakes"` // the wake count known to the proposer; if it is stale, nothing happens
	// Bounded is the proposer's time of day if the limit on awake tablets applies, and otherwise 0. The
	// limit rejects the command with Conflict.
	Bounded Micros `json:"bounded,omitempty"`
}

// Kind implements Command.
func (Sleep) Kind() Kind { return KindSleep }

// Kind implements Command.
func (Wake) Kind() Kind { return KindWake }

func (cmd Sleep) apply(c *change) Result {
	t, ok := c.view().Tablet(cmd.Tablet)
	switch {
	case !ok || t.ID == SystemTablet:
		return reject(TabletNotFound, "there is no tablet %d that may sleep", cmd.Tablet)
	case t.Wakes != cmd.Wakes:
		return reject(Stale, "tablet %d: was woken %d times, got %d", t.ID, t.Wakes, cmd.Wakes)
	case t.Asleep != nil:
		return c.unchanged()
	case t.replicasChange():
		return reject(Conflict, "tablet %d: its replicas are being changed", t.ID)
	case (len(cmd.Rested) > 0 || cmd.Content.Uncompacted) && !c.view().Supports(FeatureQuorumSleep):
		return needsFeature(string(FeatureQuorumSleep), FeatureQuorumSleep)
	case cmd.Content.OldestDead != 0 && !c.view().Supports(FeatureDeadRows):
		return needsFeature(string(FeatureDeadRows), FeatureDeadRows)
	case !t.HasQuorum(cmd.includes):
		return reject(Conflict, "tablet %d: %v are not a quorum of its replicas", t.ID, cmd.Rested)
	}
	next := *t
	next.Asleep, next.Missed = &cmd.Content, cmd.missedBy(t)
	c.now = max(c.now, cmd.Content.Last)
	if table, _ := c.view().TableByID(t.Table); table.ColdDirectory.To != "" {
		next.Asleep.Slept = c.now
	}
	c.noteSleepLedger(t, cmd.Ahead)
	return c.withTablet(&next)
}

func (cmd Wake) apply(c *change) Result {
	t, ok := c.view().Tablet(cmd.Tablet)
	if !ok || t.ID == SystemTablet {
		return reject(TabletNotFound, "there is no tablet %d that could be woken", cmd.Tablet)
	}
	switch {
	case c.view().IsDropped(t):
		return reject(TabletNotFound, "the range of tablet %d was dropped", cmd.Tablet)
	case t.Wakes != cmd.Wakes:
		return c.unchanged()
	case cmd.Bounded != 0 && !c.view().MayWake(t, cmd.Bounded):
		return reject(Conflict, "tablet %d: a node has reached its limit of awake tablets", t.ID)
	}
	next := *t
	next.Asleep, next.Wakes, next.Woken = nil, t.Wakes+1, c.now
	return c.withTablet(&next)
}

// IsPresent reports whether current records may belong to a range: it is no further ahead than
// ranges are created, and it ended less than one range or the given duration ago. timed is false if
// the table is not partitioned by time.
func (t *Table) IsPresent(low, high int64, now Micros, after time.Duration) (present, timed bool) {
	value, timed := t.timeOf(now)
	if !timed {
		return false, false
	}
	before, _ := t.timeOf(now - Micros(after.Microseconds()))
	every := t.Schema.Range.Every
	return value >= low-int64(t.Ahead+1)*every && min(before, value-every) < high, true
}

// planCleaning wakes tablets so that their files are compacted: those that slept too early for that,
// and those with many or old dead rows that have left the history. Each plan wakes only a few, and none
// while the table or a node has many tablets awake. Only old dead rows wake one that is due to be
// dropped, because that drop may be held up.
func (s *Snapshot) planCleaning(t *Table, at Times) (commands []Command) {
	if t.Schema.Range == nil || s.Rebuilding(t.Name) || IsHidden(t.Name) {
		return nil
	}
	now, due := at.Timestamp, s.Due(t, at)
	horizon := s.horizon(t, now)
	var nodes map[string]*AwakeCount // counted for the first candidate, as is coldRewrites
	var coldRewrites int
	for _, p := range t.Partitions {
		for _, id := range p.Tablets {
			tablet, ok := s.Tablet(id)
			if !ok || tablet.Asleep == nil || tablet.Asleep.Last+staleAfter >= now {
				continue
			}
			aged := s.Supports(FeatureDeadRows) && tablet.Asleep.hasAgedRows(horizon)
			if !aged && (p.High <= due || !tablet.Asleep.needsCompaction(horizon)) {
				continue
			}
			if nodes == nil {
				if s.Crowded(t) {
					return nil
				}
				nodes, _ = s.Awake(at.Now)
				coldRewrites = s.mayRewriteCold(t, at)
			}
			if tablet.Offloaded != nil && coldRewrites <= 0 || !reserveSpare(nodes, tablet) {
				continue
			}
			if tablet.Offloaded != nil {
				coldRewrites--
			}
			commands = append(commands, Wake{Tablet: id, Wakes: tablet.Wakes})
			if len(commands) == cleanedAtOnce {
				return commands
			}
		}
	}
	return commands
}

const (
	cleanedAtOnce = 4
	staleShare    = 0.35 // fraction of dead rows, as in package store
	// staleAfter keeps a tablet whose compactions fail, or that a backfill keeps evicting, from being
	// woken continually.
	staleAfter = 10 * Micros(time.Minute/time.Microsecond)
)

// needsCompaction reports whether a compaction would make the tablet's files much fewer or smaller.
func (c *Content) needsCompaction(horizon Micros) bool { return c.Uncompacted || c.isStale(horizon) }

// isStale reports whether enough rows are dead to warrant a compaction, and all of them were dead
// at the horizon.
func (c *Content) isStale(horizon Micros) bool {
	return c.Last+staleAfter < horizon && float64(c.Dead) > staleShare*float64(c.Rows+c.Dead)
}

// replicasChange reports whether a replica is joining or leaving.
func (t *Tablet) replicasChange() bool {
	return slices.ContainsFunc(t.Replicas, func(r Replica) bool { return r.Leaving || !r.Voter })
}

// Sleeps reports whether all tablets of a partition are asleep.
func (s *Snapshot) Sleeps(p Partition) bool {
	return !slices.ContainsFunc(p.Tablets, func(id TabletID) bool {
		t, ok := s.Tablet(id)
		return ok && t.Asleep == nil
	})
}
