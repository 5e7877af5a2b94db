package models

// Breadth-first search over all states of a model.

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// world is a model of a protocol with its rules. Equal states have the same successors.
type world[S comparable] interface {
	start() S
	// next visits each state that may come after s.
	next(s S, visit func(S, step))
	// fault describes the invariant that s violates, or returns "".
	fault(s S) string
}

// step describes a transition. It is formatted only for the path to a violation.
type step struct {
	format string
	a, b   int8
}

func (s step) String() string {
	return fmt.Sprintf(s.format, []any{s.a, s.b}[:strings.Count(s.format, "%")]...)
}

// search visits the states of a world breadth-first, until it finds a violation that contains want.
// way is therefore a shortest path to it.
func search[S comparable](w world[S], want string) (states int, fault string, way []string) {
	queue, from := []S{w.start()}, []int32{-1}
	known := map[S]struct{}{queue[0]: {}}
	for i := 0; i < len(queue); i++ {
		if fault = w.fault(queue[i]); fault != "" && strings.Contains(fault, want) {
			for at := int32(i); from[at] >= 0; at = from[at] {
				way = append(way, between(w, queue[from[at]], queue[at]))
			}
			slices.Reverse(way)
			return len(queue), fault, way
		}
		w.next(queue[i], func(s S, _ step) {
			if _, ok := known[s]; !ok {
				known[s] = struct{}{}
				queue, from = append(queue, s), append(from, int32(i))
			}
		})
	}
	return len(queue), "", nil
}

// between returns the step that leads from one state to another.
func between[S comparable](w world[S], s, to S) (name string) {
	w.next(s, func(n S, by step) {
		if n == to && name == "" {
			name = by.String()
		}
	})
	return name
}

// mustHold requires that a world has no violations.
func mustHold[S comparable](t *testing.T, w world[S]) {
	t.Helper()
	states, fault, way := search(w, "")
	if fault != "" {
		t.Fatalf("%s:\n  %s", fault, strings.Join(way, "\n  "))
	}
	t.Logf("holds in all %d states", states)
}

// mustBreak requires a path to a violation that contains want.
func mustBreak[S comparable](t *testing.T, w world[S], want string) {
	t.Helper()
	states, fault, way := search(w, want)
	if fault == "" {
		t.Fatalf("%q happens in none of %d states without the rule", want, states)
	}
	t.Logf("%s:\n  %s", fault, strings.Join(way, "\n  "))
}
