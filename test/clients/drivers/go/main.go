// Driver lets the conformance suite call the Go client. ../README.md describes its protocol.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	nyala "nyala/clients/go"
)

type object = map[string]any

type request struct {
	ID           int64
	Call, Client string
	Deadline     milliseconds `json:"deadline_ms"`

	Nodes        []string
	Table, Token string
	Timeout      milliseconds `json:"timeout_ms"`
	Attempts     int
	CAFile       string `json:"ca_file"`

	Key         object
	Keys, Rows  []object
	Columns     []string
	At, After   nyala.Timestamp
	AfterRecord *struct {
		Topic     string
		Partition int32
		Offset    int64
	} `json:"after_record"`
	Where, Cursor string
	Args          []any
	Order         nyala.Order
	Limit, Take   int
	Pause         milliseconds `json:"pause_ms"`
	Aggregate     []string
	GroupBy       []string `json:"group_by"`
	TimeZone      string   `json:"time_zone"`

	nyala.WriteOptions
	Replay, Callback bool
	FlushRows        int          `json:"flush_rows"`
	FlushBytes       int          `json:"flush_bytes"`
	FlushAge         milliseconds `json:"flush_age_ms"`
}

type milliseconds int64

func (m milliseconds) duration() time.Duration { return time.Duration(m) * time.Millisecond }

func main() {
	var printing sync.Mutex
	for in := json.NewDecoder(os.Stdin); ; {
		var r request
		if err := in.Decode(&r); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		go func() {
			line := must(json.Marshal(r.serve()))
			printing.Lock()
			defer printing.Unlock()
			must(os.Stdout.Write(append(line, '\n')))
		}()
	}
}

func (r *request) serve() (out object) {
	out = object{"id": r.ID}
	defer func() {
		if crash := recover(); crash != nil {
			out["error"] = object{"class": "crash", "message": fmt.Sprintf("%v\n%s", crash, debug.Stack())}
		}
	}()
	ctx := context.Background()
	if r.Deadline != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.Deadline.duration())
		defer cancel()
	}
	if err := r.call(ctx, out); err != nil {
		out["error"] = describe(err)
	}
	return out
}

func describe(err error) object {
	out := object{"class": "client", "message": err.Error()}
	if e := new(nyala.Error); errors.As(err, &e) {
		out["class"], out["status"], out["code"] = "server", e.Status, e.Code
	}
	if errors.Is(err, nyala.ErrUnknownOutcome) {
		out["class"] = "unknown"
	} else if errors.Is(err, nyala.ErrInterrupted) {
		out["class"] = "interrupted"
	} else if errors.Is(err, nyala.ErrResultLost) {
		out["class"] = "lost"
	} else if e := new(nyala.OverflowError); errors.As(err, &e) {
		out["class"], out["count"], out["indexes"] = "partial", e.Count, slices.Sorted(maps.Keys(e.Reasons))
	}
	if e := new(nyala.RejectedError); errors.As(err, &e) {
		out["rows"] = each(e.Rows, func(r nyala.Rejection) any { return r.Row })
	}
	return out
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
