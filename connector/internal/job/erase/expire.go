package erase

// The expiry of a table's rows by a time column.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/job"
	"nyala/connector/internal/status"
	"nyala/connector/read/query"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/where"
)

// lookAhead is for how many passes one search of a sleeping tablet lasts, unless a row expires sooner.
const lookAhead = 300

var errExpiryChanged = errors.New("the definition has another expiry")

// expiryJobs lists a job for each table whose rows expire. A rebuild suspends it.
func (s *Server) expiryJobs(view *catalog.Snapshot) (jobs []job.Spec) {
	for _, t := range view.Tables {
		if !t.Expire.IsSet() || !s.Wanted(view).Expires(t) || view.Rebuilding(t.Name) {
			continue
		}
		jobs = append(jobs, job.Spec{
			Kind: catalog.JobExpire, Key: fmt.Sprint(t.ID), Subject: t.Name, Table: t.ID, Config: t.Expire, Quiet: true,
			Work: status.WorkExpireRows, Every: t.Expire.Interval(), RetryMax: min(t.Expire.Interval(), time.Minute),
			Due:  func() bool { return view.ExpiryIsDue(t, s.Times()) },
			Step: func(ctx context.Context, a *job.Attempt) error { return s.expireRows(ctx, a, t) },
		})
	}
	return jobs
}

// expiryPass deletes the rows of a table that had expired at one time. That time is chosen before any
// tablet is read, so each read has all the refreshes that reached Kafka until then. A store.Erase
// spares the rows that were written after the read.
//
// A filter in reads would hide rows sooner. But Apply has no clock, so merges and conditions would still
// see them, as would the engines that read the files.
type expiryPass struct {
	*Server
	table   *catalog.Table
	note    catalog.NoteExpiry
	known   idleTablets // from the previous pass
	found   idleTablets // for the next one
	deleted int
}

// idleTablets has, for sleeping tablets, a value of a column below which they have no row. It spares
// a pass from opening their files.
type idleTablets map[sleepingColumn]int64

type sleepingColumn struct {
	tablet catalog.TabletID
	closed uint64 // changes when the tablet is woken
	column schema.ColumnID
}

func (s *Server) expireRows(ctx context.Context, a *job.Attempt, t *catalog.Table) error {
	at := s.Times()
	var agreed bool
	at.Now, agreed = s.Nodes(ctx).DeletionTime(at.Now)
	if !agreed {
		return errors.New("the clocks of a quorum of the nodes cannot be read")
	}
	p := &expiryPass{Server: s, table: t, found: idleTablets{}}
	p.note = catalog.NoteExpiry{Table: t.ID, Expire: t.Expire, AsOf: a.View.ExpiryTime(t, at)}
	if p.note.AsOf == 0 {
		return nil
	}
	if known, ok := s.idle.Load(t.ID); ok {
		p.known = known.(idleTablets)
	}
	err := p.run(ctx, a, p.candidates(a.View, at))
	p.cacheIdle(a.View)
	if p.deleted > 0 {
		s.Logger.Debug("rows expired", "table", t.Name, "rows", p.deleted)
	}
	if isFinal(err) { // the next pass starts from the new state
		return nil
	}
	return err
}

// cacheIdle keeps the idle tablets for the next pass, and forgets those of tables without an expiry.
func (p *expiryPass) cacheIdle(view *catalog.Snapshot) {
	p.idle.Store(p.table.ID, p.found)
	for id := range p.idle.Range {
		if t, ok := view.TableByID(id.(catalog.TableID)); !ok || !t.Expire.IsSet() {
			p.idle.Delete(id)
		}
	}
}

// run continues after a tablet that fails, so that it does not keep the rows of all others.
func (p *expiryPass) run(ctx context.Context, a *job.Attempt, tablets []catalog.TabletID) (failed error) {
	a.Begin("expiring rows", int64(len(tablets)), "tablets")
	for _, id := range tablets {
		err := p.expireTablet(ctx, a.View, id)
		switch _, exists := p.System.Catalog.Snapshot().Tablet(id); {
		case err == nil, !exists, errors.Is(err, ingest.ErrTabletGone):
		case isFinal(err), ctx.Err() != nil:
			return err
		default:
			failed = cmp.Or(failed, fmt.Errorf("tablet %d: %w", id, err))
		}
		a.Add(1)
	}
	if failed != nil {
		return failed
	}
	p.note.Done = true
	return p.retry(ctx, p.announce)
}

