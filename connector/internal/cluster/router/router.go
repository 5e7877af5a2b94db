package router

// Routes rows to tablets using the catalog, and proposes entries.

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/clocks"
	"nyala/connector/internal/cluster/definition"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/status"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/batch"
)

// Router routes rows for ingest, using this node's catalog. It caches the layouts per catalog
// snapshot, since ingest requests one for every chunk.
type Router struct {
	Catalog  *catalog.Catalog
	System   *system.Group
	Raft     *raftlog.Log
	Replicas *replicas.Set
	Clocks   *clocks.Keeper
	Failures *status.Failures
	Metrics  *status.Metrics

	Definition *definition.Keeper

	cache    atomic.Pointer[layouts]
	creating wait.Semaphores // by table: held while EnsureRanges runs
	waking   wait.Semaphores // by table: held by each write that may wake a tablet
}

type layouts struct {
	view     *catalog.Snapshot
	tables   map[string]tableLayout
	expiries sync.Map // by table id: the result of expiryOf
}

type tableLayout struct {
	table  *catalog.Table
	layout *ingest.Layout
}

// Layout implements ingest.Router.
func (r *Router) Layout(table string) (*ingest.Layout, error) {
	return r.layoutIn(r.Catalog.Snapshot(), table)
}

func (r *Router) layoutIn(view *catalog.Snapshot, table string) (*ingest.Layout, error) {
	c := r.cache.Load()
	if c == nil || !view.SameExceptWriters(c.view) {
		before := c
		if c == nil || c.view.Format != view.Format {
			before = &layouts{}
		}
		c = &layouts{view: view, tables: map[string]tableLayout{}}
		for _, t := range view.Tables {
			c.tables[t.Name] = before.tables[t.Name]
			if before.tables[t.Name].table != t {
				c.tables[t.Name] = tableLayout{t, r.layoutOf(view, t)}
			}
		}
		r.cache.Store(c)
	}
	l, ok := c.tables[table]
	if !ok {
		return nil, fmt.Errorf("connector: table %s is not in the catalog yet", table)
	}
	return r.withExpiry(c, l.table, r.gated(view, l.table, l.layout)), nil
}

func (r *Router) layoutOf(view *catalog.Snapshot, t *catalog.Table) *ingest.Layout {
	l := &ingest.Layout{Schema: t.Schema, Floor: t.Floor}
	if !t.IsSystem() {
		l.Inspect = func(rows *batch.Batch) { r.Metrics.Writes.Inspect(t, rows, r.Clocks.Now(), r.Definition.Now().Config) }
	}
	for _, p := range t.Partitions {
		span := ingest.RangeTablets{Low: p.Low, High: p.High}
		if t.Schema.Range == nil {
			span.Low, span.High = math.MinInt64, math.MaxInt64
		}
		for _, id := range p.Tablets {
			span.Tablets = append(span.Tablets, uint64(id))
			if tablet, ok := view.Tablet(id); ok && tablet.Replaces != 0 {
				span.Replacements = append(span.Replacements, uint64(id))
			}
		}
		l.Ranges = append(l.Ranges, span)
	}
	return l
}

// EnsureRange implements ingest.Router.
func (r *Router) EnsureRange(ctx context.Context, table string, value int64) error {
	view, t, err := r.awaitGate(ctx, table, value)
	if err != nil {
		return err
	}
	if _, exists := t.Partition(value); exists {
		return nil
	}
	if value < t.Floor {
		return fmt.Errorf("connector: table %s: %w", table, ingest.ErrRangeDropped)
	}
	ctx, cancel := context.WithTimeout(ctx, r.System.Timeout())
	defer cancel()
	ask, rejected, err := view.PlanRange(t, value, catalog.Micros(r.Clocks.Now().UnixMicro()))
	if err != nil {
		return err
	}
	if rejected {
		return fmt.Errorf("connector: table %s has reached its limit of %d ranges that predate its creation: %w",
			table, t.RangesMax, ingest.ErrRangeRefused)
	}
	_, err = r.System.Commit(ctx, ask)
	var no *catalog.RefusedError
	switch {
	case err == nil:
		return nil
	case !errors.As(err, &no):
		return fmt.Errorf("the catalog cannot be changed without a quorum of the nodes that vote on it: start those that are down: %w", err)
	case no.Code == catalog.BelowFloor:
		return fmt.Errorf("connector: table %s: %w", table, ingest.ErrRangeDropped)
	case no.Code.Final():
		return fmt.Errorf("connector: table %s: %s: %w", table, no.Reason, ingest.ErrRangeRefused)
	case no.Code == catalog.TooFewNodes:
		return fmt.Errorf("start the nodes that are down, or add some: %w", err)
	case no.Code == catalog.RangesFull:
		return fmt.Errorf("set a shorter `future` in the table's range, so that times this far ahead become dead letters: %w", err)
	}
	return err
}

