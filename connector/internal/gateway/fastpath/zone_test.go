package fastpath

import (
	"encoding/json"
	"regexp"
	"testing"
	"time"

	"nyala/ingest/decode"
)

// duckDBWith answers the query for a zone's offsets with the rules of any zone.
func duckDBWith(t *testing.T, rules string) func(string) (string, error) {
	zone, err := decode.LoadZone(rules)
	if err != nil {
		t.Fatal(err)
	}
	return func(sql string) (string, error) {
		var samples []int64
		if err := json.Unmarshal([]byte(regexp.MustCompile(`\[[-\d,]+\]`).FindString(sql)), &samples); err != nil {
			return "", err
		}
		offsets := make([]int, len(samples))
		for i, seconds := range samples {
			_, offsets[i] = time.Unix(seconds, 0).In(zone).Zone()
		}
		printed, err := json.Marshal(offsets)
		return string(printed), err
	}
}

func TestOnlyDuckDBRoundsNearUnusualChangesOfTheClocks(t *testing.T) {
	for _, c := range []struct {
		zone, inDuckDB, day string
		agrees              bool
	}{
		{"Europe/Berlin", "Europe/Berlin", "2025-10-26", true},
		{"America/Santiago", "America/Santiago", "2025-09-07", true}, // it skips midnight
		{"Asia/Kathmandu", "Asia/Kathmandu", "2025-10-26", true},
		{"America/Havana", "America/Havana", "2025-07-01", true},
		{"America/Havana", "America/Havana", "2025-11-02", false},           // it repeats midnight
		{"America/Nuuk", "America/Nuuk", "2025-03-29", false},               // it skips the last hour of a day
		{"Australia/Lord_Howe", "Australia/Lord_Howe", "2025-10-05", false}, // its clocks move by half an hour
		{"Europe/Berlin", "Europe/Berlin", "1950-01-01", false},
		{"Europe/Berlin", "Africa/Lagos", "2025-01-15", true},
		{"Europe/Berlin", "Africa/Lagos", "2025-07-01", false}, // DuckDB has other rules
	} {
		z, err := compareZone(c.zone, duckDBWith(t, c.inDuckDB))
		if err != nil {
			t.Fatal(err)
		}
		day, _ := time.Parse(time.DateOnly, c.day)
		if got := z.agrees(bucket{width: daySeconds}, day); got != c.agrees {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
