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
	// A body longer than longBodyBytes is admitted before the rest of it is read.
	longBodyBytes    = 16 * kib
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
	values := req.URL.Query()
	body, err := io.ReadAll(io.LimitReader(req.Body, longBodyBytes))
	if err == nil && len(body) == longBodyBytes {
		size := req.ContentLength
		if size < 0 || size > api.GetBytesMax {
			size = api.GetBytesMax
		}
		release, failed := r.Admit(req.Context(), size*parsedBodyFactor)
		if failed != nil {
			return failed
		}
		defer release()
		body, err = io.ReadAll(io.MultiReader(bytes.NewReader(body), io.LimitReader(req.Body, api.GetBytesMax+1-longBodyBytes)))
	}
	if len(body) > api.GetBytesMax {
		return web.Errorf(http.StatusRequestEntityTooLarge, "too_large", "the body exceeds %d MiB: send fewer keys", api.GetBytesMax/mib)
	} else if err != nil {
		return web.BadRequest("the body is incomplete: %v", err)
	}
	q, err := parseGet(body)
	if err == nil {
		q.At, err = query.ParseTime(values.Get("at"))
	}
	if err != nil {
		return web.BadRequest("%v", err)
	}
	if err := r.awaitRecord(req.Context(), params.Of(values)); err != nil {
		return err
	}
	for held := heldBytes(bytes.Count(q.Keys, []byte("{")), getResponseBytes); ; held = min(held*heldGrowth, getResponseBytes) {
		if err := r.get(req.Context(), w, req.PathValue("table"), q, held); !errors.Is(err, errResponseFull) || held == getResponseBytes {
			return err
		}
	}
}

// parseGet parses an api.GetRequest. The keys remain text, because their values need the schema.
func parseGet(body []byte) (q query.Request, _ error) {
	const want = `want {"keys": [{"id": 42}], "columns": ["name"]}, in which columns is optional`
	body = bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\ufeff")))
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

// get responds with the rows of q.Keys, or returns errResponseFull if they need more than held bytes.
func (r *Reader) get(ctx context.Context, w http.ResponseWriter, table string, q query.Request, held int64) error {
	out, err := r.rows(ctx, table, q, response{format: formatJSON, held: held})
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
		if int64(len(text)) > held {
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
	const head, tail = `{"rows":[`, "]}\n"
	size := len(head) + max(len(rows)-1, 0) + len(tail)
	for i := range rows {
		rows[i][1] = max(rows[i][1], len("null"))
		size += rows[i][1] - rows[i][0]
	}
	out.setHeaders(w)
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
	return nil
}
