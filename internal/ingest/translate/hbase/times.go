package hbase

// Times in keys and cells: numbers with a unit, and text with a pattern.

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// timeFields are the fields of a pattern, as in Java, from the most significant one.
var timeFields = [...]string{"yyyy", "MM", "dd", "HH", "mm", "ss", "SSS"}

// timePattern is the form of a time in UTC, in which each field has a fixed position.
type timePattern struct {
	mask    string // the pattern with a 0 for each digit
	offsets []int  // of the first few timeFields
}

func parseTimePattern(text string) (timePattern, error) {
	p := timePattern{mask: text}
	for _, field := range timeFields {
		at := strings.Index(p.mask, field)
		if at < 0 {
			break
		}
		p.mask = strings.Replace(p.mask, field, strings.Repeat("0", len(field)), 1)
		p.offsets = append(p.offsets, at)
	}
	unknown := func(c rune) bool { return (unicode.IsLetter(c) && c != 'T' && c != 'Z') || c == '\'' }
	if p.offsets == nil || strings.ContainsFunc(p.mask, unknown) || strings.ContainsFunc(text, unicode.IsDigit) {
		return p, fmt.Errorf("got pattern %q, want the first few of %s, with punctuation, T or Z", text, strings.Join(timeFields[:], ", "))
	}
	return p, nil
}

// parse reads a text that has the pattern's length.
func (p *timePattern) parse(v []byte) (time.Time, bool) {
	for i, b := range v {
		if b != p.mask[i] && (p.mask[i] != '0' || b < '0' || b > '9') {
			return time.Time{}, false
		}
	}
	f := [len(timeFields)]int{0, 1, 1}
	for i, at := range p.offsets {
		f[i], _ = strconv.Atoi(string(v[at : at+len(timeFields[i])])) // they are digits
	}
	t := time.Date(f[0], time.Month(f[1]), f[2], f[3], f[4], f[5], f[6]*1e6, time.UTC)
	return t, f == [...]int{t.Year(), int(t.Month()), t.Day(), t.Hour(), t.Minute(), t.Second(), f[6]}
}

var perSecond = [...]int64{decode.Seconds: 1, decode.Milliseconds: 1e3, decode.Microseconds: 1e6, decode.Nanoseconds: 1e9}

func timeOf(n int64, unit decode.Unit) time.Time {
	const secondsMax = 1 << 40 // beyond any column's range, but within that of time.Time
	per := perSecond[unit]
	return time.Unix(min(max(n/per, -secondsMax), secondsMax), n%per*(1e9/per)).UTC()
}

// appendKeyTime is appendTime for a key, which must not lose its nanoseconds.
func appendKeyTime(dst []byte, at time.Time, t schema.Type) (_ []byte, want string) {
	if at.Nanosecond()%1000 != 0 {
		return nil, "a time in whole microseconds; an int64 or binary column keeps nanoseconds"
	}
	return appendTime(dst, at, t)
}

// appendTime appends the JSON for a timestamp or a date.
func appendTime(dst []byte, at time.Time, t schema.Type) (_ []byte, want string) {
	switch {
	case at.Year() < 1 || at.Year() > 9999:
		return nil, "a time in the years 1 to 9999; check its unit and encoding"
	case t.Kind == schema.Timestamp:
		return at.AppendFormat(dst, `"2006-01-02T15:04:05.999999Z"`), ""
	case !at.Truncate(24 * time.Hour).Equal(at):
		return nil, "midnight in UTC; a timestamp column takes any time"
	}
	return at.AppendFormat(dst, `"2006-01-02"`), ""
}
