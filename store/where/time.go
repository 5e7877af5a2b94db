package where

// Parses human-written times, and detects numbers in the wrong unit.

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"nyala/store/schema"
)

// Relative times, such as 5m ago.
var (
	ago       = regexp.MustCompile(`^(?:now\s*)?-\s*(\d[\d.]*\s*[a-zµ]+(?:\d+[a-z]+)*)$|^(\d[\d.]*\s*[a-zµ]+(?:\d+[a-z]+)*)\s+ago$`)
	span      = regexp.MustCompile(`^([\d.]+)\s*(s|sec|secs|seconds?|m|min|mins|minutes?|h|hrs?|hours?|d|days?|w|weeks?)$`)
	spanUnits = map[byte]time.Duration{'s': time.Second, 'm': time.Minute, 'h': time.Hour, 'd': 24 * time.Hour, 'w': 7 * 24 * time.Hour}
)

// TimeOf parses a time into microseconds since 1970. It accepts a date or time in the usual
// formats, `now`, `5m ago`, `-1h`, or a number of microseconds.
func TimeOf(text string, now time.Time) (int64, error) {
	text = strings.TrimFunc(text, isSpace)
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n, checkUnit(n, text)
	}
	if at, ok := relative(strings.ToLower(text), now); ok {
		return at.UnixMicro(), nil
	}
	at, ok := schema.ParseTime(text, schema.ZoneNames)
	if !ok {
		return 0, fmt.Errorf(
			"want a time, as '2026-11-20 10:00', '2026-11-20T10:00:00+01:00', 2026-11-20 or '5m ago', or microseconds since 1970")
	}
	return at.UnixMicro(), nil
}

func relative(text string, now time.Time) (time.Time, bool) {
	if text == "now" || text == "now()" {
		return now, true
	}
	m := ago.FindStringSubmatch(text)
	if m == nil {
		return now, false
	}
	back := m[1] + m[2]
	if u := span.FindStringSubmatch(back); u != nil {
		n, err := strconv.ParseFloat(u[1], 64)
		nanos := n * float64(spanUnits[u[2][0]]) // beyond int64, its conversion would depend on the processor
		return now.Add(-time.Duration(nanos)), err == nil && n < 1e5 && nanos < math.MaxInt64
	}
	d, err := time.ParseDuration(strings.Join(strings.Fields(back), ""))
	return now.Add(-d), err == nil
}

// checkUnit rejects a number that is implausible as microseconds, but plausible in another unit or
// as a date. A comparison with it would match all rows or none. Other small numbers are accepted,
// because stored conditions may have them.
func checkUnit(n int64, text string) error {
	year := time.UnixMicro(n).UTC().Year()
	if n <= 0 || (year > 1970 && year <= 9999) {
		return nil
	}

	const digits = "20060102150405" // of a time, of which those of a year or a date are a prefix
	isDate := false
	if len(text) == 4 || len(text) == 8 || len(text) == len(digits) {
		t, err := time.Parse(digits[:len(text)], text)
		isDate = err == nil && plausible(t)
	}
	if year == 1970 && !isDate && !plausible(time.Unix(n, 0)) && !plausible(time.UnixMilli(n)) {
		return nil
	}
	return fmt.Errorf("a number is microseconds since 1970, which is the year %d here: write a time such as '2026-11-20 10:00'", year)
}

func plausible(t time.Time) bool { return t.UTC().Year() >= 1990 && t.UTC().Year() < 2100 }

// dateOf parses a date. A time within a day compares as after that day and before the next.
func dateOf(text string, now time.Time) (constant, error) {
	if t, err := time.Parse("20060102", text); err == nil {
		return exactly(schema.Value{Int: t.Unix() / 86400}), nil
	}
	at, ok := schema.ParseTime(text, schema.ZoneNames)
	if !ok {
		if at, ok = relative(strings.ToLower(text), now); !ok {
			return constant{}, fmt.Errorf("want a date, as 2026-11-20")
		}
	}
	const day = 86_400_000_000
	micros := at.UnixMicro()
	days := micros / day
	if micros%day < 0 {
		days--
	}
	return constant{Value: schema.Value{Int: days}, above: micros != days*day}, nil
}
