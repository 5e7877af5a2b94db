package command

// The --newest flag of nyala scan, which finds the latest rows without a full scan.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/where"
)

// newestSlack is the number of extra rows that may be read to find the newest ones. A smaller value
// would need more requests.
const newestSlack = 4096

// newestRead finds the rows with the latest values of the range column.
type newestRead struct {
	table *remoteTable
	r     query.Request // the user's request; At is the timestamp of the first response
	by    schema.Column
	n     int64
}

// openNewest reads the newest n rows.
func openNewest(ctx context.Context, table *remoteTable, r query.Request, n int64) (*rowList, error) {
	i := table.schema.Position(table.detail.RangeColumn)
	if i < 0 {
		return nil, usageError("--newest needs a range column, and table %s has none: use --follow to see rows as they are written",
			table.name)
	}
	s := &newestRead{table: table, r: r, by: table.schema.Columns[i], n: n}
	plan, err := table.bind(r)
	if err != nil {
		return nil, err
	}
	if _, s.r.At, err = table.count(ctx, r); err != nil {
		return nil, err
	}
	from, err := s.from(ctx)
	if err != nil {
		return nil, err
	}
	return s.read(ctx, plan.Columns, from)
}

// from finds a lower bound on the range column that selects at least n rows, and if possible not
// many more. It searches backward from the end in growing steps, and then bisects the last step.
// Each request reads only the pages at or above its bound.
func (s *newestRead) from(ctx context.Context) (int64, error) {
	partitions := s.table.detail.Partitions
	if len(partitions) == 0 {
		return 0, nil
	}
	low, high, step := partitions[0].Low, partitions[len(partitions)-1].High, int64(1)
	if s.by.Type.Kind == schema.Timestamp {
		high, step = min(high, time.UnixMicro(s.r.At).Add(time.Second).UnixMicro()), time.Second.Microseconds()
	}
	found := high
	for {
		found = max(low, found-min(step, found-low))
		rows, err := s.count(ctx, found)
		if err != nil || found == low && rows < s.n {
			return found, err
		}
		if rows < s.n {
			high, step = found, step*8
			continue
		}
		for rows > s.n+newestSlack && high-found > 1 {
			middle := found + (high-found)/2
			between, err := s.count(ctx, middle)
			if err != nil {
				return 0, err
			}
			if between >= s.n {
				found, rows = middle, between
			} else {
				high = middle
			}
		}
		return found, nil
	}
}

// since returns the request for the rows whose range column is at least from.
func (s *newestRead) since(from int64) query.Request {
	r := s.r
	value := schema.Value{Int: from}
	r.Where = append(slices.Clone(r.Where), `"`+s.by.Name+`" >= `+where.Quote(string(schema.AppendText(nil, s.by.Type, value))))
	return r
}

func (s *newestRead) count(ctx context.Context, from int64) (int64, error) {
	rows, _, err := s.table.count(ctx, s.since(from))
	return rows, err
}

// read returns the newest n of the rows whose range column is at least from.
func (s *newestRead) read(ctx context.Context, columns []schema.Column, from int64) (*rowList, error) {
	r := s.since(from)
	r.Columns = append(namesOf(columns), s.by.Name)
	in, err := s.table.read(ctx, r)
	if err != nil {
		return nil, err
	}
	all := batch.NewBuilder(in.columns, 0)
	_, err = copyBatches(in, func(b *batch.Batch) error {
		for i := range b.Columns {
			for row := range b.Rows {
				all.Columns[i].AppendValue(b.Columns[i].Value(row))
			}
		}
		if int64(all.Rows()) > 2*s.n+2*newestSlack {
			all = s.last(all, in.columns)
		}
		return nil
	})
	if err := errors.Join(err, in.Close()); err != nil {
		return nil, fmt.Errorf("table %s: %w", s.table.name, err)
	}
	view := s.last(all, in.columns).View()
	view.Columns = view.Columns[:len(columns)]
	return &rowList{&view, in.columns[:len(columns)], in.timestamp}, nil
}

// last returns the newest n rows of all, in ascending order.
func (s *newestRead) last(all *batch.Builder, columns []schema.Column) *batch.Builder {
	view := all.View()
	by := &view.Columns[len(columns)-1]
	order := make([]int, view.Rows)
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(by.Int(a), by.Int(b)) })
	order = order[max(0, len(order)-int(s.n)):]
	out := batch.NewBuilder(columns, len(order))
	for i := range columns {
		for _, row := range order {
			out.Columns[i].AppendValue(view.Columns[i].Value(row))
		}
	}
	return out
}

// rowList is a stream of in-memory rows.
type rowList struct {
	rows      *batch.Batch
	columns   []schema.Column
	timestamp int64
}

// Next implements query.Stream.
func (l *rowList) Next() (*batch.Batch, error) {
	b := l.rows
	l.rows = nil
	if b == nil || b.Rows == 0 {
		return nil, io.EOF
	}
	return b, nil
}

// Close implements query.Stream.
func (l *rowList) Close() error { return nil }
