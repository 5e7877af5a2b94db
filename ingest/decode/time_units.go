package decode

// How times are written: their units and zones.

import (
	"fmt"
	"slices"
)

// TimeForm describes how one column's times are written.
type TimeForm struct {
	Unit Unit   // for numeric times
	Zone string // for times without a zone, such as Europe/Berlin; empty: such times are bad records
}

// Unit is the unit of numeric timestamps.
type Unit uint8

// The units; milliseconds are the default.
const (
	Milliseconds Unit = iota
	Seconds
	Microseconds
	Nanoseconds
)

// microScale is the power of ten that converts each unit to microseconds.
var microScale = [...]int{Milliseconds: 3, Seconds: 6, Microseconds: 0, Nanoseconds: -3}

// ParseUnit parses a unit from the configuration: s, ms, us or ns.
func ParseUnit(s string) (Unit, error) {
	if i := slices.Index([]string{"ms", "s", "us", "ns"}, s); i >= 0 {
		return Unit(i), nil
	}
	return 0, fmt.Errorf("decode: timestamp unit %q is unknown, want one of s, ms, us, ns", s)
}
