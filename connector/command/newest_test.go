package command

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"nyala/connector/api"
	"nyala/connector/export"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// written is a fake node that serves a table of numbers by time. It supports conditions, since= and
// count=.
type written struct {
	t           *testing.T
	schema      *schema.Schema
	mu          sync.Mutex
	times       []int64 // of rows 0, 1, ...
	insertTimes []int64 // insert times
	now         int64
	asked       func() // called before each read of rows
}

func newWritten(t *testing.T) (*written, *remoteTable) {
	w := &written{t: t, now: at, asked: func() {}, schema: &schema.Schema{Version: 1, Buckets: 1, Key: []int{0, 1},
		Columns: []schema.Column{
			{ID: 1, Name: "time", Type: schema.Type{Kind: schema.Timestamp}}, {ID: 2, Name: "id", Type: schema.Type{Kind: schema.Int64}},
		}}}
	server := httptest.NewServer(w)
	t.Cleanup(server.Close)
	table, err := openTable(t.Context(), &api.Client{Server: strings.TrimPrefix(server.URL, "http://"), HTTP: http.DefaultClient}, "t")
	if err != nil {
		t.Fatal(err)
	}
	return w, table
}

func (w *written) write(time int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.now++
	w.times, w.insertTimes = append(w.times, time), append(w.insertTimes, w.now)
}

func (w *written) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	if !strings.HasSuffix(r.URL.Path, "/rows") {
		err := json.NewEncoder(out).Encode(api.TableDetail{Name: "t", Schema: export.Schema(w.schema), RangeColumn: "time",
			Partitions: []api.PartitionDetail{{Low: at - 1<<40, High: at - 1<<39}, {Low: at - 1<<39, High: at + 1<<39}}})
		if err != nil {
			w.t.Error(err)
		}
		return
	}
	req, err := query.ParseRequest(r.URL.Query())
	if err != nil {
		w.t.Error(err)
	}
	plan, err := query.Bind("t", w.schema, req)
	if err != nil {
		w.t.Error(err)
		return
	}
	if !req.Count {
		w.asked()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	filter, err := rowset.NewFilter(plan.Where, w.schema.Columns)
	if err != nil {
		w.t.Error(err)
	}
	answer := batch.NewBuilder(plan.Columns, 0)
	rows := 0
	for id, time := range w.times {
		one := batch.NewBuilder(w.schema.Columns, 1)
		one.Columns[0].AppendInt(time)
		one.Columns[1].AppendInt(int64(id))
		row, selected := one.View(), []uint64{1}
		filter.Apply(&row, selected)
		if selected[0] == 0 || w.insertTimes[id] <= req.Since {
			continue
		}
		rows++
		for i, c := range plan.Columns {
			answer.Columns[i].AppendValue(row.Column(c.ID).Value(0))
		}
	}
	out.Header().Set(api.TimestampHeader, fmt.Sprint(w.now))
	if req.Since > 0 {
		out.Header().Set(api.SinceHeader, fmt.Sprint(req.Since))
	}
	if req.Count {
		fmt.Fprintln(out, rows)
		return
	}
	stream := query.NewStreamWriter(out)
	if view := answer.View(); view.Rows > 0 {
		if err := stream.Write(&view); err != nil {
			w.t.Error(err)
		}
	}
	if err := stream.End(); err != nil {
		w.t.Error(err)
	}
}

// For any distribution of times, the newest rows are the last ones in time order.
func TestNewest(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for seed := range uint64(30) {
		rng := rand.New(rand.NewPCG(seed, 1))
		w, table := newWritten(t)
		spread, many := int64(1)<<rng.IntN(40), rng.IntN(3)*5000
		for range rng.IntN(many + 20) {
			w.write(at - rng.Int64N(spread))
		}
		n := 1 + rng.IntN(30)
		got, err := openNewest(t.Context(), table, query.Request{Columns: []string{"time"}, Where: []string{"id != 3"}}, int64(n))
		if err != nil {
			t.Fatal(err)
		}
		var want []int64
		for id, time := range w.times {
			if id != 3 {
				want = append(want, time)
			}
		}
		slices.Sort(want)
		want = want[max(0, len(want)-n):]
		var times []int64
		for row := range got.rows.Rows {
			times = append(times, got.rows.Columns[0].Int(row))
		}
		if !slices.Equal(times, want) || len(got.rows.Columns) != 1 {
			t.Errorf("seed %d: newest %d of %d rows: got %v, want %v", seed, n, len(w.times), times, want)
		}
	}
}

// After the newest existing rows, each new row is printed once, until the command is interrupted.
func TestFollow(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	w, table := newWritten(t)
	for i := range int64(5) {
		w.write(at - 10 + i)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	reads := 0
	w.asked = func() { // the first read is for --newest
		reads++
		if reads == 5 {
			cancel()
		} else if reads > 1 {
			w.write(at - 100) // an old time, but newly written
		}
	}
	var out, words bytes.Buffer
	p := &program{stdout: &out, stderr: &words}
	err := p.follow(ctx, table, scanOptions{Request: query.Request{Columns: []string{"id"}}, format: "csv", newest: 2})
	if want := "id\n3\n4\n5\n6\n7\n"; err != nil || out.String() != want || words.Len() > 0 {
		t.Errorf("got %q, %v, %s, want %q", out.String(), err, words.String(), want)
	}
}
