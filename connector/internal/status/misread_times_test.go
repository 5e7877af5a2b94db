package status

import (
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/store/batch"
	"nyala/store/schema"
)

func TestNoteAboutMisreadTimesEndsAfterADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &schema.Schema{Columns: []schema.Column{{ID: 4, Name: "seen", Type: schema.Type{Kind: schema.Timestamp}}}}
		view := &catalog.Snapshot{Tables: []*catalog.Table{{ID: 7, TableSpec: catalog.TableSpec{Name: "events", Schema: s}}}}
		builder := batch.NewBuilder(s.Columns, 1)
		builder.Columns[0].AppendInt(1_795_000_001_000)
		rows := builder.View()
		var m MisreadTimes
		m.Inspect(7, &rows)
		m.Inspect(8, &rows) // a table that has been dropped since
		time.Sleep(23 * time.Hour)
		oneLine(t, m.notes(view), "column seen of events", "1970", "timestamp_unit")
		time.Sleep(2 * time.Hour)
		if got := m.notes(view); got != nil {
			t.Errorf("after 25 hours: got %q", got)
		}
	})
}
