package read

// Pages of a read in key order. A node keeps nothing between them: the cursor has the last key, and
// the next page is a read of the keys after it.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"nyala/connector/api"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/store/batch"
)

// pageBytes ends a page before its limit. A page is collected in memory, because its cursor
// precedes its rows.
const pageBytes = 16 * mib

// cursor is the fixed part of a page's token.
type cursor struct {
	At, Since, Now int64  // of the first page, so that relative times stay fixed
	Read           uint32 // a checksum of the table, the order and the conditions
}

// page reads the page that q.Cursor names. next is "" if no rows follow it.
func (r *Reader) page(ctx context.Context, table string, q query.Request, to response) (out *Rows, next string, err error) {
	requested := q
	t, ok := r.Node.Catalog().Table(table)
	if !ok {
		return nil, "", web.NoTable(table)
	} else if q.Order == "" || q.Count {
		return nil, "", web.BadRequest("cursor needs order=key or order=key_desc, and cannot be combined with count")
	}
	read := crc32.ChecksumIEEE(fmt.Appendf(nil, "%d %s %d %q", t.ID, q.Order, q.Tablet, q.Where))
	c := cursor{At: q.At, Since: q.Since, Now: time.Now().UnixMicro(), Read: read}
	if q.Cursor != api.CursorStart {
		if c, q.After, ok = parseToken[cursor](q.Cursor); !ok || q.After == nil {
			return nil, "", web.BadRequest("the cursor is damaged: want %s, or the header %s of the previous page", api.CursorStart,
				api.CursorHeader)
		} else if c.Read != read {
			return nil, "", web.BadRequest("the cursor belongs to another table, order or where, or the table was rebuilt: start again")
		}
	}
	q.At, q.Since, q.Now = c.At, c.Since, c.Now
	rows := int(min(cmp.Or(q.Limit, pageBytes), pageBytes))
	q.Limit = int64(rows) + 1 // the further row shows that the page is not the last
	for held := heldBytes(rows, pageBytes); ; held = min(held*heldGrowth, pageBytes) {
		to.held = held
		out, err = r.rows(ctx, table, q, to)
		if err != nil {
			return nil, "", explainExpiry(err, q.Cursor)
		}
		if out.table != t.ID { // the cursor is of the table that it replaced
			out.Stream.Close()
			return r.page(ctx, table, requested, to)
		}
		page, more, err := collect(out, rows, held)
		if err == nil && (!more || page.Rows == rows || held == pageBytes) {
			c.At = out.Timestamp
			if more {
				next = encodeToken(c, out.plan.KeyOf(page, page.Rows-1))
			}
			page.Columns = page.Columns[:len(out.Columns)]
			out.Stream = &collected{out.Stream, page}
			return out, next, nil
		}
		if err := errors.Join(err, out.Stream.Close()); err != nil {
			return nil, "", explainExpiry(err, q.Cursor)
		}
	}
}

// explainExpiry blames the cursor for history that is gone. A remote tablet reports that only when
// it is read.
func explainExpiry(err error, token string) error {
	if old, ok := errors.AsType[*web.Error](err); ok && old.Code == "history_too_old" && token != api.CursorStart {
		return web.Errorf(old.Status, old.Code, "the cursor has expired, so start again: %v", old)
	}
	return err
}

// collect copies rows until it has this many rows or bytes, and reports whether more follow.
func collect(in *Rows, rows int, bytes int64) (_ *batch.Batch, more bool, _ error) {
	page := batch.NewBuilder(in.plan.Merged, 0)
	for {
		b, err := in.Stream.Next()
		if err == io.EOF {
			return new(page.View()), false, nil
		} else if err != nil {
			return nil, false, err
		}
		for row := range b.Rows {
			if page.Rows() == rows || bytes <= 0 {
				return new(page.View()), true, nil
			}
			for i := range page.Columns {
				page.Columns[i].AppendCell(&b.Columns[i], row)
			}
			bytes -= b.RowBytes(row)
		}
	}
}

// collected returns the rows that were taken from a stream. Closing it closes that stream.
type collected struct {
	query.Stream
	rows *batch.Batch
}

// Next implements query.Stream.
func (c *collected) Next() (*batch.Batch, error) {
	b := c.rows
	c.rows = nil
	if b == nil || b.Rows == 0 {
		return nil, io.EOF
	}
	return b, nil
}
