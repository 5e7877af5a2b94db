package countertest

// What each request must do to a row, and what it must return.

import (
	"fmt"
	"strings"

	"github.com/anishathalye/porcupine"
)

// kind is a kind of request.
type kind string

const (
	get             kind = "get"
	increment       kind = "increment"
	incrementAndGet kind = "increment and get"
	create          kind = "create"
	compareAndSet   kind = "compare and set"
	compareAndAdd   kind = "compare and add"
	deleteIf        kind = "delete"
)

var kinds = []kind{get, increment, incrementAndGet, create, compareAndSet, compareAndAdd, deleteIf}

func (k kind) conditional() bool { return k != get && k != increment && k != incrementAndGet }

// request is an access to a row. A row's state is its sum, or 0 if it is absent.
type request struct {
	kind     kind
	expected int64 // the state for which the condition is true
	amount   int64
	sourced  bool
}

// outcome is what a client has learned about a request.
type outcome string

const (
	applied   outcome = "applied"
	failed    outcome = "failed" // its condition
	unwritten outcome = "unwritten"
	unknown   outcome = "unknown" // it may be applied at any later time
)

// response is the result of a request.
type response struct {
	outcome outcome
	hasRow  bool
	state   int64 // just after the request, if hasRow
}

var model = porcupine.Model{
	Init: func() any { return int64(0) },
	Step: func(state, input, output any) (bool, any) {
		want, next := input.(request).apply(state.(int64))
		got := output.(response)
		return got.outcome == unknown || got.outcome == want && (!got.hasRow || got.state == next), next
	},
}

func (q request) apply(state int64) (_ outcome, next int64) {
	switch {
	case q.kind.conditional() && state != q.expected:
		return failed, state
	case q.kind == get:
		return applied, state
	case q.kind == deleteIf:
		return applied, 0
	}
	return applied, state + q.amount
}

// checkRow verifies that each request took effect at one instant between its call and its return.
func checkRow(id int, history []porcupine.Operation) error {
	if porcupine.CheckOperations(model, history) {
		return nil
	}
	var text strings.Builder
	for _, op := range history {
		fmt.Fprintf(&text, "\n%d to %d: %+v: %+v", op.Call, op.Return, op.Input, op.Output)
	}
	return fmt.Errorf("countertest: row %d is not linearizable:%s", id, &text)
}
