package main

// The calls of the client.

import (
	"bytes"
	"context"
	"encoding/json"
	"sync"
	"time"

	nyala "nyala/clients/go"
)

// handle is what a request's client names.
type handle struct {
	client *nyala.Client
	table  *nyala.Table[object]

	sync.Mutex
	writer   *nyala.Writer[object]
	rejected []object
}

var handles sync.Map

func (r *request) call(ctx context.Context, out object) error {
	if r.Call == "open" {
		return r.open()
	}
	found, _ := handles.Load(r.Client)
	h := found.(*handle)
	switch r.Call {
	case "close":
		handles.Delete(r.Client)
		h.client.Close()
		return nil
	case "get":
		return r.get(ctx, h, []object{r.Key}, out)
	case "get_many":
		return r.get(ctx, h, r.Keys, out)
	case "scan":
		return r.scan(ctx, h, out)
	case "page":
		page, err := h.table.Page(ctx, r.query(), r.Cursor)
		out["rows"], out["timestamp"], out["cursor"] = each(page.Rows, taggedObject), page.At, page.Next
		return err
	case "count":
		count, err := h.table.Count(ctx, r.query())
		out["count"] = count
		return err
	case "aggregate":
		a := nyala.Aggregation{Functions: r.Aggregate, GroupBy: r.GroupBy, TimeZone: r.TimeZone}
		rows, err := nyala.Aggregate[object](ctx, h.table, r.query(), a)
		out["rows"] = each(rows, taggedObject)
		return err
	case "put":
		return r.put(ctx, h, each(r.Rows, nativeRow), out)
	case "put_back":
		row, err := h.table.Get(ctx, nativeRow(r.Key))
		if err != nil {
			return err
		}
		return r.put(ctx, h, []object{*row}, out)
	case "put_if", "delete_if":
		return r.writeIf(ctx, h, out)
	case "merge_and_get":
		rows, err := h.table.MergeAndGet(ctx, r.WriteOptions, each(r.Rows, nativeRow)...)
		out["rows"] = each(rows, taggedOrNil)
		return err
	case "delete_source":
		return h.table.DeleteSource(ctx, r.Source)
	}
	defer h.state(out)
	if r.Call == "writer" {
		return r.openWriter(ctx, h)
	}
	return r.useWriter(ctx, h, out)
}

func (r *request) open() error {
	config := nyala.Config{Nodes: r.Nodes, CAFile: r.CAFile, Timeout: r.Timeout.duration(), Attempts: r.Attempts,
		Deadline: r.Deadline.duration()}
	if r.Token != "" {
		config.Token = func() string { return r.Token }
	}
	client, err := nyala.New(config)
	if err == nil {
		handles.Store(r.Client, &handle{client: client, table: nyala.NewTable[object](client, r.Table)})
	}
	return err
}

func (r *request) query() nyala.Query {
	q := nyala.Query{Columns: r.Columns, Where: nyala.Where(r.Where, each(r.Args, native)...), Order: r.Order, Limit: r.Limit, At: r.At}
	if record := r.AfterRecord; record != nil {
		q.After = nyala.AfterRecord(record.Topic, record.Partition, record.Offset)
	} else if r.After != 0 {
		q.After = nyala.AfterTimestamp(r.After)
	}
	return q
}

func (r *request) get(ctx context.Context, h *handle, keys []object, out object) error {
	o := nyala.GetOptions{Columns: r.Columns, At: r.At, After: r.query().After}
	rows, err := h.table.GetMany(ctx, each(keys, func(key object) nyala.Key { return nativeRow(key) }), o)
	out["rows"] = each(rows, taggedOrNil)
	return err
}

func taggedOrNil(row *object) object {
	if row == nil {
		return nil
	}
	return taggedObject(*row)
}

func (r *request) scan(ctx context.Context, h *handle, out object) error {
	var rows []object
	defer func() { out["rows"] = each(rows, taggedObject) }()
	for row, err := range h.table.Scan(ctx, r.query()) {
		if err != nil {
			return err
		}
		rows = append(rows, row)
		if len(rows) == r.Take {
			break
		} else if len(rows) == 1 {
			time.Sleep(r.Pause.duration())
		}
	}
	return nil
}

func (r *request) put(ctx context.Context, h *handle, rows []object, out object) error {
	written, err := h.table.Write(ctx, r.WriteOptions, rows...)
	out["count"], out["ignored"], out["timestamp"] = written.Rows, written.Ignored, written.Timestamp
	return err
}

func (r *request) writeIf(ctx context.Context, h *handle, out object) (err error) {
	var outcome nyala.Outcome[object]
	if r.Call == "put_if" {
		outcome, err = h.table.PutIf(ctx, r.WriteOptions, nativeRow(r.Rows[0]), r.query().Where)
	} else {
		outcome, err = h.table.DeleteIf(ctx, r.WriteOptions, nativeRow(r.Key), r.query().Where)
	}
	out["applied"] = outcome.Applied
	out["count"], out["ignored"], out["timestamp"] = outcome.Written.Rows, outcome.Written.Ignored, outcome.Written.Timestamp
	if outcome.CurrentKnown {
		out["rows"] = []object{taggedOrNil(outcome.Current)}
	}
	return err
}

func (r *request) openWriter(ctx context.Context, h *handle) error {
	w, err := h.table.NewWriter(ctx, nyala.WriterOptions{Source: r.Source, Op: r.Op, Replay: r.Replay, FlushRows: r.FlushRows,
		FlushBytes: r.FlushBytes, FlushAge: r.FlushAge.duration()})
	if err == nil && r.Callback {
		w.OnReject(func(row json.RawMessage, err error) {
			h.Lock()
			defer h.Unlock()
			h.rejected = append(h.rejected, object{"row": row, "error": describe(err)})
		})
	}
	h.Lock()
	defer h.Unlock()
	h.writer, h.rejected = w, []object{}
	return err
}

func (r *request) useWriter(ctx context.Context, h *handle, out object) error {
	h.Lock()
	w := h.writer
	h.Unlock()
	switch r.Call {
	case "write":
		out["count"] = 0
		for i, row := range r.Rows {
			if err := w.Write(ctx, nativeRow(row)); err != nil {
				return err
			}
			out["count"] = i + 1
		}
		return nil
	case "flush":
		return w.Flush(ctx)
	case "close_writer":
		return w.Close(ctx)
	case "state":
		out["pending"] = bytes.Count(w.Pending(), []byte("\n"))
		return nil
	}
	panic("unknown call " + r.Call)
}

func (h *handle) state(out object) {
	h.Lock()
	defer h.Unlock()
	if h.writer != nil {
		out["position"], out["rejected"] = h.writer.Position(), h.rejected
	}
}
