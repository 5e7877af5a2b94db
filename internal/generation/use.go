package generation

// Which columns include a generation, and what they store.

import (
	"fmt"
	"math"
	"slices"
)

// Span is the number of offsets in a generation. It is a power of ten, so that a person can read both
// parts of a value. A partition would need 30 years at a million records a second to fill it.
const Span = 1_000_000_000_000_000

// Max is the last generation that fits into an int64 with all its offsets.
const Max = math.MaxInt64/Span - 1

// Use is how a connector's table uses offsets as identities. The zero value means that it does not.
type Use struct {
	Key     []string // the columns of the primary key that take the offset
	Version string   // the version column, if it takes the offset
	// ByName is set if the primary key has the topic's name. Topics of different names then never share a
	// row, so each name has its own generations.
	ByName bool
}

// UseOf returns the Use of a table with a primary key and a version column, which may be "". add maps
// columns to the parts of a record, as the connector's setting does.
func UseOf(add map[string]string, key []string, version string) (u Use) {
	for _, column := range key {
		if add[column] == "offset" {
			u.Key = append(u.Key, column)
		}
	}
	if add[version] == "offset" {
		u.Version = version
	}
	u.ByName = slices.ContainsFunc(key, func(column string) bool { return add[column] == "topic" })
	return u
}

// Column returns one column that includes the generation, or "" if there is none.
func (u Use) Column() string {
	if len(u.Key) > 0 {
		return u.Key[0]
	}
	return u.Version
}

// Includes reports whether a column includes the generation.
func (u Use) Includes(column string) bool {
	return column == u.Version || slices.Contains(u.Key, column)
}

// Of returns the generation that the columns include for a log.
func (u Use) Of(n Numbers) int64 {
	if u.ByName {
		return n.InName
	}
	return n.InTable
}

// Base returns what a generation adds to an offset, and the offset up to which the sum is unambiguous.
func Base(generation, offset int64) (base, until int64, _ error) {
	switch {
	case generation == 0:
		return 0, math.MaxInt64, nil
	case generation > Max:
		return 0, 0, fmt.Errorf("got generation %d, want at most %d", generation, int64(Max))
	case offset >= Span:
		return 0, 0, fmt.Errorf("got offset %d in generation %d, want less than %d", offset, generation, int64(Span))
	}
	return generation * Span, Span, nil
}
