package router

// Creates and wakes the tablets of old ranges, within the nodes' limits (catalog/awake.go).

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"nyala/connector/catalog"
	"nyala/internal/wait"
)

const (
	// unstartedMost bounds the new tablets that have no leader yet. With thousands, the nodes would
	// start them at different times, and elections would have to be repeated.
	unstartedMost = 512
	// rangesAtOnce keeps a batch of commands short, because each is linear in the tablets.
	rangesAtOnce = 8
)

// EnsureRanges implements ingest.BulkRouter. Callers take turns: they mostly need the same ranges, and
// every read waits for the catalog's pending commands.
func (r *Router) EnsureRanges(ctx context.Context, table string, values []int64) {
	ctx, cancel := context.WithTimeout(ctx, r.System.Timeout())
	defer cancel()
	if release := r.creating.Acquire(ctx, table, 1); release != nil {
		defer release()
	}
	for ctx.Err() == nil {
		view := r.Catalog.Snapshot()
		t, ok := view.Table(table)
		if !ok {
			return
		}
		commands := view.PlanNextRanges(t, values, r.Clocks.Times(), rangesAtOnce)
		if len(commands) > 0 && countUnstarted(view, t) >= unstartedMost {
			wait.Sleep(ctx, 20*time.Millisecond)
			continue
		}
		var failed atomic.Bool
		wait.Each(commands, rangesAtOnce, func(c catalog.EnsureRange) {
			if _, err := r.System.Commit(ctx, c); err != nil {
				failed.Store(true)
			}
		})
		if failed.Load() || len(commands) == 0 {
			return
		}
	}
}

func countUnstarted(view *catalog.Snapshot, table *catalog.Table) (n int) {
	for _, t := range view.Tablets {
		if t.Bootstrap != nil && t.Table == table.ID {
			n++
		}
	}
	return n
}

// Awaken wakes a tablet if it sleeps.
func (r *Router) Awaken(ctx context.Context, tablet uint64) error {
	if t, ok := r.Catalog.Snapshot().Tablet(catalog.TabletID(tablet)); ok && t.Asleep != nil {
		return r.wake(ctx, t.ID, t.Wakes)
	}
	return nil
}

// wake returns once a tablet was woken more often than wakes. It waits while a node of the tablet is
// at its limit. Thousands of writes may be waiting, so only a few of each table watch the limit.
func (r *Router) wake(ctx context.Context, id catalog.TabletID, wakes uint32) error {
	for hasTurn := false; ; {
		view, now := r.Catalog.Snapshot(), r.Clocks.Times().Now
		t, ok := view.Tablet(id)
		if !ok || t.Wakes > wakes {
			return nil
		}
		if table, ok := view.TableByID(t.Table); ok && table.IsOld(t.Low, now) && !hasTurn {
			brief, cancel := context.WithTimeout(ctx, time.Second) // another node may wake it
			release := r.waking.Acquire(brief, table.Name, wait.AtOnce)
			cancel()
			if release != nil {
				hasTurn = true
				defer release()
			} else if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			continue
		}
		command := catalog.Wake{Tablet: id, Wakes: wakes, Bounded: now}
		if view.MayWake(t, now) {
			err := r.Replicas.Wake(ctx, command)
			if no, ok := errors.AsType[*catalog.RefusedError](err); !ok || no.Code != catalog.Conflict {
				return err
			}
		}
		view.Pace(ctx)
		view.AwaitChange(ctx, time.Second)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
}
