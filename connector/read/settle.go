package read

// The timestamp of a read, and how the past of a table becomes final up to it.

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"nyala/connector/catalog"
	"nyala/connector/wait"
	"nyala/connector/web"
	"nyala/store"
)

// futureLimit is how far a read may be ahead of this node's clock.
const futureLimit = time.Second

// Settled is a table as of a timestamp up to which its past is final: no row will be added to it.
type Settled struct {
	View      *catalog.Snapshot
	Table     *catalog.Table
	Timestamp int64              // in microseconds since 1970
	Tablets   []catalog.TabletID // those that the read chose
}

// choice picks the tablets that a read needs. Any goroutine may call it.
type choice func(*catalog.Table) []catalog.TabletID

// AllTablets is the choice of a read of the whole table.
func AllTablets(t *catalog.Table) (all []catalog.TabletID) {
	for _, p := range t.Partitions {
		all = append(all, p.Tablets...)
	}
	return all
}

// Settle makes the past of a table final up to a timestamp: at, or now if at is 0. All that was
// acknowledged before a read of now is in its past.
//
// A time that is final by what this node knows is not settled again. So a read of the past, a
// second page and a retry leave no entry in any log. All others wait for a round.
func (r *Reader) Settle(ctx context.Context, table string, at int64, choose func(*catalog.Table) []catalog.TabletID) (*Settled, error) {
	clock := r.Node.Clock() // before the look: that finds all ranges that were made until then
	s, err := r.look(table, at, choose)
	if err != nil {
		return nil, err
	}
	if at <= 0 || !r.isFinal(s, clock) {
		now := r.Now().UnixMicro()
		least := at
		if at > now+futureLimit.Microseconds() { // right only if the clock of a leader is ahead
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

// look returns a table as this node knows it, with the ranges that a read as of at finds; 0: now.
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

// isFinal tells whether this node knows that nothing is added to a table's past: what is made later
// begins later. Of ranges the catalog's clock says so, and of rows the last timestamp of a tablet.
func (r *Reader) isFinal(s *Settled, clock int64) bool {
	if s.Table.Schema.Range != nil && clock < s.Timestamp {
		return false
	}
	return !slices.ContainsFunc(s.Tablets, func(id catalog.TabletID) bool {
		return contentOf(s.View, id) == nil && r.finalUntil(id) < s.Timestamp
	})
}

// finalUntil returns a time up to which no row will be added to a tablet. Its log has an entry of
// that time, and gives all later ones a later time, whoever leads.
func (r *Reader) finalUntil(id catalog.TabletID) int64 {
	r.mu.Lock()
	until := r.mu.reached[id]
	r.mu.Unlock()
	if local, ok := r.Node.Replica(id); ok {
		until = max(until, local.Tablet.LastTimestamp())
	}
	return until
}

// remember notes what tablets answered. This node may have no replica of them, or one that lags.
func (r *Reader) remember(tablets []catalog.TabletID, reached []int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, id := range tablets {
		r.mu.reached[id] = max(r.mu.reached[id], reached[i])
	}
}

// settleNow settles a table at a time that is now or later, not below at, and not below the
// timestamp of any row that was acknowledged before the call.
//
// Leaders' clocks differ, so an acknowledged row may be stamped later than this node's now. Every
// tablet is asked once for its last timestamp, through its log: a replica here may lack the last
// rows, however late its own timestamp is. The latest answer is the time of the round. Tablets that
// are not there yet are asked once more.
//
// The catalog is told the time through its log. Otherwise a range made later could have rows from
// before it: this read would miss them, and a later one as of the same time find them. The same holds
// for a tablet that sleeps and is woken later. Whether it still sleeps is what the catalog says after
// that entry.
func (r *Reader) settleNow(ctx context.Context, table string, at int64, choose choice) (*Settled, error) {
	at = max(at, r.Now().UnixMicro())
	told := int64(0) // the time that the catalog has been told
	asked := map[catalog.TabletID]bool{}
	for {
		s, err := r.look(table, at, choose)
		if err != nil {
			return nil, err
		}
		// The catalog's clock may be ahead. The read must be repeatable all the same, also as of a whole second.
		at = max(at, int64(s.Table.Created), int64(s.Table.Forgotten)+time.Second.Microseconds())
		var ask []catalog.TabletID
		for _, id := range s.Tablets {
			if content := contentOf(s.View, id); content != nil {
				at = max(at, int64(content.Last)) // of a leader whose clock is ahead, perhaps
				continue
			}
			if !asked[id] || r.finalUntil(id) < at {
				ask = append(ask, id)
			}
		}
		tell := s.Table.Schema.Range != nil && told < at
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
				asked[id], at = answers[i] > 0, max(at, answers[i]) // one that sleeps may be woken before the next look
			}
		}
	}
}

// advance makes the last timestamp of a tablet at least to, through the tablet's log. It returns
// the last timestamp; 0 if the tablet was dropped or sleeps.
func (r *Reader) advance(ctx context.Context, id catalog.TabletID, to int64) (reached int64, err error) {
	err = wait.Retry(ctx, 10*time.Millisecond, 250*time.Millisecond, func() error {
		out, err := r.Node.Propose(ctx, id, store.AdvanceEntry(to))
		if err != nil {
			if t, ok := r.Node.Catalog().Tablet(id); !ok || t.Asleep != nil {
				return nil // the next look at the table finds no such tablet, or that it sleeps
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
			"no leader of tablet %d answers, which takes a majority of its replicas: start the nodes that are down: %v", id, err)
	}
	return reached, nil
}

// reachesBack refuses a time from before the table was made, from when it had ranges that are deleted,
// or from before the history that this node's replicas keep. A read as of then would find nothing, or too
// little, and look right.
func (r *Reader) reachesBack(s *Settled) error {
	oldest, why := int64(s.Table.Created), "when it was made"
	if forgotten := int64(s.Table.Forgotten); forgotten > 0 {
		oldest, why = forgotten+1, fmt.Sprintf("its history is %s, and ranges of before are deleted", s.Table.History)
	}
	for _, id := range s.Tablets {
		if local, ok := r.Node.Replica(id); ok {
			if horizon := local.Tablet.Horizon(); horizon > oldest {
				oldest, why = horizon, fmt.Sprintf("its history is %s", s.Table.History)
			}
		}
	}
	// This node's clock may be behind that of the node that made the table.
	if s.Timestamp >= oldest || s.Timestamp >= int64(s.Table.Created)-futureLimit.Microseconds() && oldest == int64(s.Table.Created) {
		return nil
	}
	return tooOld(s.Table.Name, s.Timestamp, oldest, why)
}

func tooOld(table string, at, oldest int64, why string) error {
	return web.Errorf(http.StatusBadRequest, "history_too_old", "table %s cannot be read as of %s: the oldest possible time is %s (%s)",
		table, instant(at), instant(oldest), why)
}

// instant writes a time for people, in a form that `at` takes.
func instant(micros int64) string { return time.UnixMicro(micros).UTC().Format(time.RFC3339Nano) }
