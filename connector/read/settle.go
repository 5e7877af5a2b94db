package read

// Chooses a read's timestamp, and makes the table's history final up to it.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/web"
)

// futureLimit is how far a read may be ahead of this node's clock.
const futureLimit = time.Second

// Settled is a table as of a timestamp up to which its history is final: no row will be added to
// it.
type Settled struct {
	View      *catalog.Snapshot
	Table     *catalog.Table
	Timestamp int64              // in microseconds since 1970
	Tablets   []catalog.TabletID // those that the read chose

	promises map[catalog.TabletID]promise // only for reads that accept them; shared and immutable
}

// promise is a leader's statement that a tablet has no rows after last and up to until, and never
// will. Its replicas do not know this, so the tablet is read as of last.
type promise struct{ last, until int64 }

// readAt returns the timestamp at which a replica has a tablet's rows as of at.
func (p promise) readAt(at int64) int64 {
	if p.last != 0 && at <= p.until {
		return min(at, p.last)
	}
	return at
}

// reserveSpan is how far past its own time a read lets a leader promise. A tablet that is read all
// the time gets one log entry per span, and a new leader's timestamps may be ahead by as much.
const reserveSpan = 500 * time.Millisecond

// choice picks the tablets that a read needs. It must be safe for concurrent use.
type choice func(*catalog.Table) []catalog.TabletID

// AllTablets chooses all tablets of a table.
func AllTablets(t *catalog.Table) (all []catalog.TabletID) {
	for _, p := range t.Partitions {
		all = append(all, p.Tablets...)
	}
	return all
}

// Settle makes a table's history final up to at, or up to now if at is 0. A read at now sees every
// write that was acknowledged before it.
//
// A timestamp that this node knows to be final is not settled again, so historical reads, second
// pages and retries write no log entries. All other reads wait for a round.
func (r *Reader) Settle(ctx context.Context, table string, at int64, choose func(*catalog.Table) []catalog.TabletID) (*Settled, error) {
	return r.settleVisible(ctx, table, at, choose, false)
}

// SettleAvailable is Settle for all tablets of a table, up to now, except those whose logs wait for cold
// storage. It returns those in order. The caller must not read them.
func (r *Reader) SettleAvailable(ctx context.Context, table string) (s *Settled, waiting []catalog.TabletID, err error) {
	for {
		omitted := slices.Clone(waiting) // a round may outlive the call
		s, err = r.Settle(ctx, table, 0, func(t *catalog.Table) []catalog.TabletID {
			return slices.DeleteFunc(AllTablets(t), func(id catalog.TabletID) bool { return slices.Contains(omitted, id) })
		})
		found, ok := errors.AsType[waitingError](err)
		if !ok || slices.Contains(waiting, found.tablet) {
			slices.Sort(waiting)
			return s, waiting, err
		}
		waiting = append(waiting, found.tablet)
	}
}

func (r *Reader) settleVisible(ctx context.Context, table string, at int64, choose choice, promised bool) (*Settled, error) {
	if catalog.IsHidden(table) {
		return nil, web.NoTable(table)
	}
	return r.settle(ctx, table, at, choose, promised)
}

// settle is Settle for any table. With promised, tablets need not reach the timestamp, and usually
// get no log entry. The caller must then read them through tabletScan.promises.
func (r *Reader) settle(ctx context.Context, table string, at int64, choose choice, promised bool) (*Settled, error) {
	clock := r.Node.Clock() // before look, which then finds all ranges created up to this time
	confirmed := r.confirmed.Load()
	s, err := r.look(table, at, choose)
	if err != nil {
		return nil, err
	}
	// The table may have been replaced before at, without this node's knowledge.
	unconfirmed := promised && max(clock, confirmed) < at
	if at <= 0 || unconfirmed || !r.isFinal(s, clock) {
		now := r.Now().UnixMicro()
		least := at
		if at > now+futureLimit.Microseconds() { // valid only if a leader's clock is ahead
			least = 0
		}
		if s, err = r.rounds.join(ctx, s, least, choose, promised && r.Index != nil); err != nil {
			return nil, err
		}
		if promised && !s.Table.IsSystem() {
			r.confirmed.Raise(s.Timestamp)
		}
		if at > s.Timestamp {
			return nil, web.Errorf(http.StatusBadRequest, "in_the_future", "the time %s is in the future: it is %s here",
				instant(at), instant(now))
		}
	}
	if at <= 0 {
		return s, nil
	}
	return s, r.rewind(s, at, choose)
}

