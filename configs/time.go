package configs

// Parsing of times.

import (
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
