package read

// Reads with group_by or aggregate, on the node that receives the request.

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/aggregate"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// aggregateTablets is how many tablets an aggregation reads at a time without idle cores. Other
// nodes may do the work.
const aggregateTablets = 4

// aggregation is the part of a tabletScan that groups its rows.
type aggregation struct {
	*aggregate.Plan
	request query.Request // with a fixed Now, so that other nodes bind the same conditions
}

// bindAggregation returns the aggregation of a request, and the plan that reads its input.
func bindAggregation(table string, s *schema.Schema, q query.Request) (*query.Plan, *aggregation, error) {
	terms, err := aggregate.Parse(q.GroupBy, q.Aggregate)
	if err != nil {
		return nil, nil, err
	}
	a := &aggregation{request: q}
	if a.Plan, err = terms.Bind(table, s); err != nil {
		return nil, nil, err
	}
	if err := a.InZone(q.TimeZone); err != nil {
		return nil, nil, err
	}
	if a.request.Now == 0 {
		a.request.Now = time.Now().UnixMicro()
	}
	input := query.Request{Columns: schema.Names(a.Inputs), Count: len(a.Inputs) == 0, Where: q.Where, Now: a.request.Now, Exact: q.Exact}
	plan, err := query.Bind(table, s, input)
	return plan, a, err
}

// borrow returns how a tablet may pass its rows to the aggregation. Plan.Filter needs plain values.
func (a *aggregation) borrow(plan *query.Plan) *rowset.Borrow {
	if plan.Rest != nil || len(plan.Derived()) > 0 {
		return &rowset.Borrow{}
	}
	return &rowset.Borrow{Coded: a.Coded()}
}

// aggregate reads all tablets, and returns their groups in order.
//
// The tablets are decoded and filtered in parallel, which is most of the work. They share one state,
// because a state for each would multiply the memory.
func (r *Reader) aggregate(ctx context.Context, tablets []catalog.TabletID, scan tabletScan) (query.Stream, error) {
	state := &sharedGroups{groups: scan.aggregation.NewGroups(scan.memory)}
	var out *aggregate.Output
	err := eachTablet(ctx, tablets, scan.parallel, func(ctx context.Context, id catalog.TabletID) error {
		return r.aggregateTablet(ctx, id, scan, state)
	})
	if err == nil {
		out, err = state.groups.Result()
	}
	switch {
	case err == nil:
		return out, nil
	case errors.Is(err, aggregate.ErrTooManyGroups):
		return nil, web.Errorf(http.StatusBadRequest, "too_many_groups", "%v", err)
	case errors.Is(err, aggregate.ErrOverflow):
		return nil, web.Errorf(http.StatusBadRequest, "overflow", "%v", err)
	}
	return nil, err
}

// aggregateTablet adds one tablet to the state. Another node sends partial groups, unless it has
// another aggregate.Version: it then sends rows, which are handled like those of a local replica.
func (r *Reader) aggregateTablet(ctx context.Context, id catalog.TabletID, scan tabletScan, state *sharedGroups) error {
	scan.keys = scan.keysOf[id]
	in, err := r.openTablet(ctx, id, scan)
	if err != nil {
		return err
	}
	rows, add := in, state.groups.Merge
	if _, partial := in.(remoteGroups); !partial {
		add = state.groups.Adder()
		rows, err = r.aggregationInput(in, scan)
	}
	if err == nil {
		err = Each(rows, func(b *batch.Batch) error { return state.update(add, b) })
	}
	return errors.Join(err, in.Close())
}

// aggregationInput turns the rows of a tablet into those that groups accumulate.
func (r *Reader) aggregationInput(in query.Stream, scan tabletScan) (query.Stream, error) {
	rows, err := scan.plan.Filter(&counted{in, r.Scanned}, scan.plan.Columns)
	return scan.aggregation.Expand(rows), err
}

// sharedGroups is a state that several tablets update.
type sharedGroups struct {
	sync.Mutex
	groups *aggregate.Groups
}

// update calls an Adder or Merge.
func (s *sharedGroups) update(add func(*batch.Batch) error, b *batch.Batch) error {
	s.Lock()
	defer s.Unlock()
	if err := add(b); err != nil {
		return err
	}
	return s.groups.Check()
}

// groupsBytes returns the memory of an aggregation's state. It leaves half of the lane to other scans.
func (r *Reader) groupsBytes(a *aggregation) int64 { return min(a.Bytes(), r.admission.scans.bytes/2) }
