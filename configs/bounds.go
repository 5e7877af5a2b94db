package configs

// Parsing of the limits on the distance between a row's time and its record's timestamp.

import (
	"fmt"

	"nyala/configs/internal/yamldoc"
	"nyala/store/schema"
)

// bound reads past or future: how far a time in the range column may be from its record's
// timestamp. The result is in microseconds, and 0 means no limit. The default is the width of the
// given number of ranges, but no less than lowest. Only time columns have bounds.
func (s *section) bound(key string, lowest, ranges int64, kind schema.Kind, every int64) int64 {
	if !isTime(kind) {
		s.needsTimeRange(kind, key)
		return 0
	}
	if kind == schema.Date {
		every = min(every, maxBound/microsPerDay) * microsPerDay
	}
	return yamldoc.Optional(s.Section, key, max(lowest, min(every, maxBound/ranges)*ranges), parseBound).Value
}

// boundUnits are the duration units in microseconds, because a time.Duration overflows at 292
// years.
var boundUnits = func() (units []unit) {
	for _, u := range durationUnits {
		units = append(units, unit{u.name, u.factor / 1000})
	}
	return units
}()

func parseBound(v yamldoc.Value) (int64, error) {
	const want = "a duration such as 366d or 3650d, or none"
	if v.Text == "none" {
		return 0, nil
	}
	n, err := parseUnits(v, boundUnits, want, len(boundUnits))
	switch {
	case err != nil:
		return 0, err
	case n < minBound:
		return 0, yamldoc.Got(v, fmt.Sprintf("at least %s, or none", formatBound(minBound)))
	case n > maxBound:
		return 0, yamldoc.Got(v, fmt.Sprintf("at most %s, or none", formatBound(maxBound)))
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
