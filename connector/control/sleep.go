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
	sleepSoon    = 10 * time.Second // idle time if too many tablets are awake, or the range has expired
	sleepClosing = 2 * time.Second  // idle time while records wait for the range to be dropped
	sleepOther   = 24 * time.Hour   // idle time if the range column is not a time
	rangeOver    = time.Hour        // minimum wait after the end of a range, for late rows
	awakeMost    = 300              // tablets per node; beyond that, the longest idle ones sleep soon
	closedAtOnce = 16               // tablets closed per round
	lateFor      = 10 * time.Minute // how long a checkpoint may lag before the status reports it
	wokenFor     = time.Minute      // how long a woken tablet waits for the row that woke it
)

// Sleepers puts the idle tablets that a node leads to sleep. It first closes the tablet's log. Once
// all replicas have flushed all rows, it tells the catalog, and every node stops its replica. A
// woken tablet gets the current columns and settings floors, and then its log is reopened.
//
// A tablet sleeps only when the checkpoints are past all its records. Settings changes, exports and
// drops therefore do not need its ledger while it sleeps.
type Sleepers struct {
	Node   Node
	Logger *slog.Logger
	Now    func() time.Time
	Times  func() catalog.Times // if nil, Now is used for all clocks
	Quiet  time.Duration        // overrides sleepAfter and rangeOver unless 0; only tests set it

	Reached func(Point) // called at each failpoint; nil outside of tests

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
	table  *catalog.Table
	tablet *store.Tablet
	closed uint64 // index of the Close after which it accepts no rows; 0 if it is open
	wakes  uint32 // wake count of its last Open
}

func (s *Sleepers) round(ctx context.Context, view *catalog.Snapshot) {
	ctx, cancel := context.WithTimeout(ctx, s.Node.LogTimeout())
	defer cancel()
	awake := 0
	var open, rested []led
	late := map[offsets.Source]time.Time{}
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
		switch {
		case l.closed == 0:
			open = append(open, l)
		case t.Wakes > l.wakes:
			s.open(ctx, view, l)
		case s.isRested(l, late):
			rested = append(rested, l)
		}
	}
	s.noteLate(late)
	s.close(ctx, view, open, awake)
	s.sleep(ctx, rested)
}

// close closes idle tablets, the longest idle first.
func (s *Sleepers) close(ctx context.Context, view *catalog.Snapshot, open []led, awake int) {
	now := timesOf(s.Times, s.Now)
	quiet, crowded := map[catalog.TabletID]time.Duration{}, map[catalog.TableID]bool{}
	for _, l := range open {
		since, expects := l.tablet.Quiet()
		if expects && since < wokenFor {
			since = 0
		}
		quiet[l.ID] = since
		if _, seen := crowded[l.Table]; !seen {
			crowded[l.Table] = view.Crowded(l.table)
		}
	}
	slices.SortFunc(open, func(a, b led) int { return cmp.Or(cmp.Compare(quiet[b.ID], quiet[a.ID]), cmp.Compare(a.ID, b.ID)) })
	closed := 0
	for _, l := range open {
		if closed == closedAtOnce || quiet[l.ID] < s.idleTimeout(view, l, now, crowded[l.Table] || awake-closed > awakeMost) {
			continue
		}
		if _, err := s.Node.ProposeEntry(ctx, l.ID, store.CloseEntry(l.wakes)); err != nil {
			s.Logger.Debug("tablet not closed yet", "tablet", l.ID, "error", err)
			return
		}
		s.reached(TabletClosed)
		closed++
	}
}

// idleTimeout returns how long a tablet must be idle before it is closed.
func (s *Sleepers) idleTimeout(view *catalog.Snapshot, l led, at catalog.Times, crowded bool) time.Duration {
	soon, after, over := sleepSoon, sleepAfter, rangeOver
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
	case present:
		return math.MaxInt64
	case crowded:
		return soon
	}
	return after
}

// isRested reports whether a closed tablet could sleep, as far as this node knows. It adds the
// sources whose checkpoints keep it awake to late.
func (s *Sleepers) isRested(l led, late map[offsets.Source]time.Time) (rested bool) {
	_, rested = l.tablet.Rested()
	for source, next := range l.tablet.Ledger().All() {
		if !source.OfKafka() {
			continue // replays and direct writers track their own progress
		}
		source, run := source.SplitRun()
		current := s.Node.Catalog().RunOf(source.Connector)
		if run < current {
			continue // the catalog has how far an ended run got
		}
		if checkpoint, _ := s.Node.Checkpoint(source); checkpoint < next || run > current {
			late[source], rested = time.Now(), false
		}
	}
	return rested
}

// noteLate records since when the checkpoints of sources have been lagging.
func (s *Sleepers) noteLate(late map[offsets.Source]time.Time) {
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

// sleep marks tablets as asleep in the catalog once all their replicas have flushed everything.
func (s *Sleepers) sleep(ctx context.Context, rested []led) {
	ready := map[catalog.TabletID]int{} // number of ready replicas
	byNode := map[string][]led{}
	for _, l := range rested {
		for _, r := range l.Replicas {
			byNode[r.Node] = append(byNode[r.Node], l)
		}
	}
	for node, tablets := range byNode {
		ids := make([]catalog.TabletID, len(tablets))
		for i, l := range tablets {
			ids[i] = l.ID
		}
		closed, err := s.Node.Rested(ctx, node, ids)
		if err != nil {
			s.Logger.Debug("tablets stay awake", "node", node, "error", err)
			continue
		}
		for i, l := range tablets {
			if closed[i] == l.closed {
				ready[l.ID]++
			}
		}
	}
	for _, l := range rested {
		if ready[l.ID] < len(l.Replicas) {
			continue
		}
		s.reached(TabletRested)
		status := l.tablet.Brief()
		err := s.Node.ProposeCommand(ctx, catalog.Sleep{Tablet: l.ID, Wakes: l.wakes, Content: catalog.Content{
			Closed: l.closed, Last: catalog.Micros(status.Last), Rows: status.Rows, Dead: status.Deleted, Bytes: status.Bytes,
			Purged: l.tablet.Purged(),
		}})
		if err != nil {
			s.Logger.Debug("tablet not asleep yet", "tablet", l.ID, "error", err)
			continue
		}
		s.reached(TabletAsleep)
	}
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
