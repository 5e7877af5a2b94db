package read

// One round: makes a timestamp final in a table's tablets and in the catalog.

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v4"
	"golang.org/x/sync/errgroup"

	"nyala/connector/catalog"
	"nyala/connector/web"
	"nyala/internal/codes"
	"nyala/internal/wait"
	"nyala/store"
)

// settleNow settles a table at a timestamp no earlier than now, at, or any row that was
// acknowledged before the call.
//
// Leaders' clocks differ, so an acknowledged row may be stamped later than this node's now. Each
// tablet's last timestamp is therefore read from a confirmed leader: a local replica may lack the
// latest rows, however late its own timestamp is. The maximum becomes the round's timestamp, and
// tablets in which it is not final yet are queried again.
//
// The timestamp is also made final in the catalog. Otherwise a range created later could hold
// earlier rows, which this read would miss and a later read at the same timestamp would find. The
// same applies to a sleeping tablet that is woken later. The catalog's state after that decides
// whether a tablet still sleeps.
//
// Every round confirms this node's view, in the same round trip as the tablets. The name may by now
// mean another table, or other columns. The tablets cannot report that: they know no names, and a drop
// does not wait for them.
//
// A backfill creates and wakes tablets all the time. Those that follow the first current view cannot
// have acknowledged rows before the call. They do not raise the timestamp, or the round would not end.
func (r *Reader) settleNow(ctx context.Context, table string, at int64, choose choice, promised bool) (*Settled, error) {
	at = max(at, r.Now().UnixMicro())
	told := int64(0) // the timestamp of the last request to the catalog
	asked := map[catalog.TabletID]promise{}
	var current *Settled     // the first view of a table with ranges after the catalog was told
	var last catalog.TableID // of the previous iteration
	raises := func(id catalog.TabletID) bool {
		if current != nil {
			if t, ok := current.View.Tablet(id); !ok || t.Asleep != nil {
				return false
			}
		}
		return asked[id].last == 0 // also if it slept, because it may be woken before the next iteration
	}
	for {
		s, err := r.look(table, at, choose)
		if err != nil {
			return nil, err
		}
		// The catalog's clock may be ahead. The read must still be repeatable, even with its time
		// truncated to the second.
		at = max(at, int64(s.Table.Created), int64(s.Table.Forgotten)+time.Second.Microseconds())
		if dropped := s.Table.Dropped; promised && len(dropped) > 0 { // a user must not see rows after their drop
			at = max(at, int64(dropped[len(dropped)-1].Dropped)+1)
		}
		if s.Table.ID != last { // unlike its predecessor, it may have ranges
			last, current, told = s.Table.ID, nil, 0
		}
		for _, id := range s.Tablets {
			if content := contentOf(s.View, id); content != nil && raises(id) {
				at = max(at, int64(content.Last)) // possibly from a leader whose clock is ahead
			}
		}
		if current == nil && told != 0 && s.Table.Schema.Range != nil {
			current = s
		}
		var ask []catalog.TabletID
		for _, id := range s.Tablets {
			// A caller that has chosen a tablet by its id still does so when that is dropped or replaced.
			// It would never respond.
			if t, exists := s.View.Tablet(id); !exists || t.Asleep != nil {
				continue
			}
			if p := asked[id]; p.last == 0 || (p.until < at && r.finalUntil(id) < at) {
				ask = append(ask, id)
			}
		}
		// The swap of a rebuild must be later than the read, like a new range.
		tell := (s.Table.Schema.Range != nil || s.View.Rebuilding(table)) && told < at
		var ofCatalog []catalog.TabletID
		if tell {
			ofCatalog = []catalog.TabletID{catalog.SystemTablet}
		} else if told == 0 && r.Index != nil && !s.Table.IsSystem() {
			ofCatalog = []catalog.TabletID{catalog.CurrentView}
		}
		if len(ask)+len(ofCatalog) == 0 {
			s.promises = asked
			return s, nil
		}
		answers, err := r.finalize(ctx, ask, ofCatalog, at, promised && s.View.Supports(catalog.FeatureReadIndex))
		if err != nil {
			return nil, err
		}
		final := current != nil && !tell && !slices.ContainsFunc(ask, raises)
		told = at
		for i, id := range ask {
			if raises(id) {
				at = max(at, answers[i])
			}
			asked[id] = promise{answers[i], max(answers[i], told)}
		}
		if final { // another view would only have more tablets whose rows are all later
			s.Timestamp, s.promises = at, asked
			return s, nil
		}
	}
}

// finalize makes a timestamp final in tablets, and makes any request of the catalog. It returns their
// last timestamps. With promised, it uses the log only where no leader promises the timestamp, and
// then reserves a span for later reads.
func (r *Reader) finalize(ctx context.Context, tablets, ofCatalog []catalog.TabletID, at int64, promised bool) ([]int64, error) {
	groups := append(tablets, ofCatalog...)
	var answers []int64
	var until int64
	if !promised {
		answers = make([]int64, len(groups))
	} else {
		answers = r.Index.ReadIndex(ctx, at, groups)
		if slices.Contains(answers, 0) {
			until = r.Now().Add(reserveSpan).UnixMicro()
		} else {
			return answers, nil
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	for i, id := range groups {
		switch {
		case answers[i] != 0:
		case id == catalog.CurrentView && !promised: // an export can still save a table whose catalog is lost
			g.Go(func() error { r.CatchUp(ctx); return nil })
		case i < len(tablets):
			g.Go(func() (err error) { answers[i], err = r.advance(ctx, id, at, until); return err })
		case promised:
			g.Go(func() error { return r.Index.Reserve(ctx, at, until) })
		default:
			g.Go(func() error { _, err := r.Node.Barrier(ctx, at); return err })
		}
	}
	return answers, g.Wait()
}

// waitingError is the error of a tablet whose log waits for cold storage.
type waitingError struct {
	error
	tablet catalog.TabletID
}

func (e waitingError) Unwrap() error { return e.error }

// advance raises a tablet's last timestamp to at least to through its log, and reserves those up to
// until unless that is 0. It returns the last timestamp, or 0 if the tablet was dropped or sleeps.
func (r *Reader) advance(ctx context.Context, id catalog.TabletID, to, until int64) (reached int64, err error) {
	err = wait.Retry(ctx, 10*time.Millisecond, 250*time.Millisecond, func() error {
		entry := store.AdvanceEntry(to)
		if until != 0 {
			entry = store.ReserveEntry(to, until)
		}
		out, err := r.Node.Propose(ctx, id, entry)
		if err != nil {
			if t, ok := r.Node.Catalog().Tablet(id); !ok || t.Asleep != nil {
				return nil // the next iteration sees that the tablet is dropped or asleep
			}
			if cold := codes.Find(err, codes.ColdUnavailable); cold != nil { // an outage usually outlasts the read
				return backoff.Permanent(cold)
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
	if codes.Of(err) == codes.ColdUnavailable {
		return 0, waitingError{err, id}
	} else if err != nil {
		return 0, web.Errorf(http.StatusServiceUnavailable, "tablet_unavailable",
			"no leader of tablet %d answers, and electing one needs a quorum of its replicas: start the nodes that are down: %v", id, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.reached[id] = max(r.mu.reached[id], reached) // this node may have no replica, or a lagging one
	return reached, nil
}
