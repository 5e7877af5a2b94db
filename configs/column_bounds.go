package configs

// A column's past and future: how far its times may be from those of their writes.

import (
	"slices"

	"nyala/configs/internal/yamldoc"
	"nyala/store/schema"
)

// The default bounds reject only times that would spoil a row for years. So old history may be
// loaded, and a version may be 0: an old time loses against a newer one, unless the lowest is kept.
const (
	// orderingFuture is for a time that orders writes. No time zone explains a week.
	orderingFuture = 7 * microsPerDay
	// keptFuture is for other times, which may be planned, such as the end of a contract.
	keptFuture = 3650 * microsPerDay
	// lowestPast excludes 1970, which is what an unset time becomes.
	lowestPast = 50 * 365 * microsPerDay
)

// DefaultBounds returns the bounds that a column has for the keys that it omits, in microseconds. 0
// means none. They apply only to a table that was created in data format 10 or later.
func (t Table) DefaultBounds(c Column) (past, future int64) {
	if !isTime(c.Type.kind()) || (t.Range != nil && c.Name == t.Range.Column) {
		return 0, 0
	}
	ordersWrites := c.Name == t.VersionColumn || slices.ContainsFunc(t.Columns, func(other Column) bool { return other.By == c.Name })

	// Like a range, expire has its own bounds. Only its default future is too wide, for a time that
	// orders writes.
	if c.Name == t.Expire.Column {
		if _, ofExpiry := t.ExpiryBounds(); ordersWrites && c.Future == 0 && t.Expire.Future == 0 && ofExpiry != 0 {
			return 0, orderingFuture
		}
		return 0, 0
	}

	switch {
	case c.Future != 0:
	case ordersWrites:
		future = orderingFuture
	case c.Round.IsSet(), c.Merge == schema.MergeMin, c.Merge == schema.MergeMax:
		future = keptFuture
	}
	if c.Past == 0 && c.Merge == schema.MergeMin {
		past = lowestPast
	}
	return past, future
}

// readBounds must run after the column's type and its set are read.
func (s *section) readBounds(c *columnSettings) {
	read := func(key string) int64 {
		bound := yamldoc.Optional(s.Section, key, 0, parseOptionalBound)
		switch {
		case !bound.Present || c.Type.Kind == "":
		case !isTime(c.Type.kind()):
			s.Report(bound.At, s.Object(key),
				yamldoc.Problemf("the column is of type %s, want a timestamp or a date", c.Type).WithHint("remove the key"))
		case c.Set != "":
			s.Report(bound.At, s.Object(key), yamldoc.Problemf("the write time is always the present").WithHint("remove the key"))
		}
		return bound.Value
	}
	c.Past = read("past")
	c.Future = read("future")
}

// parseOptionalBound parses a bound whose zero value means the default.
func parseOptionalBound(v yamldoc.Value) (int64, error) {
	if v.Text == "none" {
		return setToNone, nil
	}
	return parseBound(v)
}

// FormatBound formats a past or a future as the configuration writes it.
func FormatBound(micros int64) string { return formatBound(max(micros, 0)) }

// boundPairs formats the optional bounds that are set, for flowMapping.
func boundPairs(past, future int64) (pairs []string) {
	if past != 0 {
		pairs = append(pairs, "past", FormatBound(past))
	}
	if future != 0 {
		pairs = append(pairs, "future", FormatBound(future))
	}
	return pairs
}
