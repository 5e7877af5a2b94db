package nyala

// Gets, scans and puts.

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Table reads and writes rows of type R: a struct with json tags, or a map[string]any.
type Table[R any] struct {
	client *Client
	path   string
}

// NewTable returns a handle for a table. It sends no request.
func NewTable[R any](c *Client, name string) *Table[R] {
	return &Table[R]{c, "/api/v1/tables/" + url.PathEscape(name)}
}

// Key has a value for each column of the primary key.
type Key map[string]any

// Timestamp is an instant of the cluster, in microseconds since 1970. In a read, 0 means now.
type Timestamp int64

// GetOptions selects the columns and the instant of a get.
type GetOptions struct {
	Columns []string // names or paths; nil means all
	At      Timestamp
}

// Get returns the current row with a key, or nil if there is none.
func (t *Table[R]) Get(ctx context.Context, key Key, columns ...string) (*R, error) {
	rows, err := t.GetMany(ctx, []Key{key}, GetOptions{Columns: columns})
	if err != nil {
		return nil, err
	}
	return rows[0], nil
}

// GetMany returns the rows of up to 10,000 keys in their order, with nil for an absent key.
func (t *Table[R]) GetMany(ctx context.Context, keys []Key, o GetOptions) ([]*R, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	body, err := encode(nil, map[string]any{"keys": keys, "columns": append([]string{}, o.Columns...)})
	if err != nil {
		return nil, fmt.Errorf("nyala: keys: %w", err)
	}
	var out struct{ Rows []*R }
	err = t.client.do(ctx, request{method: "POST", path: t.path + "/get", query: parameters("at", o.At), body: body, read: into(&out)})
	if err == nil && len(out.Rows) != len(keys) {
		err = fmt.Errorf("nyala: got %d rows for %d keys", len(out.Rows), len(keys))
	}
	return out.Rows, err
}

// parameters returns a query of the pairs of names and values, without the zero values.
func parameters(pairs ...any) url.Values {
	query := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if value := pairs[i+1]; value != "" && value != 0 && value != Timestamp(0) {
			query.Set(pairs[i].(string), fmt.Sprint(value))
		}
	}
	return query
}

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
	Timeout time.Duration // replaces the client's, for a scan that may find no row for longer
}

// Scan streams the rows of a query. An error is the last element. If the node fails after the first
// row, that is an error too, because another node would repeat rows.
func (t *Table[R]) Scan(ctx context.Context, q Query) iter.Seq2[R, error] {
	return func(yield func(R, error) bool) {
		err := t.scan(ctx, q, "", func(_ http.Header, body io.Reader) error {
			began := false
			err := eachRow(body, func(row R) bool { began = true; return yield(row, nil) })
			if _, is := err.(final); err != nil && began && !is {
				return final{err}
			}
			return err
		})
		if err != nil {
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
	err = t.scan(ctx, q, cmp.Or(cursor, "start"), func(h http.Header, body io.Reader) error {
		at, err := strconv.ParseInt(h.Get("Nyala-Timestamp"), 10, 64)
		page = Page[R]{Next: h.Get("Nyala-Cursor"), At: Timestamp(at)}
		return cmp.Or(eachRow(body, func(row R) bool { page.Rows = append(page.Rows, row); return true }), err)
	})
	if err != nil {
		return Page[R]{}, err
	}
	return page, nil
}

func (t *Table[R]) scan(ctx context.Context, q Query, cursor string, read func(http.Header, io.Reader) error) error {
	if q.Where.err != nil {
		return q.Where.err
	}
	for _, name := range q.Columns {
		if name == "" || strings.Contains(name, ",") {
			return fmt.Errorf("nyala: %q is not the name of one column", name)
		}
	}
	query := parameters("columns", strings.Join(q.Columns, ","), "where", q.Where.text, "order", string(q.Order), "limit", q.Limit,
		"at", q.At, "cursor", cursor)
	return t.client.do(ctx, request{method: "GET", path: t.path + "/rows", query: query, timeout: q.Timeout, read: read})
}

func eachRow[R any](body io.Reader, yield func(R) bool) error {
	for lines := bufio.NewReader(body); ; {
		var row R
		line, err := lines.ReadBytes('\n')
		if err == io.EOF && len(line) == 0 {
			return nil
		} else if err == io.EOF {
			return fmt.Errorf("nyala: the response ends within a row: %w", io.ErrUnexpectedEOF)
		} else if err != nil {
			return err
		}
		if err := decode(line, &row); err != nil || !yield(row) {
			return err
		}
	}
}

// Op is what a write does with each row. The default is Upsert.
type Op string

// The operations. Update and Merge change only the columns that a row has.
const (
	Upsert Op = "upsert" // replaces or inserts
	Insert Op = "insert" // does nothing if the key exists
	Update Op = "update" // does nothing if the key does not exist
	Merge  Op = "merge"  // updates or inserts
	Delete Op = "delete" // needs only the key
)

// WriteOptions says what a write does, and whether it may be retried.
type WriteOptions struct {
	Op       Op
	Source   string // with Sequence, an idempotency key: the rows take effect once, however often they are sent
	Sequence int64
	// Resend retries a write without a Source whose outcome is unknown. It may then take effect twice,
	// and the second time after a later write of its key.
	Resend bool
}

// Written is the result of a write.
type Written struct {
	Sequence  int64
	Rows      int64
	Ignored   int64     // rows that changed nothing
	Timestamp Timestamp // all rows are visible from then on
}

// Put upserts rows, as Write does by default.
func (t *Table[R]) Put(ctx context.Context, rows ...R) (Written, error) {
	return t.Write(ctx, WriteOptions{}, rows...)
}

// Write sends rows in one request. Unless its error wraps ErrUnknownOutcome, a failed call has
// written nothing.
func (t *Table[R]) Write(ctx context.Context, o WriteOptions, rows ...R) (_ Written, err error) {
	var body []byte
	for i, row := range rows {
		if body, err = encode(body, row); err != nil {
			return Written{}, fmt.Errorf("nyala: row %d: %w", i+1, err)
		}
	}
	return t.write(ctx, o, body)
}

func (t *Table[R]) write(ctx context.Context, o WriteOptions, body []byte) (out Written, err error) {
	query := parameters("op", string(o.Op), "source", o.Source)
	if o.Source != "" || o.Sequence != 0 {
		query.Set("sequence", fmt.Sprint(o.Sequence))
	}
	err = t.client.do(ctx, request{method: "POST", path: t.path + "/rows", query: query, body: body, read: into(&out),
		writes: true, once: o.Source == "" && !o.Resend})
	return out, err
}

// DeleteSource makes the table forget a source, whose next Writer starts at position 0. No request
// of the source may be under way, because it would be applied again.
func (t *Table[R]) DeleteSource(ctx context.Context, source string) error {
	return t.client.do(ctx, request{method: "DELETE", path: t.sourcePath(source), read: func(http.Header, io.Reader) error { return nil }})
}

func (t *Table[R]) sourcePath(source string) string {
	return t.path + "/sources/" + url.PathEscape(source)
}
