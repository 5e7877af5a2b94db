package gateway

// IntervalStyle iso_8601, which Rails sets.

import (
	"bytes"
	"fmt"

	"github.com/jackc/pgx/v5/pgtype"
)

// isoColumnsOf returns the columns of a portal whose values must be converted with isoInterval.
func (c *session) isoColumnsOf(p *portal) (columns []int) {
	if c.settings.current["intervalstyle"] != "iso_8601" {
		return nil
	}
	for i, column := range p.columns {
		if column.OID == pgtype.IntervalOID && p.formats.of(i) == pgtype.TextFormatCode {
			columns = append(columns, i)
		}
	}
	return columns
}

// isoInterval converts "1 year 2 days 03:00:00.5" to "P1Y2DT3H0.5S". Null stays null.
func isoInterval(text []byte) []byte {
	if text == nil {
		return nil
	}
	var v pgtype.Interval
	if err := v.Scan(string(text)); err != nil {
		return text
	}
	out := []byte("P")
	add := func(count int64, unit byte) {
		if count != 0 {
			out = fmt.Appendf(out, "%d%c", count, unit)
		}
	}
	add(int64(v.Months/12), 'Y')
	add(int64(v.Months%12), 'M')
	add(int64(v.Days), 'D')
	if v.Microseconds == 0 && len(out) > 1 {
		return out
	}

	const second, minute, hour = 1_000_000, 60_000_000, 3_600_000_000
	out = append(out, 'T')
	add(v.Microseconds/hour, 'H')
	add(v.Microseconds%hour/minute, 'M')
	if rest := v.Microseconds % minute; rest != 0 || v.Microseconds == 0 {
		out = fmt.Appendf(out, "%.6f", float64(rest)/second)
		out = append(bytes.TrimSuffix(bytes.TrimRight(out, "0"), []byte(".")), 'S')
	}
	return out
}
