package fastpath

// The times at which a node's buckets are those of DuckDB.

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"nyala/connector/internal/gateway/dialect"
	"nyala/ingest/decode"
)

// Outside these years, DuckDB's calendar has other rules, or the zone has not been compared.
const (
	gregorianFrom, gregorianUntil = 1600, 9999
	zonesFrom, zonesUntil         = 1969, 2110
)

// sampleEvery is the time between the comparisons of a zone, in addition to those at its transitions.
const sampleEvery = 30 * 24 * time.Hour

// zone is a time zone, with the times near which only DuckDB may round. It is immutable.
//
// DuckDB and a node each have their own release of the zones' rules. They also disagree on the start of a
// day whose midnight repeats, and of an hour in which the clocks move by minutes.
type zone struct {
	*time.Location
	irregular []time.Time // sorted
}

var utc = &zone{Location: time.UTC}

// zoneNamed compares a zone with DuckDB's, once.
func (s *selection) zoneNamed(name string) (*zone, error) {
	if name == "" || name == "UTC" {
		return utc, nil
	}
	return remembered(s.memory, "zone "+name, func() (*zone, int, error) {
		z, err := compareZone(name, s.source.Value)
		return z, 16 << 10, err
	})
}

func compareZone(name string, ask func(sql string) (string, error)) (*zone, error) {
	location, err := decode.LoadZone(name)
	if err != nil {
		return nil, err
	}
	z := &zone{Location: location}

	var samples []int64
	for at := time.Date(zonesFrom, 1, 1, 0, 0, 0, 0, location); at.Year() <= zonesUntil; {
		next := at.Add(sampleEvery)
		if _, end := at.ZoneBounds(); end.After(at) && end.Before(next) {
			next = end
		}
		if !isRegular(next) {
			z.irregular = append(z.irregular, next)
		}
		samples = append(samples, next.Unix()-1, next.Unix())
		at = next
	}

	offsets, err := offsetsInDuckDB(name, samples, ask)
	if err != nil {
		return nil, err
	}
	for i, seconds := range samples {
		at := time.Unix(seconds, 0).In(location)
		if _, offset := at.Zone(); offset != offsets[i] {
			z.irregular = append(z.irregular, at)
		}
	}
	slices.SortFunc(z.irregular, time.Time.Compare)
	return z, nil
}

func offsetsInDuckDB(zone string, samples []int64, ask func(sql string) (string, error)) (offsets []int, _ error) {
	list, _ := json.Marshal(samples) // integers cannot fail
	printed, err := ask(fmt.Sprintf("SELECT to_json(list_transform('%s'::BIGINT[], lambda at_: "+
		"epoch_us(timezone(%s, make_timestamptz(at_ * 1000000))) // 1000000 - at_))::VARCHAR", list, dialect.Quote(zone)))
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal([]byte(printed), &offsets); err != nil || len(offsets) != len(samples) {
		return nil, fmt.Errorf("got %.100q for the offsets of %s, want %d numbers", printed, zone, len(samples))
	}
	return offsets, nil
}

// isRegular reports whether the clocks show whole minutes at an instant, and if they move then, move
// between full hours without repeating a midnight or skipping the end of a day.
func isRegular(at time.Time) bool {
	_, before := at.Add(-time.Second).Zone()
	_, after := at.Zone()
	if before == after {
		return after%60 == 0
	}

	from, to := at.Unix()+int64(before), at.Unix()+int64(after)
	dayOf := func(local int64) time.Time { return time.Unix(local, 0).Truncate(daySeconds * time.Second) }
	if to < from {
		return from%3600 == 0 && to%3600 == 0 && dayOf(to-1).Equal(dayOf(from-1))
	}
	return from%3600 == 0 && to%3600 == 0 && dayOf(from).Equal(dayOf(to))
}

var calendarDays = map[string]int{"1w": 7, "1mo": 31, "3mo": 92, "1y": 366}

// agrees reports whether DuckDB has the same bucket as the one that a node has started at a time.
func (z *zone) agrees(b bucket, start time.Time) bool {
	year := start.UTC().Year()
	switch {
	case year < gregorianFrom || year >= gregorianUntil:
		return false
	case z == utc:
		return true
	case year < zonesFrom || year >= zonesUntil:
		return false
	}

	// The rules may differ anywhere between two samples.
	first, end := start.Add(-sampleEvery), start.Add(sampleEvery).AddDate(0, 0, 1+calendarDays[b.calendar])
	i, _ := slices.BinarySearchFunc(z.irregular, first, time.Time.Compare)
	return i == len(z.irregular) || z.irregular[i].After(end)
}
