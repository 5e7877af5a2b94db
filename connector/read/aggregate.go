package read

// Reads with group_by or aggregate, on the node that receives the request.

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/aggregate"
	"nyala/connector/internal/groupcache"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/offsets/assert"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

const (
	// aggregateTabletsMin is how many tablets an aggregation reads at a time without idle cores. Other
	// nodes may do the work.
	aggregateTabletsMin = 4
	// aggregateWorkersMax bounds the workers for which it reserves memory in case cores become idle.
	aggregateWorkersMax = 4
)

// aggregation is the part of a tabletScan that groups its rows.
type aggregation struct {
	*aggregate.Plan
	request  query.Request // with a fixed Now, so that other nodes bind the same conditions
	relative relativity
	sort     []aggregate.Order // of the result; nil means by its keys
	extremes store.Extremes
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
	if err != nil {
		return nil, nil, err
	}
	a.relative = a.relativityOf(table, input, plan)
	a.extremes = extremesOf(terms, plan)
	return plan, a, nil
}

// borrow returns how a tablet may pass its rows to the aggregation. Plan.Filter needs plain values.
func (a *aggregation) borrow(plan *query.Plan) *rowset.Borrow {
	if plan.Rest != nil || len(plan.Derived()) > 0 {
		return &rowset.Borrow{}
	}
	return &rowset.Borrow{Coded: a.Coded()}
}

// hasPieces reports whether an aggregation may read enough rows to gain from the cache and from workers.
// A plain count does not, because the manifests have most of it.
func (scan *tabletScan) hasPieces() bool {
	isPlainCount := len(scan.plan.Fetch) == 0 && len(scan.plan.Where) == 0
	return !isPlainCount && scan.plan.Keys == nil && (scan.plan.KeysAtMost() > smallLimit || assert.Invariants)
}

// aggregateRead is what the tablets and workers of one aggregation share on one node.
type aggregateRead struct {
	plan     *aggregation
	sink     *groupSink    // has the root state
	slots    chan struct{} // has an element for each worker that may use a core
	memory   stateMemory
	question question
	cache    *groupcache.Access // nil if the read does not use the cache
	mergeKey groupcache.Key     // of the merge of the entries that it finds

	rootBytes, groupsBytes int64 // the limits of the root state, and of each other one

	// send, if not nil, passes partial groups to the node that has received the request.
	send func(*batch.Batch) error
}

// beginAggregation prepares to aggregate some tablets of a table. The caller calls end.
func (r *Reader) beginAggregation(table catalog.TableID, tablets []catalog.TabletID, scan tabletScan) *aggregateRead {
	a := &aggregateRead{plan: scan.aggregation, rootBytes: scan.memory, groupsBytes: r.groupsBytes(scan.aggregation)}
	a.memory.admission = r.admission
	a.memory.mu.free = workerBytes(&scan) * int64(max(1, scan.parallel))

	// Workers on cold files mostly wait, so there may be more of them than cores.
	workers := max(1, scan.parallel)
	if !slices.ContainsFunc(tablets, r.mayBeCold) {
		workers = min(workers, coresMax())
	}
	a.slots = make(chan struct{}, workers)

	isRepeatable := scan.since == 0 && a.plan.relative != relativeTerms
	if r.Groups != nil && isRepeatable && scan.hasPieces() && len(tablets) > 0 {
		a.cache = r.Groups.Begin()
		a.question = a.plan.question(table, scan.plan)
		a.mergeKey = groupcache.Key{Question: a.question.terms, Tablet: uint64(tablets[0]), Tablets: len(tablets)}
	}

	root := &groupState{read: a}
	root.mu.groups = a.plan.NewGroups(a.rootBytes)
	a.sink = newSink(root, true)
	return a
}

// end returns the groups of the root state. err is the read's first error so far, or nil.
func (a *aggregateRead) end(err error) (*aggregate.Groups, error) {
	defer a.memory.release()
	if err == nil {
		err = a.sink.finish()
	}
	return a.sink.state.end(), err
}

// aggregate reads all tablets, and returns their groups in order.
func (r *Reader) aggregate(ctx context.Context, table *catalog.Table, tablets []catalog.TabletID, scan tabletScan) (query.Stream, error) {
	read := r.beginAggregation(table.ID, tablets, scan)
	scan.sink = read.sink
	var err error
	if scan.wantsEndsOfRanges() {
		err = r.aggregateEnds(ctx, byRange(table, tablets), scan)
	} else {
		err = r.aggregateTablets(ctx, tablets, scan)
	}

	groups, err := read.end(err)
	var out *aggregate.Output
	if err == nil {
		out, err = scan.aggregation.result(groups)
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

// aggregateTablets adds tablets to the scan's sink.
func (r *Reader) aggregateTablets(ctx context.Context, tablets []catalog.TabletID, scan tabletScan) error {
	// Sleeping tablets are looked up first, because a goroutine for each would cost more than its entry.
	var missed []catalog.TabletID
	keepAs := map[catalog.TabletID]*cachePlace{}
	for _, id := range tablets {
		t, _ := scan.view.Tablet(id)
		if isFound, place := scan.sink.lookUpSleeping(t, &scan); !isFound {
			missed = append(missed, id)
			keepAs[id] = place
		}
	}

	return eachTablet(ctx, missed, scan.parallel, func(ctx context.Context, id catalog.TabletID) error {
		return scan.sink.collect(keepAs[id], func(sink *groupSink) error {
			scan := scan
			scan.keys, scan.sink = scan.keysOf[id], sink
			in, err := r.openTablet(ctx, id, scan)
			if err != nil {
				return err
			}
			return errors.Join(r.drain(in, scan), in.Close())
		})
	})
}

// drain adds an open tablet to the scan's sink. Another node sends partial groups, unless it has another
// aggregate.Version: it then sends rows, like a local replica that is not read in pieces.
func (r *Reader) drain(in query.Stream, scan tabletScan) error {
	switch in.(type) {
	case remoteGroups, *tabletGroups:
		return Each(in, scan.sink.state.merge)
	}
	rows, err := r.aggregationInput(in, scan)
	if err != nil {
		return err
	}
	state := scan.sink.takeState()
	defer scan.sink.returnState(state)
	return Each(rows, state.adder())
}

// aggregationInput turns the rows of a tablet into those that groups accumulate.
func (r *Reader) aggregationInput(in query.Stream, scan tabletScan) (query.Stream, error) {
	rows, err := scan.plan.Filter(&counted{in, r.Scanned}, scan.plan.Columns)
	return scan.aggregation.Expand(rows), err
}

// groupsBytes returns the memory of an aggregation's state. It leaves half of the lane to other scans.
func (r *Reader) groupsBytes(a *aggregation) int64 { return min(a.Bytes(), r.admission.scans.bytes/2) }

// workerBytes returns the memory that an aggregation reserves for the states of each worker.
func workerBytes(scan *tabletScan) int64 {
	switch {
	case scan.aggregation == nil || !scan.hasPieces():
		return 0
	case scan.aggregation.Grouped():
		return mib
	}
	return 16 * kib
}
