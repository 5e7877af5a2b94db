package main

// Compares the results of two systems.

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// roundingError is the relative difference that the order of a float's operations may cause. It
	// is far below that of one row in a sum or a count.
	roundingError = 1e-13
	// approximationError is the relative difference that an approximate aggregate may have.
	approximationError = 0.02
)

// measured is a system with its measurement.
type measured struct {
	contender
	measurement
}

// checkAgainst returns the first difference from the results of a system with the same plan.
func (m measured) checkAgainst(ours measured) error {
	for i, done := range m.Passes {
		for j, p := range panels {
			tolerance := roundingError
			if p.isApproximate && m.approximates {
				tolerance = approximationError
			}
			if err := compareResults(done.Results[j], ours.Passes[i].Results[j], tolerance); err != nil {
				return fmt.Errorf("%s, pass %d, %s: %s differs from %s: %w", m.Plan.Scenario, i+1, p.name, m.name, ours.name, err)
			}
		}
	}
	return nil
}

func compareResults(got, want string, tolerance float64) error {
	gotRows, wantRows := slices.Collect(strings.Lines(got)), slices.Collect(strings.Lines(want))
	if len(gotRows) != len(wantRows) {
		return fmt.Errorf("got %d rows, want %d", len(gotRows), len(wantRows))
	}
	for i := range gotRows {
		a, b := cells(gotRows[i]), cells(wantRows[i])
		if !slices.EqualFunc(a, b, func(a, b string) bool { return equalCells(a, b, tolerance) }) {
			return fmt.Errorf("row %d: got %q, want %q", i+1, a, b)
		}
	}
	return nil
}

func cells(line string) []string { return strings.Split(strings.TrimSuffix(line, "\n"), "\t") }

// equalCells ignores the differences in how the systems print numbers and times.
func equalCells(a, b string, tolerance float64) bool {
	x, errX := strconv.ParseFloat(a, 64)
	y, errY := strconv.ParseFloat(b, 64)
	if errX == nil && errY == nil {
		return math.Abs(x-y) <= tolerance*math.Abs(y)
	}
	return normalTime(a) == normalTime(b)
}

// normalTime returns a time or a date in one format, and any other cell as it is.
func normalTime(cell string) string {
	for _, layout := range []string{time.DateTime, time.DateOnly} {
		if t, err := time.Parse(layout, strings.TrimSuffix(cell, "+00")); err == nil {
			return t.Format(time.RFC3339Nano)
		}
	}
	return cell
}
