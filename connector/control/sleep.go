package control

// Puts idle tablets to sleep, and reopens those that were woken.

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"nyala/connector/catalog"
	"nyala/offsets"
	"nyala/store"
)

const (
	sleepAfter   = 10 * time.Minute // idle time, once the range is in the past
	sleepCrowded = time.Minute      // idle time if many tablets are awake; longer than the pauses of a backfill
	sleepSoon    = 10 * time.Second // idle time if the range has expired
	sleepClosing = 2 * time.Second  // idle time while records wait for the range to be dropped
	sleepOther   = 24 * time.Hour   // idle time if the range column is not a time
	awakeMost    = 300              // tablets per node; beyond that, the longest idle ones sleep after sleepCrowded
	closedAtOnce = 16               // idle tablets closed per round
	evictedMost  = 128              // old tablets of one leader that are on their way to sleep because of a limit
	lateFor      = 10 * time.Minute // how long a checkpoint may lag before the status reports it
	wokenFor     = time.Minute      // how long a woken tablet waits for the row that woke it
)

// Sleepers puts the idle tablets that a node leads to sleep. It first closes the tablet's log. Once
// the replicas are ready (sleep_ready.go), it tells the catalog, and every node stops its replica. A
// woken tablet gets the current columns and settings floors, and then its log is reopened.
//
// Settings changes, exports and drops do not read the ledger of a sleeping tablet, so it waits until
// the checkpoints are past all its records. If a node is near its limit of awake tablets, its least
// recently written ones are evicted: they wait neither for that nor for an idle time, and leave
// their offsets in the catalog (catalog.SleepLedger).
type Sleepers struct {
	Node   Node
	Name   string // the node's name
	Limit  int    // of the node's awake replicas
	Logger *slog.Logger
	Now    func() time.Time
	Times  func() catalog.Times // if nil, Now is used for all clocks
	Quiet  time.Duration        // overrides sleepAfter and catalog.RangeOver unless 0; only tests set it

	Reached func(Point) // called at each failpoint; nil outside of tests

	// Readiness queries a node's replicas of closed tablets. If nil, Node.Rested is used.
	Readiness func(ctx context.Context, node string, ids []catalog.TabletID) (Readiness, error)

	closedAt map[closeID]time.Time // when this leader first saw each Close; owned by the Run goroutine
	silentAt map[string]time.Time  // since when each node has failed all queries; owned by the Run goroutine

	mu struct {
		sync.Mutex
		late map[offsets.Source]time.Time // sources whose lagging checkpoints keep closed tablets awake, and since when
	}
}

// Run loops until ctx is done.
func (s *Sleepers) Run(ctx context.Context) {
	every(ctx, s.Node, func(view *catalog.Snapshot) { s.round(ctx, view) })
}

// led is a tablet that this node leads.
type led struct {
	*catalog.Tablet
	table     *catalog.Table
	tablet    *store.Tablet
	closed    uint64               // index of the Close after which it accepts no rows; 0 if it is open
	wakes     uint32               // wake count of its last Open
	quiet     time.Duration        // since its last write; set by toClose
	evictable bool                 // it is old, and a node of it is near its limit
	due       bool                 // its range is to be dropped; set if it is closed
	closedFor time.Duration        // likewise
	ahead     []catalog.Checkpoint // where its ledger is ahead of the checkpoints
}

// awaitsFirstRow reports whether the tablet is new and empty, as while a backfill creates its other ranges.
func (l led) awaitsFirstRow() bool { return l.Wakes == 0 && l.tablet.Brief().Rows == 0 }

// wokenToCatchUp reports whether no row followed the wake, and a node that missed the sleep is back.
// A closed tablet replicates too, and other tablets wait for their turn.
func (l led) wokenToCatchUp(view *catalog.Snapshot) bool {
	since, expects := l.tablet.Quiet()
	return expects && since >= sleepClosing &&
		slices.ContainsFunc(l.Replicas, func(r catalog.Replica) bool { return l.Missed.By(r.Member) && !isDown(view, r.Node) })
}

func (s *Sleepers) round(ctx context.Context, view *catalog.Snapshot) {
	s.sleep(ctx, view, s.closeAndOpen(ctx, view))
}

