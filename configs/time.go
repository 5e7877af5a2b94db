package configs

// Parsing of times and dates in common formats.

import (
	"strconv"
	"strings"
	"time"

	"nyala/configs/internal/yamldoc"
	"nyala/store/schema"
)

// parseTime parses a time and returns it in UTC. It rejects a UTC year outside 0 to 9999, which
// could not be printed.
func parseTime(v yamldoc.Value, want string) (time.Time, error) {
	if at, ok := schema.ParseTime(v.Text, schema.ZoneRequired); ok && at.Year() >= 0 && at.Year() <= 9999 {
		return at, nil
	}
	return time.Time{}, yamldoc.Got(v, want)
}

// withoutZone returns the hint for a time or a date without a zone, or "" for other text.
func withoutZone(text string) string {
	for layout, fix := range map[string]string{
		time.DateOnly: "T00:00:00Z", "2006-01-02T15:04:05": "Z", time.DateTime: "Z", "2006-01-02T15:04": ":00Z", "2006-01-02 15:04": ":00Z",
	} {
		if _, err := time.Parse(layout, text); err == nil {
			return yamldoc.DidYouMean(strings.Replace(text, " ", "T", 1)+fix) + " A time needs a zone"
		}
	}
	return ""
}

// otherDate returns the hint for an unambiguous date in another format, or "" for other text.
func otherDate(text string) string {
	for _, layout := range []string{"20060102", "2006/01/02", "2006.01.02", "2006-1-2"} {
		if at, err := time.Parse(layout, text); err == nil {
			return yamldoc.DidYouMean(at.Format(time.DateOnly))
		}
	}
	return ""
}

// sinceEpoch returns the hint for a number of seconds or milliseconds since 1970.
func sinceEpoch(text string) string {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || len(text) != 10 && len(text) != 13 {
		return ""
	}
	if len(text) == 10 {
		n *= 1000
	}
	return yamldoc.DidYouMean(time.UnixMilli(n).UTC().Format(time.RFC3339Nano))
}
