package folders

import (
	"testing"
	"time"
)

func instant(text string) int64 { return must(time.Parse(time.RFC3339, text)).UnixMicro() }

func TestPeriodsFollowTheLocalClock(t *testing.T) {
	const hourly, daily, monthly = "{yyyy}-{MM}-{dd}/{HH}", "{yyyy}-{MM}-{dd}", "{yyyy}-{MM}"
	for _, c := range []struct{ path, zone, at, folder, start, end string }{
		{hourly, "", "2027-01-04T10:59:59.999999Z", "2027-01-04/10", "2027-01-04T10:00:00Z", "2027-01-04T11:00:00Z"},
		{hourly, "", "1969-12-31T23:59:59.5Z", "1969-12-31/23", "1969-12-31T23:00:00Z", "1970-01-01T00:00:00Z"},
		{hourly, "+05:45", "2027-01-04T10:00:00Z", "2027-01-04/15", "2027-01-04T09:15:00Z", "2027-01-04T10:15:00Z"},
		{hourly, "Europe/Berlin", "2026-10-25T01:30:00Z", "2026-10-25/02", "2026-10-25T00:00:00Z", "2026-10-25T02:00:00Z"},
		{hourly, "Europe/Berlin", "2027-03-28T01:00:00Z", "2027-03-28/03", "2027-03-28T01:00:00Z", "2027-03-28T02:00:00Z"},
		{daily, "Europe/Berlin", "2026-10-25T12:00:00Z", "2026-10-25", "2026-10-24T22:00:00Z", "2026-10-25T23:00:00Z"},
		{monthly, "America/New_York", "2028-03-01T04:00:00Z", "2028-02", "2028-02-01T05:00:00Z", "2028-03-01T05:00:00Z"},
	} {
		calendar := must(newCalendar(c.path, c.zone))
		got := calendar.periodOf(instant(c.at))
		if got != (span{instant(c.start), instant(c.end)}) || calendar.folderOf(got) != c.folder {
			t.Errorf("%+v: got %s, from %s to %s", c, calendar.folderOf(got), timeText(got.Start), timeText(got.End))
		}
	}
}

// These clocks go back by two hours, by half an hour, at a quarter to the hour, and at midnight. Samoa
// skipped a day.
func TestNoFolderHasTwoPeriods(t *testing.T) {
	for zone, around := range map[string]string{
		"Antarctica/Troll": "2026-10-25", "Australia/Lord_Howe": "2027-04-03", "Pacific/Chatham": "2027-04-03",
		"America/Havana": "2026-11-01", "Pacific/Apia": "2011-12-30",
	} {
		for _, path := range []string{"{yyyy}-{MM}-{dd}/{HH}", "{yyyy}-{MM}-{dd}"} {
			calendar, from := must(newCalendar(path, zone)), instant(around+"T00:00:00Z")-day
			for period := calendar.periodOf(from); period.Start < from+3*day; {
				next := calendar.periodOf(period.End)
				isLater := calendar.folderOf(next) > calendar.folderOf(period)
				if next.Start != period.End || !isLater || calendar.periodOf(next.End-1) != next {
					t.Fatalf("%s: %s %+v is followed by %s %+v", zone, calendar.folderOf(period), period, calendar.folderOf(next), next)
				}
				period = next
			}
		}
	}
}

func TestDailyRunsStayAtMidnight(t *testing.T) {
	calendar := must(newCalendar("{yyyy}-{MM}-{dd}", "Europe/Berlin"))
	for after, want := range map[string]string{
		"2026-10-24T22:00:03Z": "2026-10-25T23:00:00Z",
		"2027-03-27T23:00:03Z": "2027-03-28T22:00:00Z",
	} {
		if got := timeText(calendar.nextRun(instant(after), 24*time.Hour)); got != want {
			t.Errorf("after %s: got %s, want %s", after, got, want)
		}
	}
}
