package nyala

// Scans, pages, counts and aggregates.

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"strings"
	"time"
)

// Order is the order of a scan's rows. The default is none.
type Order string

// The orders by primary key.
const (
	ByKey     Order = "key"
	ByKeyDesc Order = "key_desc"
)

// Query describes a scan. The zero Query reads all current rows.
type Query struct {
	Columns []string // names or paths; nil means all
	Where   Condition
	Order   Order
	Limit   int // 0 means all rows
	At      Timestamp
	Timeout time.Duration // replaces the client's
	After   After
}

// Scan streams the rows of a query. An error is the last element. If its node fails, it continues on
// another one at the same instant, so each row comes once. The loop's body may take any time.
func (t *Table[R]) Scan(ctx context.Context, q Query) iter.Seq2[R, error] {
	return func(yield func(R, error) bool) {
		s := stream[R]{query: q, body: scanBody{Resume: "start"}, yield: yield}
		if err := s.run(ctx, t.endpoint); err != nil && err != errAbandoned {
			yield(*new(R), err)
		}
	}
}

// Page is a part of a scan's rows.
type Page[R any] struct {
	Rows []R
	Next string    // the cursor of the next page; "" after the last
	At   Timestamp // the same for all pages of a scan
}

// Page returns up to q.Limit rows, by default in key order. The cursor of the first page is "".
func (t *Table[R]) Page(ctx context.Context, q Query, cursor string) (page Page[R], err error) {
	q.Order = cmp.Or(q.Order, ByKey)
	return collect[R](ctx, t.endpoint, q, scanBody{Cursor: cmp.Or(cursor, "start")})
}

// Count returns the number of rows that a query selects.
func (t *Table[R]) Count(ctx context.Context, q Query) (int64, error) {
	page, err := collect[struct{ Count *int64 }](ctx, t.endpoint, q, scanBody{Count: true})
	if err != nil {
		return 0, err
	} else if len(page.Rows) != 1 || page.Rows[0].Count == nil {
		return 0, fmt.Errorf("nyala: got no count: %w", errNotNyala)
	}
	return *page.Rows[0].Count, nil
}

// Aggregation describes groups of rows, and what to compute for each.
type Aggregation struct {
	Functions []string // such as count or sum(total)
	GroupBy   []string // such as country or bucket(created_at,1h); nil means one group
	TimeZone  string   // of the buckets, such as Europe/Berlin; "" means UTC
}

// Aggregate returns a row of type G for each group of the rows that a query selects. Its columns are
// named like the terms of a. It is not a method, because a method cannot have a type parameter.
func Aggregate[G, R any](ctx context.Context, t *Table[R], q Query, a Aggregation) ([]G, error) {
	if len(a.Functions) == 0 && len(a.GroupBy) == 0 {
		return nil, fmt.Errorf("nyala: an aggregate needs Functions or GroupBy")
	}
	page, err := collect[G](ctx, t.endpoint, q, scanBody{Aggregate: a.Functions, GroupBy: a.GroupBy, TimeZone: a.TimeZone})
	return page.Rows, err
}

func collect[R any](ctx context.Context, t endpoint, q Query, body scanBody) (Page[R], error) {
	s := stream[R]{query: q, body: body}
	if err := s.run(ctx, t); err != nil {
		return Page[R]{}, err
	}
	return s.page, nil
}

// scanBody is the request of a scan.
type scanBody struct {
	Columns   []string  `json:"columns,omitempty"`
	Where     []string  `json:"where,omitempty"`
	Order     Order     `json:"order,omitempty"`
	Limit     int       `json:"limit,omitempty"`
	At        Timestamp `json:"at,omitempty"`
	After     string    `json:"after,omitempty"`
	Timeout   string    `json:"timeout,omitempty"`
	Count     bool      `json:"count,omitempty"`
	Aggregate []string  `json:"aggregate,omitempty"`
	GroupBy   []string  `json:"group_by,omitempty"`
	TimeZone  string    `json:"time_zone,omitempty"`
	Cursor    string    `json:"cursor,omitempty"`
	Resume    string    `json:"resume,omitempty"`
}

// encode returns the body together with a query.
func (b scanBody) encode(q Query) ([]byte, error) {
	if q.Where.err != nil {
		return nil, q.Where.err
	} else if q.Where.text != "" {
		b.Where = []string{q.Where.text}
	}
	for _, name := range q.Columns {
		if name == "" || strings.Contains(name, ",") {
			return nil, fmt.Errorf("nyala: %q is not the name of one column", name)
		}
	}
	b.Columns, b.Order, b.Limit, b.At, b.After, b.Timeout = q.Columns, q.Order, q.Limit, q.At, q.After.text, q.After.timeout
	text, err := encodeJSON(b)
	if err != nil {
		return nil, invalid("bad_request", "query", err)
	}
	return text, nil
}
