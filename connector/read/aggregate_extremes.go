package read

// The least and the greatest value of the range column, from the first ranges that have a row.

import (
	"context"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/internal/aggregate"
	"nyala/connector/read/query"
	"nyala/store"
)

// extremesOf returns which ends of one column the terms need, or none if they need anything else.
func extremesOf(terms aggregate.Terms, plan *query.Plan) (wanted store.Extremes) {
	if len(plan.Columns) == 1 && len(plan.Derived()) == 0 {
		wanted.Least, wanted.Greatest = terms.OnlyExtremes()
	}
	return wanted
}

// wantsOnlyExtremes reports whether an aggregation has only min and max of one column.
func (a *aggregation) wantsOnlyExtremes() bool { return a.extremes != store.Extremes{} }

// wantsEndsOfRanges reports whether that column is the range column.
func (scan *tabletScan) wantsEndsOfRanges() bool {
	s := scan.plan.Schema
	return scan.aggregation.wantsOnlyExtremes() && s.Range != nil && scan.plan.Columns[0].ID == s.Columns[s.Range.Column].ID
}

// aggregateEnds adds ranges to the scan's sink, from each wanted end up to the first that has a row. Those
// in between cannot change the result, and are neither opened nor read.
func (r *Reader) aggregateEnds(ctx context.Context, ranges [][]catalog.TabletID, scan tabletScan) (err error) {
	wanted := scan.aggregation.extremes
	if wanted.Least {
		if ranges, err = r.aggregateUntilFound(ctx, ranges, scan); err != nil {
			return err
		}
	}
	if wanted.Greatest {
		slices.Reverse(ranges)
		_, err = r.aggregateUntilFound(ctx, ranges, scan)
	}
	return err
}

// aggregateUntilFound returns the ranges after the first that has a row.
func (r *Reader) aggregateUntilFound(ctx context.Context, ranges [][]catalog.TabletID, scan tabletScan) ([][]catalog.TabletID, error) {
	all := scan.sink.state
	for isFound := false; !isFound && len(ranges) > 0; ranges = ranges[1:] {
		scan.sink = newSink(all.newChild(), true)
		if err := r.aggregateTablets(ctx, ranges[0], scan); err != nil {
			return nil, err
		}
		if err := scan.sink.finish(); err != nil {
			return nil, err
		}
		isFound = scan.sink.state.satisfies((*aggregate.Groups).HasExtreme)
		if err := scan.sink.state.spill(); err != nil {
			return nil, err
		}
	}
	return ranges, nil
}
