package read

// Aggregates a tablet on another node.
//
// The request is that for the tablet's rows, with further parameters. A node with another
// aggregate.Version ignores them, and returns the rows. Only partial groups have aggregatedHeader.

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"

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
	return bindAggregation(table, s, q)
}

// writePartial responds with the partial groups of a tablet's rows.
func (r *Reader) writePartial(w http.ResponseWriter, in query.Stream, scan tabletScan) error {
	rows, err := r.aggregationInput(in, scan)
	if err != nil {
		return err
	}
	w.Header().Set(aggregatedHeader, aggregate.Version)
	return r.writeBatches(w, &partialGroups{Stream: rows, scan: scan})
}

// partialGroups turns rows into partial groups. When its state is full, it returns the state and
// starts a new one, so only the node that has all groups rejects a read for their number.
type partialGroups struct {
	query.Stream
	scan  tabletScan
	out   *aggregate.Output // nil if the next state must be filled
	ended bool              // all rows have been read
}

// Next implements query.Stream.
func (p *partialGroups) Next() (*batch.Batch, error) {
	for {
		if p.out != nil {
			if b, err := p.out.Next(); err != io.EOF || p.ended {
				return b, err
			}
		}
		p.out = nil
		groups := p.scan.aggregation.NewGroups(p.scan.memory)
		add := groups.Adder()
		for full := false; !full && !p.ended; full = groups.Check() != nil {
			b, err := p.Stream.Next()
			if err == nil {
				err = add(b)
			}
			p.ended = err == io.EOF
			if err != nil && !p.ended {
				return nil, err
			}
		}
		p.out = groups.Partial()
	}
}
