package main

// The writes between two refreshes of the dashboard.

import (
	"math/rand/v2"
	"time"
)

const (
	refreshEvery      = 5 * time.Second
	appendsPerRefresh = int64(refreshEvery / appendEvery)
)

// scenario says how the table changes before each pass over the panels.
type scenario struct {
	title   string
	appends bool
	updates int // of loaded rows, at any time of the seven days
}

var scenarios = map[string]scenario{
	"static":    {title: "A static table"},
	"append":    {title: "With appends", appends: true},
	"scattered": {title: "With appends and scattered updates", appends: true, updates: 1000},
}

// writes returns the rows that precede a pass, and the time at which its windows end. The passes of
// all runs are numbered from 0.
func (s scenario) writes(t eventTable, pass int) (rows []event, now time.Time) {
	if !s.appends {
		return nil, loadedEnd
	}
	first := t.rows + int64(pass)*appendsPerRefresh
	for n := range appendsPerRefresh {
		rows = append(rows, t.row(first+n))
	}

	// A key occurs only once in a batch, so the result does not depend on the order of its rows.
	random := rand.New(rand.NewPCG(uint64(pass), 2))
	updated := map[int64]bool{}
	for len(updated) < s.updates {
		n := random.Int64N(t.rows)
		if updated[n] {
			continue
		}
		updated[n] = true
		row := t.row(n)
		row.Value = float64(random.IntN(40_000)) / 4
		rows = append(rows, row)
	}
	return rows, loadedEnd.Add(time.Duration(pass+1) * refreshEvery)
}
