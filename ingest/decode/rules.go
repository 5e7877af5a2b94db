package decode

// Rules: versions of what the decoder accepts, and the units of times.

import (
	"fmt"
	"slices"

	"nyala/internal/rule"
)

// Rules is a version of the decoder's behaviour. It is part of a connector's settings, because a
// record that is read again after an upgrade must become the same row or bad record as before. A
// release that decodes anything differently adds a version and keeps the old ones.
type Rules uint8

// The versions. Package internal/rule lists what each of them changes.
const (
	FirstRules   Rules = 1 // for settings that specify no rules
	SecondRules  Rules = 2
	ThirdRules   Rules = 3
	FourthRules  Rules = 4
	FifthRules   Rules = 5
	SixthRules   Rules = 6
	SeventhRules Rules = 7
	NewestRules  Rules = SeventhRules
)

// Edition2 reports whether the connector has opted in to the results that differ from the
// documented ones of edition 1.
func (o *Options) Edition2() bool { return o.Edition >= 2 && rule.Applies(rule.Editions, o.Rules) }

// checkRules returns the rules to apply. 0 means the newest.
func checkRules(r Rules) (Rules, error) {
	if r == 0 {
		return NewestRules, nil
	}
	if r > NewestRules {
		return r, fmt.Errorf(
			"decode: the settings have rules %d of a newer release, but this binary supports up to %d: upgrade nyala on this node",
			r, NewestRules)
	}
	return r, nil
}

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
