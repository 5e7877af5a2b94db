package keyguess

// The search for a time inside the keys.

import (
	"bytes"
	"time"

	"nyala/configs"
	"nyala/internal/ingest/translate/hbase"
	"nyala/offsets/assert"
	"nyala/store/schema"
)

// timeForms lists the forms to search for. Each precedes those that could match a part of it.
func (s Sample) timeForms() (forms []Part) {
	add := func(parts ...configs.KeyPart) {
		for _, p := range parts {
			forms = append(forms, Part{KeyPart: p, Kind: schema.Timestamp})
		}
	}
	if s.Phoenix {
		for _, length := range []int{12, 8} {
			add(configs.KeyPart{Length: length}, configs.KeyPart{Length: length, Descending: true})
		}
		return forms
	}
	for _, n := range []configs.KeyPart{{Length: 8, Unit: "ms"}, {Length: 8, Unit: "us"}, {Length: 8, Unit: "s"}} {
		reversed, inverted := n, n
		reversed.Reversed, inverted.Descending = true, true
		add(n, reversed, inverted)
	}
	for _, n := range []configs.KeyPart{
		{Length: 19, Unit: "ms", Reversed: true}, {Length: 19, Unit: "s", Reversed: true}, {Length: 19, Unit: "ms"},
		{Length: 13, Unit: "ms"}, {Length: 13, Unit: "ms", Reversed: true, Max: 1e13 - 1},
		{Length: 10, Unit: "s"}, {Length: 10, Unit: "s", Reversed: true, Max: 1e10 - 1},
	} {
		n.Encoding = hbase.Text
		add(n)
	}
	for _, pattern := range []string{"yyyyMMddHHmmssSSS", "yyyyMMddHHmmss", "yyyyMMddHHmm", "yyyyMMddHH", "yyyyMMdd", "yyyy-MM-dd"} {
		add(configs.KeyPart{Pattern: pattern, Length: len(pattern)})
	}
	add(configs.KeyPart{Length: 4, Unit: "s"}, configs.KeyPart{Length: 4, Unit: "s", Reversed: true})
	return forms
}

const (
	// Each time must be within lagMax of its cell's timestamp, and most within usualLag.
	lagMax   = 5 * 365 * 24 * time.Hour
	usualLag = 30 * 24 * time.Hour
	// searchedBytes bounds the time for very long keys.
	searchedBytes = 256
)

// cutTimes returns the bytes before and after each key's time, or nil.
func (s Sample) cutTimes(keys [][]byte, form Part) (heads, tails [][]byte) {
	l, err := s.layout(form)
	assert.That(err == nil, "keyguess: %v", err)
	recent := 0
	for i, key := range keys {
		found, least := -1, lagMax
		for at := 0; at+form.Length <= min(len(key), searchedBytes) && least >= usualLag; at++ {
			end := at + form.Length
			if form.Pattern != "" && (isDigitAt(key, at-1) || isDigitAt(key, end)) { // such as an order number
				continue
			}
			if lag := readTime(l, key[at:end]).Sub(time.UnixMilli(s.Timestamps[i])).Abs(); lag < least {
				found, least = at, lag
			}
		}
		if found < 0 {
			return nil, nil
		}
		if least < usualLag {
			recent++
		}
		heads, tails = append(heads, key[:found]), append(tails, key[found+form.Length:])
	}
	// Four bytes of text, such as "key-", can be the current time in seconds.
	if 2*recent <= len(keys) || form.Length == 4 && every(keys, isText) {
		return nil, nil
	}
	return heads, tails
}

// readTime returns the zero time unless the layout's only part is one after 1999. Any small number
// would be close to the timestamps of an application that uses them as counters.
func readTime(l *hbase.Layout, v []byte) (at time.Time) {
	member, err := l.Append(nil, v)
	_, value, _ := bytes.Cut(bytes.TrimSuffix(member, []byte(",")), []byte(":"))
	if err != nil || at.UnmarshalJSON(value) != nil || at.Year() < 2000 {
		return time.Time{}
	}
	return at
}

func isDigitAt(v []byte, i int) bool { return 0 <= i && i < len(v) && '0' <= v[i] && v[i] <= '9' }
