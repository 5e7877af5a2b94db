package nyala

// Puts.

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
)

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

// Write validates all rows, and then sends them in order: in one request with a Source, and otherwise
// in as many as they need. Unless its error wraps ErrUnknownOutcome, a failed call has written nothing.
// If it does, the first Written.Rows rows are stored, and later ones may be.
func (t *Table[R]) Write(ctx context.Context, o WriteOptions, rows ...R) (Written, error) {
	p := put{endpoint: t.endpoint, options: o, partRows: rowsMax}
	err := t.withSchema(ctx, func(s *schema) error {
		var rest lines
		for i := p.stored; i < len(rows); i++ {
			if err := rest.addRow(rows[i], i+1, s); err != nil {
				return err
			}
		}
		return p.send(ctx, s, rest)
	})
	if err != nil && p.stored > 0 {
		err = fmt.Errorf("%w; after the first %d rows of %d, which are stored", err, p.stored, len(rows))
	}
	return p.total, unknownIf(p.uncertain || p.stored > 0, err)
}

// put is the state of a call of Write, which outlasts a schema change.
type put struct {
	endpoint
	options   WriteOptions
	partRows  int
	stored    int
	total     Written
	uncertain bool // a failed attempt may have been applied
}

func (p *put) send(ctx context.Context, s *schema, rest lines) error {
	for {
		n := rest.fitting(p.partRows, bytesMax)
		if p.options.Source != "" && n < rest.count() {
			return tooLarge("got %d rows in %d bytes, want at most %d in %d: a write with a source cannot be split",
				rest.count(), len(rest.text), rowsMax, bytesMax)
		}
		var out Written
		r := p.writeRequest(p.options, s, rest.first(n), &out)
		err := p.client.do(ctx, r)
		p.uncertain = p.uncertain || r.uncertain
		if isTooLarge(err) && n > 1 && p.options.Source == "" {
			p.partRows = n / 2
			continue
		} else if err != nil {
			return err
		}
		p.stored += n
		p.total = Written{out.Sequence, p.total.Rows + out.Rows, p.total.Ignored + out.Ignored, max(p.total.Timestamp, out.Timestamp)}
		rest.drop(n)
		if rest.count() == 0 {
			return nil
		}
	}
}

func (t endpoint) writeRequest(o WriteOptions, s *schema, body []byte, out *Written) *request {
	query := parameters("op", string(o.Op), "source", o.Source, "schema", s.tag, "keep_nulls", true)
	if o.Source != "" || o.Sequence != 0 {
		query.Set("sequence", fmt.Sprint(o.Sequence))
	}
	return &request{method: "POST", path: t.path + "/rows", query: query, body: body, read: into(out, "rows", "timestamp"),
		writes: true, once: o.Source == "" && !o.Resend}
}

// DeleteSource makes the table forget a source, whose next Writer starts at position 0. No request
// of the source may be under way, because it would be applied again.
func (t *Table[R]) DeleteSource(ctx context.Context, source string) error {
	return t.deleteSource(ctx, source)
}

func (t endpoint) deleteSource(ctx context.Context, source string) error {
	return t.client.do(ctx, &request{method: "DELETE", path: t.sourcePath(source), writes: true,
		read: into(new(json.RawMessage), "writes")})
}

func (t endpoint) sourcePath(source string) string {
	return t.path + "/sources/" + url.PathEscape(source)
}