// closeAndOpen closes idle tablets and opens woken ones. It returns those that this node could let sleep.
func (s *Sleepers) closeAndOpen(ctx context.Context, view *catalog.Snapshot) (rested []led) {
	ctx, cancel := context.WithTimeout(ctx, s.Node.LogTimeout())
	defer cancel()
	if n, ok := view.Node(s.Name); ok && n.TabletLimit != s.Limit {
		if err := s.Node.ProposeCommand(ctx, catalog.SetTabletLimit{Node: s.Name, Limit: s.Limit}); err != nil {
			s.Logger.Debug("tablet limit not recorded yet", "error", err)
		}
	}
	now := timesOf(s.Times, s.Now)
	var nodes map[string]*catalog.AwakeCount
	if view.NearLimits() {
		nodes, _ = view.Awake(now.Now)
	}
	nearLimit := func(r catalog.Replica) bool { return nodes[r.Node] != nil && nodes[r.Node].NearLimit() }
	var awake, evictable, leaving int
	var open, woken []led
	late, closedAt := map[offsets.Source]time.Time{}, map[closeID]time.Time{}
	for _, t := range view.Tablets {
		if t.Asleep != nil {
			continue
		}
		table, ok := view.TableByID(t.Table)
		tablet := s.Node.Tablet(t.ID)
		if !ok || table.Schema.Range == nil || tablet == nil {
			continue
		}
		awake++
		if group := s.Node.Group(t.ID); group == nil || !group.IsLeader() {
			continue
		}
		l := led{Tablet: t, table: table, tablet: tablet}
		l.closed, l.wakes = tablet.Closed()
		l.evictable = slices.ContainsFunc(t.Replicas, nearLimit) && table.IsOld(t.Low, now.Now)
		if l.evictable {
			evictable++
		}
		switch {
		case l.closed == 0:
			open = append(open, l)
		case t.Wakes > l.wakes:
			woken = append(woken, l)
		default:
			if l.evictable {
				leaving++
			}
			id := closeID{t.ID, l.closed}
			closedAt[id] = cmp.Or(s.closedAt[id], time.Now())
			l.due, l.closedFor = t.High <= view.Due(table, now), time.Since(closedAt[id])
			if s.isRested(&l, late) {
				rested = append(rested, l)
			}
		}
	}
	s.closedAt = closedAt
	s.noteLate(view, late, nodes != nil)
	each(woken, func(l led) { s.open(ctx, view, l) })
	each(s.toClose(view, open, now, awake, min((evictable+1)/2, evictedMost)-leaving), func(l led) { s.close(ctx, l) })
	return rested
}

func (s *Sleepers) close(ctx context.Context, l led) {
	if _, err := s.Node.ProposeEntry(ctx, l.ID, store.CloseEntry(l.wakes)); err != nil {
		s.Logger.Debug("tablet not closed yet", "tablet", l.ID, "error", err)
		return
	}
	s.reached(TabletClosed)
}

// toClose selects the tablets that are idle, and up to evict others, the longest idle first.
func (s *Sleepers) toClose(view *catalog.Snapshot, open []led, now catalog.Times, awake, evict int) (list []led) {
	crowded := map[catalog.TableID]bool{}
	for i, l := range open {
		if since, expects := l.tablet.Quiet(); !expects || since >= wokenFor {
			open[i].quiet = since
		}
		if _, seen := crowded[l.Table]; !seen {
			crowded[l.Table] = view.Crowded(l.table)
		}
	}
	slices.SortFunc(open, func(a, b led) int { return cmp.Or(cmp.Compare(b.quiet, a.quiet), cmp.Compare(a.ID, b.ID)) })
	for _, l := range open {
		soon := l.quiet >= sleepCrowded && (crowded[l.Table] || awake-len(list) > awakeMost) && !l.awaitsFirstRow()
		switch {
		case l.evictable && evict > 0 && l.quiet > 0:
			evict--
		case l.wokenToCatchUp(view):
		case len(list) >= closedAtOnce || l.quiet < s.idleTimeout(view, l, now, soon):
			continue
		}
		list = append(list, l)
	}
	return list
}

