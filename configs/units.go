package configs

// Parsing of sizes and durations.

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"time"

	"nyala/configs/internal/yamldoc"
	"nyala/offsets/assert"
)

// unit is a unit's name and its multiple of the base unit.
type unit struct {
	name   string
	factor int64
}

// The units are listed largest first, the order in which they are tried for printing.
var (
	sizeUnits     = []unit{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"B", 1}}
	durationUnits = []unit{
		{"d", int64(24 * time.Hour)}, {"h", int64(time.Hour)}, {"m", int64(time.Minute)}, {"s", int64(time.Second)},
		{"ms", int64(time.Millisecond)}, {"us", int64(time.Microsecond)},
	}
)

func parseSize(v yamldoc.Value) (int64, error) {
	return parseUnits(v, sizeUnits, "a size such as 256MiB or 4GiB", 1)
}

func parsePercent(v yamldoc.Value) (int64, error) {
	return parseUnits(v, []unit{{"%", 1}}, "a percentage such as 90%", 1)
}

func parseDuration(v yamldoc.Value) (time.Duration, error) {
	d, err := parseUnits(v, durationUnits, "a duration such as 90s, 1h or 30d", len(durationUnits))
	return time.Duration(d), err
}

// amountPattern matches a number and its unit at the start of a text.
var amountPattern = regexp.MustCompile(`^([0-9]+)([^0-9]+)`)

// parseUnits sums at most limit numbers, each followed by a unit, without spaces.
func parseUnits(v yamldoc.Value, units []unit, want string, limit int) (total int64, _ error) {
	rest := v.Text
	for range limit {
		amount := amountPattern.FindStringSubmatch(rest)
		at := slices.IndexFunc(units, func(u unit) bool { return amount != nil && u.name == amount[2] })
		if at < 0 {
			break
		}

		n, err := strconv.ParseInt(amount[1], 10, 64)
		if err != nil || n > (math.MaxInt64-total)/units[at].factor {
			return 0, yamldoc.Got(v, "a smaller value")
		}
		total += n * units[at].factor

		rest = rest[len(amount[0]):]
		if rest == "" {
			return total, nil
		}
	}
	return 0, yamldoc.Got(v, want)
}

func formatSize(bytes int64) string { return formatUnit(bytes, sizeUnits) }

// WrittenDuration formats a duration as it is written in a file, such as 7d.
func WrittenDuration(d time.Duration) string { return formatDuration(d) }

func formatDuration(d time.Duration) string {
	if d == 0 {
		return "0s"
	}
	return formatUnit(int64(d), durationUnits)
}

// formatUnit formats n in the largest unit that divides it.
func formatUnit(n int64, units []unit) string {
	for _, u := range units {
		if n%u.factor == 0 {
			return strconv.FormatInt(n/u.factor, 10) + u.name
		}
	}
	assert.That(false, "configs: %d is not a multiple of %s", n, units[len(units)-1].name)
	return ""
}