// bound returns the lowest value that will not have expired some passes from now.
func (p *expiryPass) bound(passes int64) int64 {
	e := p.table.Expire
	return e.CutoffAt(p.note.AsOf + catalog.Micros(passes*e.Interval().Microseconds())).Bound(p.table.ExpiryColumn().Type.Kind)
}

// candidates lists the tablets that may have expired rows. It omits the ranges that retention is about
// to drop, which must sleep for that.
func (p *expiryPass) candidates(view *catalog.Snapshot, at catalog.Times) (tablets []catalog.TabletID) {
	t, dropped := p.table, view.Due(p.table, at)
	byRange := t.Schema.Range != nil && t.Schema.Columns[t.Schema.Range.Column].ID == t.Expire.Column
	for _, r := range t.Partitions {
		if r.High > dropped && !(byRange && r.Low >= p.bound(0)) {
			tablets = append(tablets, r.Tablets...)
		}
	}
	return tablets
}

// expireTablet wakes a tablet only to delete rows.
func (p *expiryPass) expireTablet(ctx context.Context, view *catalog.Snapshot, id catalog.TabletID) error {
	tablet, _ := view.Tablet(id)
	if tablet.Asleep == nil {
		_, err := p.search(ctx, id, p.bound(0))
		return err
	}
	key := sleepingColumn{id, tablet.Asleep.Closed, p.table.Expire.Column}
	earliest, known := p.known[key]
	if !known || earliest < p.bound(0) {
		var err error
		if earliest, err = p.search(ctx, id, p.bound(lookAhead)); err != nil {
			return err
		}
	}
	p.found[key] = earliest
	return nil
}

// search reads the rows of a tablet whose values are below limit, and deletes those that have expired.
// It returns the lowest value, or limit.
func (p *expiryPass) search(ctx context.Context, id catalog.TabletID, limit int64) (earliest int64, _ error) {
	plan, err := p.planBelow(limit)
	if err != nil {
		return 0, err
	}
	settled, err := p.settle(ctx, p.table, func(*catalog.Table) []catalog.TabletID { return []catalog.TabletID{id} })
	if err != nil {
		return 0, err
	}
	earliest, bound := limit, p.bound(0)
	of := &selection{table: p.table, plan: plan, test: func(b *batch.Batch, row int) bool {
		value := b.Column(p.table.Expire.Column).Int(row)
		earliest = min(earliest, value)
		return value < bound
	}}
	deleted, err := p.eraseAsOf(ctx, of, id, settled.Timestamp, p.announce)
	p.deleted += deleted
	return earliest, err
}

// planBelow reads the key and the column. The scan skips files and pages by their statistics.
func (p *expiryPass) planBelow(limit int64) (*query.Plan, error) {
	s := p.table.Schema
	below := rowset.Predicate{Column: p.table.Expire.Column, Op: rowset.Less, Values: []schema.Value{{Int: limit}}}
	request := query.Request{Where: []string{where.Text(&below, s)}}
	for i, c := range s.Columns {
		if c.ID == below.Column || slices.Contains(s.Key, i) {
			request.Columns = append(request.Columns, c.Name)
		}
	}
	return query.Bind(p.table.Name, s, request)
}

// announce fails if the pass must stop. It precedes each delete, so a verification never finds a row
// missing without an explanation.
func (p *expiryPass) announce(ctx context.Context) error {
	view, err := p.System.Commit(ctx, p.note)
	if err != nil {
		return err
	}
	if t, ok := view.TableByID(p.table.ID); !ok || t.Expire != p.table.Expire || !p.Wanted(view).Expires(t) {
		return errExpiryChanged
	}
	return nil
}
