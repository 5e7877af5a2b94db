package read

// The route that returns rows by primary key.

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"

	"nyala/connector/api"
	"nyala/connector/internal/http/params"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/ingest/decode"
)

const (
	parsedBodyFactor = 8

	// A get holds its response, because tablets return rows in their own order.
	getResponseBytes = 64 * mib
)

// heldBytes returns what a get or a page first reserves for its rows. If that is too little, it
// starts again with heldGrowth times as much, because a read must not wait while it holds memory.
func heldBytes(rows int, most int64) int64 { return min(int64(64+rows)*kib, most) }

const heldGrowth = 16

var errResponseFull = web.Errorf(http.StatusRequestEntityTooLarge, "too_large",
	"the rows of these keys exceed %d MiB: request fewer keys or columns", getResponseBytes/mib)

// ServeGet serves the rows with the keys of an api.GetRequest.
func (r *Reader) ServeGet(w http.ResponseWriter, req *http.Request) error {
	return r.withBody(req, api.GetBytesMax, parsedBodyFactor, func(body []byte) error { return r.serveGet(w, req, body) })
}

func (r *Reader) serveGet(w http.ResponseWriter, req *http.Request, body []byte) error {
	values := req.URL.Query()
	q, err := parseGet(body)
	if err == nil {
		q.At, err = query.ParseTime(values.Get("at"))
	}
	if err == nil && values.Has("schema") {
		err = checkAfter(values.Get("after"))
	}
	if err != nil {
		return web.BadRequest("%v", err)
	}
	if err := r.awaitRecord(req.Context(), req.PathValue("table"), params.Of(values)); err != nil {
		return err
	}
	for held := heldBytes(bytes.Count(q.Keys, []byte("{")), getResponseBytes); ; held = min(held*heldGrowth, getResponseBytes) {
		to := response{format: formatJSON, held: held, schema: values.Get("schema")}
		if err := r.get(req.Context(), w, req.PathValue("table"), q, to); !errors.Is(err, errResponseFull) || held == getResponseBytes {
			return err
		}
	}
}

// parseGet parses an api.GetRequest. The keys remain text, because their values need the schema.
func parseGet(body []byte) (q query.Request, _ error) {
	const want = `want {"keys": [{"id": 42}], "columns": ["name"]}, in which columns is optional`
	if end, reason := decode.SkipValue(body, 0, 0); reason != "" || end != len(body) || body[0] != '{' {
		return q, errors.New("the body is not one JSON object: " + want)
	}
	for m := decode.MembersOf(body); m.Next(); {
		switch name, _, _ := decode.StringAt(m.Name, 0, new([]byte)); {
		case string(name) == "keys" && q.Keys == nil && m.Value[0] == '[':
			q.Keys = m.Value
		case string(name) == "columns" && q.Columns == nil && json.Unmarshal(m.Value, &q.Columns) == nil:
		default:
			return q, fmt.Errorf("the body's field %.100s is unknown, repeated or of another type: %s", m.Name, want)
		}
	}
	if q.Keys == nil {
		return q, errors.New("the body has no keys: " + want)
	}
	return q, nil
}

var getWriters = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 64*kib) }}

// get responds with the rows of q.Keys, or returns errResponseFull if they need more than to.held.
func (r *Reader) get(ctx context.Context, w http.ResponseWriter, table string, q query.Request, to response) error {
	out, err := r.rows(ctx, table, q, to)
	if err != nil {
		return err
	}
	defer out.Stream.Close()
	keys, objects := out.plan.Keys, query.NewObjects(out.Columns)
	rows := make([][2]int, len(keys)) // where each key's row is in text, in the request's order
	text := append(make([]byte, 0, 256*min(len(keys), 256)), "null"...)
	in := query.NewCursor(out.plan.Schema, out.plan.Merged, out.Stream)
	for err = in.Next(); err == nil; err = in.Next() {
		start := len(text)
		text = slices.Grow(text, int(in.Rows.RowBytes(in.At))+20*len(out.Columns))
		text = objects.Append(text, in.Rows, in.At)
		if int64(len(text)) > to.held {
			return errResponseFull
		}
		i, _ := slices.BinarySearchFunc(keys, in.Key(), func(k query.Key, key []byte) int { return bytes.Compare(k.Encoded, key) })
		for ; i < len(keys) && bytes.Equal(keys[i].Encoded, in.Key()); i++ {
			rows[keys[i].Index] = [2]int{start, len(text)}
		}
	}
	if err != io.EOF {
		return err
	}
	head := `{"rows":[`
	if to.schema != "" && len(q.Columns) > 0 {
		columns, _ := json.Marshal(api.ExportColumns(out.Columns)) // it cannot fail
		head = `{"columns":` + string(columns) + `,"rows":[`
	}
	out.setHeaders(w)
	writeFound(w, head, text, rows)
	return nil
}

// writeFound responds with head and the rows, each of which is a part of text. That starts with null.
func writeFound(w http.ResponseWriter, head string, text []byte, rows [][2]int) {
	const tail = "]}\n"
	size := len(head) + max(len(rows)-1, 0) + len(tail)
	for i := range rows {
		rows[i][1] = max(rows[i][1], len("null"))
		size += rows[i][1] - rows[i][0]
	}
	w.Header().Set("Content-Type", contentTypes[formatJSON])
	w.Header().Set("Content-Length", strconv.Itoa(size))
	to := getWriters.Get().(*bufio.Writer) // it fails only if the client has left
	to.Reset(w)
	to.WriteString(head)
	for i, at := range rows {
		if i > 0 {
			to.WriteByte(',')
		}
		to.Write(text[at[0]:at[1]])
	}
	to.WriteString(tail)
	_ = to.Flush()
	to.Reset(nil)
	getWriters.Put(to)
}