// rewind moves a settled table to a timestamp that is not later, and checks that its history has that.
func (r *Reader) rewind(s *Settled, at int64, choose choice) error {
	if s.Timestamp != at { // ranges may have been dropped between the two
		t, _ := s.View.Table(s.Table.Name)
		s.Timestamp, s.Table = at, t.AsOf(at)
		s.Tablets = choose(s.Table)
	}
	return r.reachesBack(s)
}

// catchUpLimit bounds CatchUp, so that a misspelled name is also reported without a quorum.
const catchUpLimit = 2 * time.Second

// CatchUp brings this node's catalog up to date. Call it before a table or column is reported as
// missing, because it may just have been created through another node.
func (r *Reader) CatchUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, catchUpLimit)
	defer cancel()
	if r.Index != nil {
		if positions := r.Index.ReadIndex(ctx, 0, []catalog.TabletID{catalog.CurrentView}); positions[0] != 0 {
			return
		}
	}
	_, _ = r.Node.Barrier(ctx, r.Now().UnixMicro())
}

// look returns this node's view of a table, with the ranges visible at at, or now if at is 0.
func (r *Reader) look(table string, at int64, choose choice) (*Settled, error) {
	view := r.Node.Catalog()
	t, ok := view.Table(table)
	if !ok {
		return nil, web.NoTable(table)
	}
	if at > 0 {
		t = t.AsOf(at)
	}
	return &Settled{View: view, Table: t, Timestamp: at, Tablets: choose(t)}, nil
}

// isFinal reports whether this node knows that nothing can be added to a table at or before the
// timestamp. The catalog's clock guarantees this for ranges, and each tablet's last timestamp for
// rows.
func (r *Reader) isFinal(s *Settled, clock int64) bool {
	if s.Table.Schema.Range != nil && clock < s.Timestamp {
		return false
	}
	return !slices.ContainsFunc(s.Tablets, func(id catalog.TabletID) bool {
		return contentOf(s.View, id) == nil && r.finalUntil(id) < s.Timestamp
	})
}

// finalUntil returns a time up to which no row will be added to a tablet. Its log has an entry with
// that timestamp, and any leader stamps later entries with later ones.
func (r *Reader) finalUntil(id catalog.TabletID) int64 {
	r.mu.Lock()
	until := r.mu.reached[id]
	r.mu.Unlock()
	if local, ok := r.Node.Replica(id); ok {
		until = max(until, local.Tablet.LastTimestamp())
	}
	return until
}

// reachesBack rejects a timestamp from before the table was created, from when it had ranges that
// are now deleted, or from before the history that the local replicas keep. Such a read would
// silently return too few rows.
func (r *Reader) reachesBack(s *Settled) error {
	oldest, why := int64(s.Table.Created), "when it was created or restored"
	if forgotten := int64(s.Table.Forgotten); forgotten > 0 {
		oldest, why = forgotten+1, fmt.Sprintf("its history is %s, and earlier ranges have been deleted", s.Table.History)
		if s.Table.Forgotten == s.Table.Rebuilt.At {
			why = "it was rebuilt then; nyala table list shows the old table"
		}
	}
	for _, id := range s.Tablets {
		if local, ok := r.Node.Replica(id); ok {
			if horizon := local.Tablet.Horizon(); horizon > oldest {
				oldest, why = horizon, fmt.Sprintf("its history is %s", s.Table.History)
			}
		}
	}
	// This node's clock may be behind that of the node that created the table.
	if s.Timestamp >= oldest || s.Timestamp >= int64(s.Table.ReadableFrom(futureLimit)) && oldest == int64(s.Table.Created) {
		return nil
	}
	if n := len(s.Table.Losses); n > 0 && s.Timestamp <= int64(s.Table.Losses[n-1].At) {
		why = "it has given up lost rows since; see nyala gaps"
	}
	if r := s.Table.Refill; r.Began != 0 && s.Timestamp <= int64(max(r.Began, r.Ended)) {
		why = "a recovery has replaced a lost tablet since"
	}
	return tooOld(s.Table.Name, s.Timestamp, oldest, why)
}

func tooOld(table string, at, oldest int64, why string) error {
	return web.Errorf(http.StatusBadRequest, "history_too_old", "table %s cannot be read as of %s: the oldest possible time is %s (%s)",
		table, instant(at), instant(oldest), why)
}

// instant formats a time for users, in a form that `at` accepts.
func instant(micros int64) string { return time.UnixMicro(micros).UTC().Format(time.RFC3339Nano) }
