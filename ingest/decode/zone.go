package decode

// Time zones, which come from zoneinfo.zip and so are the same on every machine.

import (
	"archive/zip"
	_ "embed" // for zoneinfo
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
)

// zoneinfo is the IANA time zone database, release 2025c, from Go's lib/time. time.LoadLocation
// would prefer the machine's files, which differ between nodes, and a record must become the same row
// on each. A newer database changes the outcomes of records, like any other change of the decoder.
//
//go:embed zoneinfo.zip
var zoneinfo string

// ZoneRelease names that database.
const ZoneRelease = "2025c"

var openZones = sync.OnceValues(func() (*zip.Reader, error) {
	return zip.NewReader(strings.NewReader(zoneinfo), int64(len(zoneinfo)))
})

// LoadZone loads a time zone by its IANA name, or creates one from an offset such as +05:30. An
// empty name means none.
func LoadZone(name string) (*time.Location, error) {
	if name == "" {
		return nil, nil
	}
	if name[0] == '+' || name[0] == '-' {
		if east, rest, ok := offset([]byte(name)); ok && len(rest) == 0 {
			return time.FixedZone(name, int(east)), nil
		}
	}

	// time.LoadLocation would prefer the machine's files, which may differ between nodes.
	files, err := openZones()
	if err != nil {
		return nil, err
	}
	for _, file := range files.File {
		if file.Name != name || strings.HasSuffix(name, "/") {
			continue
		}
		reader, err := file.Open()
		if err != nil {
			return nil, err
		}
		defer reader.Close()
		data, err := io.ReadAll(reader)
		if err != nil {
			return nil, err
		}
		return time.LoadLocationFromTZData(file.Name, data)
	}
	return nil, fmt.Errorf("%q is not a time zone, want a name such as Europe/Berlin, America/New_York or UTC, or an offset such as +05:30",
		name)
}

// inZone converts a local time in the zone to UTC. Both are seconds since 1970.
//
// Daylight saving changes are ambiguous. A local time that occurs twice resolves to the first. A
// skipped one uses the offset from before the change, so 02:30 becomes 03:30. java.time does the
// same.
func inZone(local int64, zone *time.Location) int64 {
	// day exceeds any offset, so local-day is before a change and local+day is after it.
	const day = 26 * 3600
	before, after := offsetAt(local-day, zone), offsetAt(local+day, zone)
	if offsetAt(local-before, zone) != before && offsetAt(local-after, zone) == after {
		return local - after
	}
	return local - before
}

// offsetAt returns the zone's offset from UTC at a time, in seconds.
func offsetAt(at int64, zone *time.Location) int64 {
	_, offset := time.Unix(at, 0).In(zone).Zone()
	return int64(offset)
}
