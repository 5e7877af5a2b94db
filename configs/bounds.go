package configs

// Parsing of the limits on the distance between a row's time and its record's timestamp.

import (
	"fmt"

	"nyala/store/schema"
)

// bound reads past or future: how far a time in the range column may be from its record's
// timestamp. The result is in microseconds, and 0 means no limit. The default is the width of the
// given number of ranges, but no less than least. Only time columns have bounds.
func (s *section) bound(key string, least, ranges int64, kind schema.Kind, every int64) int64 {
	if !isTime(kind) {
		s.needsTimeRange(kind, key)
		return 0
	}
	if kind == schema.Date {
		every = min(every, maxBound/microsPerDay) * microsPerDay
	}
	return optional(s, key, max(least, min(every, maxBound/ranges)*ranges), parseBound).value
}

// boundUnits are the duration units in microseconds, because a time.Duration overflows at 292
// years.
var boundUnits = func() (units []unit) {
	for _, u := range durationUnits {
		units = append(units, unit{u.name, u.factor / 1000})
	}
	return units
}()

func parseBound(v value) (int64, error) {
	const want = "a duration such as 366d or 3650d, or none"
	if v.text == "none" {
		return 0, nil
	}
	n, err := parseUnits(v, boundUnits, want, len(boundUnits))
	switch {
	case err != nil:
		return 0, err
	case n < minBound:
		return 0, got(v, fmt.Sprintf("at least %s, or none", formatBound(minBound)))
	case n > maxBound:
		return 0, got(v, fmt.Sprintf("at most %s, or none", formatBound(maxBound)))
	}
	return n, nil
}

// formatBound is the inverse of parseBound.
func formatBound(micros int64) string {
	if micros == 0 {
		return "none"
	}
	return formatUnit(micros, boundUnits)
}
