package read

// The route whose response proves that it is complete, which the clients use for all reads but gets.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"nyala/connector/api"
	"nyala/connector/arrowio"
	"nyala/connector/internal/http/params"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// scanAdmitTimeout is below the clients' timeout, so that they learn why a scan does not start.
const scanAdmitTimeout = 10 * time.Second

// ServeScan serves an api.ScanRequest.
func (r *Reader) ServeScan(w http.ResponseWriter, req *http.Request) error {
	return r.withBody(req, api.ScanBytesMax, parsedQueryFactor, func(body []byte) error {
		in, q, err := parseScan(body)
		if err != nil {
			return web.BadRequest("%v", err)
		}
		ctx, table := req.Context(), req.PathValue("table")
		if err := r.awaitRecord(ctx, table, params.Of(url.Values{"after": {in.After}, "timeout": {in.Timeout}})); err != nil {
			return err
		}
		contentType := contentTypes["ndjson"]
		if in.Format == "arrow" {
			contentType = "application/octet-stream"
		}
		out := newMessages(w, contentType)
		defer out.stop()
		end, failure := r.scan(ctx, table, in, q, out)
		if err := out.finish(end, failure); err != nil {
			return err
		}
		if failure != nil && ctx.Err() == nil {
			r.Logger.Warn("stream of rows ended with an error", "table", table, "error", failure)
		}
		return nil
	})
}

// parseScan returns a request with its Format set, and the read that it describes.
func parseScan(body []byte) (in api.ScanRequest, q query.Request, err error) {
	if err := checkScanBody(body); err != nil {
		return in, q, err
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	if err := d.Decode(&in); err != nil {
		return in, q, fmt.Errorf("%.200s: %s", strings.TrimPrefix(err.Error(), "json: "), wantScan)
	}
	in.Format = cmp.Or(in.Format, formatJSON)
	q = query.Request{
		Columns: query.SplitColumns(in.Columns), Where: in.Where, At: int64(in.At), Limit: int64(in.Limit), Order: in.Order,
		Count: in.Count, GroupBy: in.GroupBy, Aggregate: in.Aggregate, TimeZone: in.TimeZone, Cursor: in.Cursor,
	}
	switch {
	case in.Format != formatJSON && in.Format != "arrow":
		err = fmt.Errorf("format %.80q: want json or arrow", in.Format)
	case q.Order != "" && q.Order != query.OrderKey && q.Order != query.OrderKeyDesc:
		err = fmt.Errorf("order %.80q: want %s or %s", q.Order, query.OrderKey, query.OrderKeyDesc)
	case q.At < 0 || q.Limit < 0:
		err = errors.New("at and limit must be below 2^63")
	case slices.ContainsFunc(q.Where, func(text string) bool { return strings.TrimSpace(text) == "" }):
		err = errors.New("where has an empty condition")
	case q.Count && q.Limit > 0:
		err = errors.New("count cannot be combined with limit")
	case in.Resume != "" && (q.Cursor != "" || q.Count || q.Aggregates() || in.Format != formatJSON):
		err = errors.New("resume cannot be combined with cursor, count, group_by, aggregate or the format arrow")
	}
	return in, q, cmp.Or(err, checkAfter(in.After))
}

const wantScan = `want a body such as {"columns": ["name"], "where": ["id > 7"], "limit": 10}`

// checkScanBody rejects what encoding/json would silently change or ignore.
func checkScanBody(body []byte) error {
	if !json.Valid(body) || !utf8.Valid(body) || body[0] != '{' {
		return errors.New("the body is not one JSON object in UTF-8: " + wantScan)
	}
	seen := map[string]bool{}
	for m := decode.MembersOf(body); m.Next(); {
		name := strings.ToLower(string(m.Name))
		if seen[name] {
			return fmt.Errorf("the body has the field %.100s twice", name)
		}
		seen[name] = true
		if (name == `"cursor"` || name == `"resume"`) && (m.Value[0] == 'n' || len(m.Value) == 2) { // the first rows would repeat
			return fmt.Errorf("the body's field %s is empty: want start, or the previous response's", name)
		}
	}
	return nil
}

// scan sends all messages but the last.
func (r *Reader) scan(ctx context.Context, table string, in api.ScanRequest, q query.Request, out *messages) (end api.ScanEnd, err error) {
	to := response{format: in.Format, admitted: out.startHeartbeats, admitTimeout: scanAdmitTimeout}
	var rows *Rows
	switch {
	case in.Resume != "":
		to.position = &position{announce: func(token string) error { return out.add(lineOf(api.ScanMessage{Resume: token})) }}
		rows, err = r.resume(ctx, table, q, in.Resume, to)
	case q.Cursor != "":
		rows, end.Cursor, err = r.page(ctx, table, q, to)
	default:
		rows, err = r.rows(ctx, table, q, to)
	}
	if err != nil {
		return end, err
	}
	defer rows.Stream.Close()
	if q.Count {
		if err := rows.replaceByCount(); err != nil {
			return end, err
		}
	}
	head := api.ScanMessage{Head: &api.ScanHead{Timestamp: rows.Timestamp, Columns: api.ExportColumns(rows.Columns)}}
	head.Head.Warning = rows.warning()
	if to.position != nil {
		head.Resume = to.position.token()
	}
	if err := out.add(lineOf(head)); err != nil {
		return end, err
	}
	var w query.RowWriter = &rowMessages{to: out, objects: query.NewObjects(rows.Columns), position: to.position}
	if in.Format == "arrow" {
		w = arrowio.NewWriter(rows.Columns, out)
	}
	if err := Each(&counted{rows.Stream, func(n int) { end.Rows += int64(n) }}, w.Write); err != nil {
		return end, err
	}
	return end, w.Close()
}

// replaceByCount consumes the rows, and leaves one row with their number.
func (r *Rows) replaceByCount() error {
	total, err := countRows(r.Stream)
	r.Columns = []schema.Column{{ID: 1, Name: "count", Type: schema.Type{Kind: schema.Int64}}}
	row := batch.NewBuilder(r.Columns, 1)
	row.Columns[0].AppendInt(total)
	r.Stream = &collected{r.Stream, new(row.View())}
	return err
}
