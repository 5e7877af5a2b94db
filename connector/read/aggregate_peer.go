package read

// Aggregates a tablet on another node.
//
// The request is that for the tablet's rows, with further parameters. A node with another
// aggregate.Version ignores them, and returns the rows. Only partial groups have aggregatedHeader.

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"nyala/connector/catalog"
	"nyala/connector/internal/aggregate"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

const aggregatedHeader = "Nyala-Aggregated"

// partialBytes bounds the groups that a node holds for another node's read of one tablet.
const partialBytes = 16 * mib

// remoteGroups is a tablet's partial groups from another node.
type remoteGroups struct{ *remoteStream }

// addParameters requests partial groups. The rows must then pass all conditions on the other node,
// including those that where= leaves out.
func (a *aggregation) addParameters(values url.Values, plan *query.Plan) {
	values.Set("partial", a.VersionWith(plan.Rest))
	if a.request.TimeZone != "" {
		values.Set("time_zone", a.request.TimeZone)
	}
	values["group_by"], values["aggregate"] = a.request.GroupBy, a.request.Aggregate
	if a.relative != 0 {
		values.Set("relative", strconv.FormatInt(int64(a.relative), 10)) // where= has the times that it stands for
	}
	if plan.Rest != nil {
		values["condition"] = a.request.Where
		values.Set("now", strconv.FormatInt(a.request.Now, 10))
	}
}

// bindPartial reads what addParameters wrote. q has the other parameters.
func bindPartial(table string, s *schema.Schema, q query.Request, values url.Values) (_ *query.Plan, _ *aggregation, err error) {
	if values.Has("condition") {
		q.Where, q.Exact = values["condition"], false
		if q.Now, err = strconv.ParseInt(values.Get("now"), 10, 64); err != nil {
			return nil, nil, fmt.Errorf("now %q: want a number", values.Get("now"))
		}
	}
	plan, groups, err := bindAggregation(table, s, q)
	if err != nil || !values.Has("relative") {
		return plan, groups, err
	}
	relative, err := strconv.ParseInt(values.Get("relative"), 10, 64)
	if err != nil {
		return nil, nil, fmt.Errorf("relative %q: want a number", values.Get("relative"))
	}
	groups.relative = relativity(relative)
	return plan, groups, nil
}

// servePartial responds with the partial groups of a tablet. format is as for reserve.
func (r *Reader) servePartial(w http.ResponseWriter, req *http.Request, table catalog.TableID, q query.Request, scan tabletScan,
	format string) error {
	id, closed, err := requestedTablet(req)
	if err != nil {
		return err
	}
	ctx, tablets, to := req.Context(), []catalog.TabletID{id}, response{format: format}
	scan.parallel = r.parallelism(q, scan, tablets, to)
	release, err := r.reserve(ctx, q, scan, tablets, to)
	if err != nil {
		return err
	}
	defer release()

	// The response starts with its first groups. Until then, an error sets the status, so that the other
	// node tries another replica.
	var out *query.StreamWriter
	start := func() {
		if out == nil {
			repeatSince(w, q)
			scan.cold.report(w)
			w.Header().Set(aggregatedHeader, aggregate.Version)
			w.Header().Set("Content-Type", batchesContentType)
			out = query.NewStreamWriter(w)
		}
	}
	read := r.beginAggregation(table, tablets, scan)
	read.send = func(b *batch.Batch) error {
		start()
		return out.Write(b)
	}

	// This node's catalog may be of another sleep than the one that the other node has seen.
	t, ok := r.Node.Catalog().Tablet(id)
	if !ok || t.Asleep == nil || t.Asleep.Closed != closed {
		t = nil
	}
	if isFound, keepAs := read.sink.lookUpSleeping(t, &scan); !isFound {
		err = read.sink.collect(keepAs, func(sink *groupSink) error {
			scan := scan
			scan.sink = sink
			return r.aggregateRequested(req, scan)
		})
	}
	groups, err := read.end(err)
	if err == nil {
		err = Each(groups.Partial(), read.send)
	}

	switch {
	case err == nil:
		start()
		out.End()
	case out == nil:
		return err
	default:
		r.failBatches(w, out, err)
	}
	return nil
}

// aggregateRequested adds the replica that another node requests to the scan's sink.
func (r *Reader) aggregateRequested(req *http.Request, scan tabletScan) error {
	local, err := r.servingReplica(req, scan.at)
	if err != nil {
		return err
	}
	in, err := r.openRequested(req, local, scan)
	if err != nil {
		return err
	}
	return errors.Join(r.drain(in, scan), in.Close())
}
