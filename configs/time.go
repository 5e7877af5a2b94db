package configs

// Times and dates as people write them.

import (
	"strconv"
	"strings"
	"time"

	"nyala/store/schema"
)

// parseTime reads a time and returns it in UTC. A year that leaves 0 to 9999 by its offset could
// not be printed again.
func parseTime(v value, want string) (time.Time, error) {
	if at, ok := schema.ParseTime(v.text, schema.ZoneRequired); ok && at.Year() >= 0 && at.Year() <= 9999 {
		return at, nil
	}
	return time.Time{}, got(v, want)
}

// withoutZone is the hint for a time or a date without a zone; "" for other text.
func withoutZone(text string) string {
	for layout, fix := range map[string]string{
		time.DateOnly: "T00:00:00Z", "2006-01-02T15:04:05": "Z", time.DateTime: "Z", "2006-01-02T15:04": ":00Z", "2006-01-02 15:04": ":00Z",
	} {
		if _, err := time.Parse(layout, text); err == nil {
			return didYouMean(strings.Replace(text, " ", "T", 1)+fix) + " A time needs its zone"
		}
	}
	return ""
}

// otherDate is the hint for a date in another form that can mean one day only; "" for other text.
func otherDate(text string) string {
	for _, layout := range []string{"20060102", "2006/01/02", "2006.01.02", "2006-1-2"} {
		if at, err := time.Parse(layout, text); err == nil {
			return didYouMean(at.Format(time.DateOnly))
		}
	}
	return ""
}

// sinceEpoch is the hint for a number of seconds or milliseconds since 1970.
func sinceEpoch(text string) string {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || len(text) != 10 && len(text) != 13 {
		return ""
	}
	if len(text) == 10 {
		n *= 1000
	}
	return didYouMean(time.UnixMilli(n).UTC().Format(time.RFC3339Nano))
}
