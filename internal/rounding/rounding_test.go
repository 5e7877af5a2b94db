package rounding_test

import (
	"testing"
	"time"
	_ "time/tzdata" // the machine may lack the zones

	"nyala/internal/rounding"
)

func zoneNamed(t *testing.T, name string) *time.Location {
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

func TestPeriodsFollowTheLocalClock(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		zone     string
		every    time.Duration
		at, want string
	}{
		{"UTC", time.Hour, "2026-03-01T10:59:59.999999Z", "2026-03-01T10:00:00Z"},
		{"UTC", day, "1969-12-31T23:59:59Z", "1969-12-31T00:00:00Z"},
		{"UTC", 7 * day, "2026-03-01T10:00:00Z", "2026-02-23T00:00:00Z"},
		{"Asia/Kathmandu", time.Hour, "2026-03-01T10:20:00+05:45", "2026-03-01T10:00:00+05:45"},
		{"Europe/Berlin", time.Hour, "2026-10-25T02:30:00+02:00", "2026-10-25T02:00:00+02:00"},
		{"Europe/Berlin", time.Hour, "2026-10-25T02:30:00+01:00", "2026-10-25T02:00:00+01:00"},
		{"Europe/Berlin", day, "2026-10-25T23:59:00+01:00", "2026-10-25T00:00:00+02:00"},
		{"Europe/Berlin", day, "2026-03-29T23:59:00+02:00", "2026-03-29T00:00:00+01:00"},
		{"Europe/Berlin", 2 * time.Hour, "2026-03-29T03:30:00+02:00", "2026-03-29T03:00:00+02:00"}, // 02:00 was skipped
		{"Europe/Berlin", 7 * day, "2026-10-25T23:59:00+01:00", "2026-10-19T00:00:00+02:00"},
		{"America/Havana", day, "2026-11-01T00:30:00-05:00", "2026-11-01T00:00:00-04:00"}, // midnight came twice
		{"America/Havana", day, "2026-03-08T12:00:00-04:00", "2026-03-08T01:00:00-04:00"}, // and was skipped
		{"Australia/Lord_Howe", time.Hour, "2026-04-05T01:45:00+10:30", "2026-04-05T01:00:00+11:00"},
		{"America/New_York", day, "2200-12-31T22:00:00-05:00", "2200-12-31T00:00:00-05:00"},
	} {
		at, _ := time.Parse(time.RFC3339, c.at)
		want, _ := time.Parse(time.RFC3339, c.want)
		if got := rounding.New(c.every.Microseconds(), zoneNamed(t, c.zone)).Time(at.UnixMicro()); got != want.UnixMicro() {
			t.Errorf("%+v: got %s", c, time.UnixMicro(got).UTC())
		}
	}
}

// A row can be read and written back only if rounding its time again changes nothing.
func TestEachTimeBelongsToOnePeriod(t *testing.T) {
	const step = 15 * time.Minute
	zones := []string{"Europe/Berlin", "America/Havana", "America/Sao_Paulo", "Australia/Lord_Howe", "Pacific/Apia", "Africa/Casablanca"}
	for _, name := range zones {
		zone := zoneNamed(t, name)
		for _, every := range []time.Duration{step, time.Hour, 2 * time.Hour, 6 * time.Hour, 24 * time.Hour, 7 * 24 * time.Hour} {
			r, previous := rounding.New(every.Microseconds(), zone), int64(0)
			for at := time.Date(2011, 1, 1, 0, 0, 0, 0, zone); at.Year() < 2012; at = at.Add(step) {
				start := r.Time(at.UnixMicro())
				if previous != 0 && start != previous && start != at.UnixMicro() || r.Time(start) != start {
					t.Fatalf("%s in %s: the period of %s starts at %s", every, name, at, time.UnixMicro(start).In(zone))
				}
				if got := time.Unix(r.LocalDay(at.UnixMicro())*86400, 0).UTC(); got.YearDay() != at.YearDay() {
					t.Fatalf("%s: got the date %s", at, got)
				}
				previous = start
			}
		}
	}
}

func TestOnlyLengthsThatRepeatEachDayOrWeekAreValid(t *testing.T) {
	for every, want := range map[time.Duration]bool{time.Second: true, 90 * time.Minute: true, 7 * 24 * time.Hour: true,
		0: false, -time.Hour: false, time.Millisecond: false, 7 * time.Hour: false, 30 * 24 * time.Hour: false} {
		if rounding.Valid(every.Microseconds()) != want {
			t.Errorf("%s: want %t", every, want)
		}
	}
}
