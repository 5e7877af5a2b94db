package folders

// The periods of a path in a time zone.

import (
	"cmp"
	"sort"
	"time"

	"nyala/ingest/decode"
	"nyala/internal/folderpath"
)

// span is the time from Start until before End, in microseconds since 1970.
type span struct {
	Start int64 `json:"start"`
	End   int64 `json:"end"`
}

// calendar divides time into periods. A period is a span in which the path names one folder.
//
// Package rounding cannot do that, because it has no months, and makes two periods of the hour that
// occurs twice when daylight saving time ends.
type calendar struct {
	path folderpath.Template
	zone *time.Location
}

func newCalendar(path, zone string) (c calendar, err error) {
	if c.path, err = folderpath.Parse(path); err != nil {
		return c, err
	}
	c.zone, err = decode.LoadZone(cmp.Or(zone, "UTC"))
	return c, err
}

// clock returns what the local clock shows at a second since 1970, as a time in UTC. When the clock is
// set back, the result stands still until the clock has caught up. So no folder has two spans.
func (c calendar) clock(second int64) time.Time {
	reading := func(at time.Time) int64 {
		_, offset := at.Zone()
		return at.Unix() + int64(offset)
	}

	local := time.Unix(second, 0).In(c.zone)
	shown := reading(local)
	if changed, _ := local.ZoneBounds(); !changed.IsZero() {
		shown = max(shown, reading(changed.Add(-time.Second)))
	}
	return time.Unix(shown, 0).UTC()
}

// label identifies the period of a second. It never decreases.
func (c calendar) label(second int64) int64 {
	shown := c.clock(second)
	switch c.path.Unit() {
	case folderpath.Hour:
		return shown.Truncate(time.Hour).Unix()
	case folderpath.Day:
		return shown.Truncate(24 * time.Hour).Unix()
	default:
		return int64(shown.Year())*12 + int64(shown.Month())
	}
}

// periodSecondsMax exceeds the length of a month in which a zone repeats a day.
const periodSecondsMax = 33 * 24 * 60 * 60

// periodOf returns the period that contains a time.
func (c calendar) periodOf(at int64) span {
	second := time.UnixMicro(at).Unix()
	label := c.label(second)

	before := sort.Search(periodSecondsMax, func(i int) bool { return c.label(second-int64(i)-1) != label })
	after := sort.Search(periodSecondsMax, func(i int) bool { return c.label(second+int64(i)) != label })
	return span{Start: (second - int64(before)) * 1e6, End: (second + int64(after)) * 1e6}
}

// folderOf returns the folder of a period, relative to the destination.
func (c calendar) folderOf(period span) string { return c.path.Folder(c.clock(period.Start / 1e6)) }

// instantOf returns the time at which the local clock shows what a time in UTC shows.
func (c calendar) instantOf(shown time.Time) int64 {
	year, month, day := shown.Date()
	hour, minute, second := shown.Clock()
	return time.Date(year, month, day, hour, minute, second, 0, c.zone).UnixMicro()
}

// nextRun returns the first multiple of an interval on the local clock that is after a time.
func (c calendar) nextRun(after int64, every time.Duration) int64 {
	local := time.UnixMicro(after).In(c.zone)
	_, seconds := local.Zone()
	offset := time.Duration(seconds) * time.Second
	shown := local.UTC().Add(offset).Truncate(every).Add(every)

	// The offset may change before then, and a daily run must still be at midnight.
	if midnight := c.instantOf(shown); every%(24*time.Hour) == 0 && midnight > after {
		return midnight
	}
	return shown.Add(-offset).UnixMicro()
}
