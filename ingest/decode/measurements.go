package decode

// Whole numbers without a schema, whose field may have fractions later.

import (
	"regexp"
	"slices"

	"nyala/store/schema"
)

// countedName matches the fields whose values are labels, positions or counts, which never have a fraction.
var countedName = regexp.MustCompile(`(?i:(^|[^a-z])(ids|version|revision|lsn|seq|sequence|number|no|code|status|port|year|count))$|` +
	`[a-z](Ids|IDs|Version|Revision|Seq|Sequence|Number|No|Code|Status|Port|Year|Count)$|^(?i:rowversion)$`)

// measurementDigits is the number of digits that a float64 always keeps. A longer number is probably an id.
const measurementDigits = 15

// Measured returns float64 instead of int64 for the values of a field that may be a measurement. Producers such
// as JavaScript and Go write 0.0 as 0, and an integer column cannot be widened for a later 0.5.
func (t Typing) Measured(name string, chosen schema.Type, values [][]byte) schema.Type {
	if !t.Measures || chosen.Kind != schema.Int64 || NamesID(name) || countedName.MatchString(name) {
		return chosen
	}
	if slices.ContainsFunc(values, func(v []byte) bool { return !IsNumber(v) || len(v) > measurementDigits }) {
		return chosen
	}
	for _, unit := range []Unit{Seconds, Milliseconds} {
		if areTimes(schema.Type{Kind: schema.Timestamp}, newTimes(unit, nil), values, false) {
			return chosen
		}
	}
	return schema.Type{Kind: schema.Float64}
}
