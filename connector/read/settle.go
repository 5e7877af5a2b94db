package read

// Chooses a read's timestamp, and makes the table's history final up to it.

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"nyala/connector/catalog"
	"nyala/connector/web"
	"nyala/internal/wait"
	"nyala/store"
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
}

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
	if catalog.IsHidden(table) {
		return nil, web.NoTable(table)
	}
	return r.settle(ctx, table, at, choose)
}

func (r *Reader) settle(ctx context.Context, table string, at int64, choose choice) (*Settled, error) {
	clock := r.Node.Clock() // before look, which then finds all ranges created up to this time
	s, err := r.look(table, at, choose)
	if err != nil {
		return nil, err
	}
	if at <= 0 || !r.isFinal(s, clock) {
		now := r.Now().UnixMicro()
		least := at
		if at > now+futureLimit.Microseconds() { // valid only if a leader's clock is ahead
			least = 0
		}
		if s, err = r.rounds.join(ctx, s, least, choose); err != nil {
			return nil, err
		}
		if at > s.Timestamp {
			return nil, web.Errorf(http.StatusBadRequest, "in_the_future", "the time %s is in the future: it is %s here",
				instant(at), instant(now))
		}
	}
	if at <= 0 {
		return s, nil
	}
	if s.Timestamp != at { // ranges may have been dropped between the two
		t, _ := s.View.Table(table)
		s.Timestamp, s.Table = at, t.AsOf(at)
		s.Tablets = choose(s.Table)
	}
	return s, r.reachesBack(s)
}

// catchUpLimit bounds CatchUp, so that a misspelled name is also reported without a quorum.
const catchUpLimit = 2 * time.Second

// CatchUp brings this node's catalog up to date. Call it before a table is reported as missing,
// because the table may just have been created through another node.
func (r *Reader) CatchUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, catchUpLimit)
	defer cancel()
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

// remember caches the timestamps that tablets reported. This node may have no replica of them, or a
// lagging one.
func (r *Reader) remember(tablets []catalog.TabletID, reached []int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, id := range tablets {
		r.mu.reached[id] = max(r.mu.reached[id], reached[i])
	}
}

// settleNow settles a table at a timestamp no earlier than now, at, or any row that was
// acknowledged before the call.
//
// Leaders' clocks differ, so an acknowledged row may be stamped later than this node's now. Each
// tablet's last timestamp is therefore read through its log: a local replica may lack the latest
// rows, however late its own timestamp is. The maximum becomes the round's timestamp, and tablets
// that have not reached it are advanced again.
//
// The timestamp is also written to the catalog's log. Otherwise a range created later could hold
// earlier rows, which this read would miss and a later read at the same timestamp would find. The
// same applies to a sleeping tablet that is woken later. The catalog's state after that entry
// decides whether a tablet still sleeps.
func (r *Reader) settleNow(ctx context.Context, table string, at int64, choose choice) (*Settled, error) {
	at = max(at, r.Now().UnixMicro())
	told := int64(0) // the timestamp last written to the catalog's log
	asked := map[catalog.TabletID]bool{}
	for {
		s, err := r.look(table, at, choose)
		if err != nil {
			return nil, err
		}
		// The catalog's clock may be ahead. The read must still be repeatable, even with its time
		// truncated to the second.
		at = max(at, int64(s.Table.Created), int64(s.Table.Forgotten)+time.Second.Microseconds())
		var ask []catalog.TabletID
		for _, id := range s.Tablets {
			if content := contentOf(s.View, id); content != nil {
				at = max(at, int64(content.Last)) // possibly from a leader whose clock is ahead
				continue
			}
			if !asked[id] || r.finalUntil(id) < at {
				ask = append(ask, id)
			}
		}
		// Another node may already have acknowledged rows of the table that replaced this one.
		tell := (s.Table.Schema.Range != nil || s.View.Rebuilding(table)) && told < at
		if len(ask) == 0 && !tell {
			return s, nil
		}
		g, ctx := errgroup.WithContext(ctx)
		if tell {
			g.Go(func() error { _, err := r.Node.Barrier(ctx, at); return err })
		}
		answers := make([]int64, len(ask))
		for i, id := range ask {
			g.Go(func() (err error) { answers[i], err = r.advance(ctx, id, at); return err })
		}
		if err := g.Wait(); err != nil {
			return nil, err
		}
		told = at
		r.remember(ask, answers)
		for i, id := range ask {
			if !asked[id] {
				asked[id], at = answers[i] > 0, max(at, answers[i]) // a sleeping tablet may be woken before the next iteration
			}
		}
	}
}

// advance raises a tablet's last timestamp to at least to, through its log. It returns the last
// timestamp, or 0 if the tablet was dropped or sleeps.
func (r *Reader) advance(ctx context.Context, id catalog.TabletID, to int64) (reached int64, err error) {
	err = wait.Retry(ctx, 10*time.Millisecond, 250*time.Millisecond, func() error {
		out, err := r.Node.Propose(ctx, id, store.AdvanceEntry(to))
		if err != nil {
			if t, ok := r.Node.Catalog().Tablet(id); !ok || t.Asleep != nil {
				return nil // the next iteration sees that the tablet is dropped or asleep
			}
			return err
		}
		result, err := store.ParseResult(out)
		if err == nil {
			err = result.Err()
		}
		reached = result.Timestamp
		return err
	})
	if err != nil {
		return 0, web.Errorf(http.StatusServiceUnavailable, "tablet_unavailable",
			"no leader of tablet %d answers, and electing one needs a quorum of its replicas: start the nodes that are down: %v", id, err)
	}
	return reached, nil
}

// reachesBack rejects a timestamp from before the table was created, from when it had ranges that
// are now deleted, or from before the history that the local replicas keep. Such a read would
// silently return too few rows.
func (r *Reader) reachesBack(s *Settled) error {
	oldest, why := int64(s.Table.Created), "when it was created"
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
	if s.Timestamp >= oldest || s.Timestamp >= int64(s.Table.Created)-futureLimit.Microseconds() && oldest == int64(s.Table.Created) {
		return nil
	}
	return tooOld(s.Table.Name, s.Timestamp, oldest, why)
}

func tooOld(table string, at, oldest int64, why string) error {
	return web.Errorf(http.StatusBadRequest, "history_too_old", "table %s cannot be read as of %s: the oldest possible time is %s (%s)",
		table, instant(at), instant(oldest), why)
}

// instant formats a time for users, in a form that `at` accepts.
func instant(micros int64) string { return time.UnixMicro(micros).UTC().Format(time.RFC3339Nano) }
