package progress

// Progress, sizes and estimated times as text.

import (
	"fmt"
	"strconv"
	"time"

	"github.com/dustin/go-humanize"

	"nyala/connector/api"
)

// Line describes a step and its progress, which may be nil.
func Line(step string, p *api.Progress) string {
	switch {
	case p == nil:
		return step
	case p.RemainingSeconds > 0:
		return fmt.Sprintf("%s: %s, about %s left", step, Amount(p), Time(p.RemainingSeconds))
	case p.Total > 0 && p.Done == p.Total:
		return step + ": " + Amount(p)
	}
	return step + ": " + Amount(p) + ", time left unknown"
}

// Amount says how much is done, such as "250 of 1,000 rows (25 %)".
func Amount(p *api.Progress) string {
	number, unit := humanize.Comma, " "+p.Unit
	if p.Unit == api.UnitBytes {
		number, unit = Size, ""
	}
	if p.Total <= 0 {
		return number(p.Done) + unit
	}
	return fmt.Sprintf("%s of %s%s (%d %%)", number(p.Done), number(p.Total), unit, 100*p.Done/p.Total)
}

// Time formats an estimate, without more precision than it has.
func Time(seconds int64) string {
	switch d := time.Duration(seconds) * time.Second; {
	case d < 100*time.Second:
		return fmt.Sprintf("%d s", seconds)
	case d < 100*time.Minute:
		return fmt.Sprintf("%.0f min", d.Minutes())
	default:
		return fmt.Sprintf("%.1f h", d.Hours())
	}
}

// Size prints a number of bytes in a fitting unit, with about three digits.
func Size(n int64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB"}
	v, u := float64(n), 0
	for v >= 1000 && u < len(units)-1 {
		v, u = v/1024, u+1
	}
	decimals := 0
	if u > 0 && v < 100 {
		decimals = 1
	}
	return strconv.FormatFloat(v, 'f', decimals, 64) + " " + units[u]
}
