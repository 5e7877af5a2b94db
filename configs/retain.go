package configs

// Reads how long a table keeps its rows, and what becomes of records that come later.

import (
	"fmt"

	"nyala/store/schema"
)

// Late says what to do with a record whose range is no longer kept.
type Late string

// LateSkip counts the record and leaves it out; LateDeadLetter writes it to nyala.dead_letters.
const (
	LateSkip       Late = "skip"
	LateDeadLetter Late = "dead_letter"
)

// keeping reads the keys retain and late of a range. Only times grow old, so other columns have
// neither. every is 0 if it could not be read.
func (s *section) keeping(kind schema.Kind, every int64) (retain int64, late Late) {
	if !isTime(kind) {
		s.needsTimeRange(kind, "retain", "late")
		return 0, ""
	}
	retain = optional(s, "retain", 0, func(v value) (int64, error) { return parseRetain(v, kind, every) }).value
	return retain, optional(s, "late", defaultLate, choice(LateSkip, LateDeadLetter)).value
}

// needsTimeRange reports keys of a range whose column is neither a timestamp nor a date.
func (s *section) needsTimeRange(kind schema.Kind, keys ...string) {
	for _, key := range keys {
		if n := s.node(key); n != nil && kind != 0 {
			s.fault(n.at, s.object(key),
				problem{"the range column is of type " + kind.String() + ", want a timestamp or a date", "leave the key out"})
		}
	}
}

// parseRetain reads a time in the unit of the range column; 0 is for ever.
func parseRetain(v value, kind schema.Kind, every int64) (int64, error) {
	if v.text == "none" {
		return 0, nil
	}
	n, err := parseEvery(v, kind)
	if err == nil && n < every {
		err = problem{got(v, "at least "+formatEvery(every, kind)).message, fmt.Sprintf("a range is %s wide, and goes as a whole", formatEvery(every, kind))}
	}
	return n, err
}

// formatRetain is the inverse of parseRetain.
func formatRetain(retain int64, kind schema.Kind) string {
	if retain == 0 {
		return "none"
	}
	return formatEvery(retain, kind)
}
