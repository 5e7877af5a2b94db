package query

// Distinguishes wall-clock times from timestamps in requests.

import (
	"strconv"
	"strings"
)

// IsTimeOfDay reports whether a time is written as a date or relative to now. A number is a
// timestamp instead. The two differ while a cluster's timestamps are ahead of its clocks.
func IsTimeOfDay(text string) bool {
	text = strings.TrimSpace(text)
	_, err := strconv.ParseInt(text, 10, 64)
	return text != "" && err != nil
}