// WriteRows proposes an entry for ingest, and parses the result. It wakes a sleeping tablet; ingest
// resends the entry until it is accepted.
func (r *Router) WriteRows(ctx context.Context, tablet uint64, entry []byte) (ingest.Answer, error) {
	return r.writeRows(ctx, tablet, entry, false)
}

func (r *Router) writeRows(ctx context.Context, tablet uint64, entry []byte, fromKafka bool) (ingest.Answer, error) {
	if err := r.Awaken(ctx, tablet); err != nil {
		return ingest.Answer{}, err
	}
	out, err := r.Replicas.Propose(ctx, catalog.TabletID(tablet), entry)
	if err != nil {
		if _, ok := r.Catalog.Snapshot().Tablet(catalog.TabletID(tablet)); !ok {
			err = fmt.Errorf("%w: %w", err, ingest.ErrTabletGone)
		}
		return ingest.Answer{}, err
	}
	result, err := store.ParseResult(out)
	if err != nil {
		return ingest.Answer{}, err
	}
	a := ingest.Answer{Timestamp: result.Timestamp, Rows: int(result.Rows), Seen: int(result.Dropped)}
	switch result.Outcome {
	case store.Applied:
		a.MergedBytes, a.Ignored = result.Next, result.Ignored
		if a.Report, err = batch.ParseReport(result.Report); err != nil {
			return a, err
		}
		r.Metrics.Duplicates.Add(float64(result.Dropped))
		if result.Outdated > 0 {
			r.Metrics.Outdated.Add(r.Catalog.Snapshot(), catalog.TabletID(tablet), int64(result.Outdated))
		}
		if fromKafka { // the sender of a direct write learns what was ignored
			r.Metrics.Writes.Applied(r.Catalog.Snapshot(), catalog.TabletID(tablet), result)
		}
	case store.Hole:
		a.Position = result.Next
		a.Status, a.Segment = ingest.Refused, int(result.Segment)
	case store.Stale:
		a.Status, a.Segment = ingest.Stale, int(result.Segment)
	case store.Closed: // it was about to sleep
		return a, errors.Join(result.Err(), r.wake(ctx, catalog.TabletID(tablet), uint32(result.Next)))
	default:
		return a, result.Err()
	}
	return a, nil
}

// Writer returns a writer for rows that come from no connector.
func (r *Router) Writer() *ingest.TableWriter {
	return &ingest.TableWriter{Router: r, Write: r.WriteRows}
}

// ForTablesOf returns a router for rows that were built for the tables of a view. A table that is dropped
// and recreated does not receive them.
func (r *Router) ForTablesOf(view *catalog.Snapshot) ingest.Router { return &sameTables{r, view} }

type sameTables struct {
	*Router
	then *catalog.Snapshot
}

// Layout implements ingest.Router.
func (s *sameTables) Layout(table string) (*ingest.Layout, error) {
	l, err := s.Router.Layout(table)
	now, _ := s.Catalog.Snapshot().Table(table) // at least as new as the layout
	if then, ok := s.then.Table(table); err == nil && (!ok || now == nil || now.ID != then.ID) {
		return nil, fmt.Errorf("connector: table %s was dropped in the meantime", table)
	}
	return l, err
}

// WriteRowsTracked is WriteRows for the sender, which retries indefinitely.
func (r *Router) WriteRowsTracked(ctx context.Context, tablet uint64, entry []byte) (ingest.Answer, error) {
	answer, err := r.writeRows(ctx, tablet, entry, true)
	failure := err
	if errors.Is(err, ingest.ErrTabletGone) {
		failure = nil
	}
	r.Failures.TabletAttempted(status.WorkWriteRows, store.ID(tablet), failure)
	return answer, err
}
