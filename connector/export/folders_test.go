package export

import (
	"testing"

	"nyala/store/schema"
)

func TestFolderNames(t *testing.T) {
	for _, c := range []struct {
		kind   schema.Kind
		every  int64
		low    int64
		column string // the range column
		other  string // another column of the table
		want   string
	}{
		{schema.Timestamp, day, november20, "event_time", "url", "event_time_day=2026-11-20"},
		{schema.Timestamp, 7 * day, november20, "event_time", "url", "event_time_from=2026-11-20"},
		{schema.Timestamp, hour, november20 + hour, "event_time", "url", "event_time_hour=2026-11-20T01-00-00"},
		{schema.Timestamp, minute, november20 + hour, "event_time", "url", "event_time_minute=2026-11-20T01-00-00"},
		{schema.Timestamp, 6 * hour, november20, "event_time", "url", "event_time_from=2026-11-20T00-00-00"},
		{schema.Timestamp, 1_500_000, november20 + 1_500_000, "event_time", "url", "event_time_from=2026-11-20T00-00-01.5"},
		{schema.Date, 1, 20777, "on", "url", "on_day=2026-11-20"},
		{schema.Date, 30, 20777, "on", "url", "on_from=2026-11-20"},
		{schema.Int64, 1000, -1000, "id", "url", "id_from=-1000"},
		// The key differs from every column name, ignoring case, and does not start with a
		// character that engines skip.
		{schema.Timestamp, day, november20, "event_time", "Event_Time_Day", "event_time_day_folder=2026-11-20"},
		{schema.Timestamp, day, november20, "__ts", "ts_day", "ts_day_folder=2026-11-20"},
		{schema.Timestamp, day, november20, "_", "url", "day=2026-11-20"},
	} {
		s := eventSchema(c.every)
		s.Columns[0].Type.Kind, s.Columns[0].Name, s.Columns[2].Name = c.kind, c.column, c.other
		if got := folder(s, c.low); got != c.want {
			t.Errorf("%s of type %s every %d from %d: got %s, want %s", c.column, s.Columns[0].Type, c.every, c.low, got, c.want)
		}
	}
	if got := folder(&schema.Schema{}, 0); got != "" {
		t.Errorf("without ranges: got %q", got)
	}
}
