package countertest

// The requests of all clients, and their check.

import (
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"github.com/anishathalye/porcupine"
)

// Table is the element of a configuration's tables that the clients use.
const Table = `
  - name: counters
    columns: [{name: id, type: int64}, {name: hits, type: int64, merge: sum, default: 0}]
    primary_key: [id]
    hash: {columns: [id], buckets: 2}
`

// At either limit, the clients move to the next row.
const (
	requestsMax = 30 // their amounts must fit into a sum
	unknownMax  = 3  // each such outcome doubles the cost of the check
)

// History records the requests of concurrent clients. Its zero value is empty.
type History struct {
	ticks atomic.Int64 // orders calls and returns, because virtual time stands still between them
	mu    struct {
		sync.Mutex
		rows []*row // by id
	}
}

// row is the history of one key.
type row struct {
	operations        []porcupine.Operation
	requests, unknown int
	latest            int64 // a guess of its state, so that conditions are often true
}

// next returns a request for the current row.
func (h *History) next(k kind) (id int, q request) {
	h.mu.Lock()
	defer h.mu.Unlock()
	id = len(h.mu.rows) - 1
	if id < 0 || h.mu.rows[id].requests == requestsMax || h.mu.rows[id].unknown >= unknownMax {
		h.mu.rows, id = append(h.mu.rows, &row{}), id+1
	}
	r := h.mu.rows[id]
	q = request{kind: k, amount: 1 << (2 * r.requests)}
	r.requests++
	if k.conditional() && r.latest == 0 {
		q.kind = create
	} else if k.conditional() && k != create {
		q.expected = r.latest
	}
	return id, q
}

// record leaves out a request that claims to have written nothing, so that any effect of it is an error.
func (h *History) record(id int, q request, call int64, got response) {
	op := porcupine.Operation{Input: q, Output: got, Call: call, Return: h.ticks.Add(1)}
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.mu.rows[id]
	switch {
	case got.outcome == unwritten, got.outcome == unknown && q.kind == get:
		return
	case got.outcome == unknown:
		op.Return = math.MaxInt64
		r.unknown++
	case got.hasRow:
		r.latest = got.state
	case got.outcome == applied:
		_, r.latest = q.apply(r.latest)
	}
	r.operations = append(r.operations, op)
}

// ReadAll adds a get of each row, after the clients have stopped. It may be repeated if it fails.
func (h *History) ReadAll(ctx context.Context, post Post) error {
	for id := range h.mu.rows {
		q, call := request{kind: get}, h.ticks.Add(1)
		got, err := q.send(ctx, post, id, "")
		if err != nil {
			return err
		} else if !got.hasRow {
			return fmt.Errorf("countertest: the get of row %d has failed", id)
		}
		h.record(id, q, call, got)
	}
	return nil
}

// Check also counts these groups of writes.
const (
	withSource kind = "with a source"
	withItsRow kind = "with its row"
)

// Check verifies that the history is linearizable, and that it has each outcome of each kind of request.
// It returns their numbers. The clients must have stopped.
func (h *History) Check() (counts map[string]int, err error) {
	counts = map[string]int{}
	for id, r := range h.mu.rows {
		if err := checkRow(id, r.operations); err != nil {
			return nil, err
		}
		for _, op := range r.operations {
			q, got := op.Input.(request), op.Output.(response)
			counts[describe(q.kind, got.outcome)]++
			if got.hasRow && q.kind != get {
				counts[describe(withItsRow, got.outcome)]++
			}
			if q.sourced {
				counts[describe(withSource, got.outcome)]++
			}
		}
	}
	for _, k := range append([]kind{withSource, withItsRow}, kinds...) {
		if counts[describe(k, applied)] == 0 || k.conditional() && counts[describe(k, failed)] == 0 {
			return nil, fmt.Errorf("countertest: too few requests of the kind %q, or too little contention: %v", k, counts)
		}
	}
	return counts, nil
}

func describe(k kind, o outcome) string { return fmt.Sprint(k, "/", o) }