// idleTimeout returns how long a tablet must be idle before it is closed.
func (s *Sleepers) idleTimeout(view *catalog.Snapshot, l led, at catalog.Times, crowded bool) time.Duration {
	soon, after, over := sleepSoon, sleepAfter, catalog.RangeOver
	if s.Quiet > 0 {
		soon, after, over = min(soon, s.Quiet), s.Quiet, s.Quiet
	}
	present, timed := l.table.IsPresent(l.Low, l.High, at.Now, over)
	switch {
	case !timed:
		return sleepOther
	case l.High <= view.Due(l.table, at) && l.table.Closing(at):
		return min(soon, sleepClosing)
	case l.High <= view.Due(l.table, at):
		return soon
	case l.table.IsCold(l.High, at.Now): // its files move only once it sleeps
		return min(after, sleepCrowded)
	case present:
		return math.MaxInt64
	case crowded:
		return min(after, sleepCrowded)
	}
	return after
}

// isRested reports whether a closed tablet could sleep, as far as this node knows. It adds the
// sources whose checkpoints keep it awake to late.
func (s *Sleepers) isRested(l *led, late map[offsets.Source]time.Time) (rested bool) {
	_, rested = l.tablet.Rested()
	maySleepAhead := l.evictable && !strings.HasPrefix(l.table.Name, "nyala.")
	for source, next := range l.tablet.Ledger().All() {
		if !source.OfKafka() {
			continue // replays and direct writers track their own progress
		}
		source, run := source.SplitRun()
		if s.Node.Catalog().IsForgotten(source) {
			continue // nobody will read it again
		}
		current := s.Node.Catalog().RunOf(source.Connector)
		if run < current {
			continue // the catalog has how far an ended run got
		}
		switch checkpoint, _ := s.Node.Checkpoint(source); {
		case checkpoint >= next && run == current:
		case maySleepAhead:
			l.ahead = append(l.ahead, catalog.Checkpoint{Source: source.InRun(run), Next: next})
		default:
			late[source], rested = time.Now(), false
		}
	}
	return rested
}

// noteLate records since when the checkpoints of sources have been lagging. While tablets are
// evicted, those that slept early are expected to be ahead.
func (s *Sleepers) noteLate(view *catalog.Snapshot, late map[offsets.Source]time.Time, evicting bool) {
	for _, t := range view.Tables {
		for i := 0; t.SleepLedger != nil && !evicting && i < len(t.SleepLedger.Offsets); i++ {
			source, _ := t.SleepLedger.Offsets[i].Source.SplitRun()
			if checkpoint, _ := s.Node.Checkpoint(source); checkpoint < t.SleepLedger.Offsets[i].Next {
				late[source] = time.Now()
			}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for source := range late {
		if since, ok := s.mu.late[source]; ok {
			late[source] = since
		}
	}
	s.mu.late = late
}

// Awake names the connectors that have long kept old tablets awake, and thus block retention, or
// returns "". Such a connector was removed from the configuration before it had reread everything.
func (s *Sleepers) Awake() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var names []string
	for source, since := range s.mu.late {
		if time.Since(since) > lateFor && !slices.Contains(names, source.Connector) {
			names = append(names, source.Connector)
		}
	}
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return fmt.Sprintf(
		"old ranges cannot sleep or be dropped until %s has reread some records: add it back to the configuration file for a while",
		strings.Join(names, ", "))
}

// open lets a woken tablet accept rows. It first sends the columns and settings floors, because
// changes to them skip sleeping tablets.
func (s *Sleepers) open(ctx context.Context, view *catalog.Snapshot, l led) {
	s.reached(TabletOpening)
	entries := MissedEntries(view, l.table, l.tablet)
	for _, e := range append(entries, store.OpenEntry(l.Wakes, int64(l.Woken))) {
		if _, err := s.Node.ProposeEntry(ctx, l.ID, e); err != nil {
			s.Logger.Debug("tablet not opened yet", "tablet", l.ID, "error", err)
			return
		}
	}
	s.reached(TabletOpened)
	s.Logger.Info("tablet woken", "tablet", l.ID, "times", l.Wakes)
}
