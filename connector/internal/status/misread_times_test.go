package status

import (
	"strings"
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

func TestNoteAboutMisreadTimesWarnsOfAChangedKey(t *testing.T) {
	seen := schema.Column{ID: 4, Name: "seen", Type: schema.Type{Kind: schema.Timestamp}}
	for kind, warns := range map[schema.Kind]bool{schema.Timestamp: true, schema.Int64: false} {
		s := &schema.Schema{Columns: []schema.Column{{ID: 1, Name: "key", Type: schema.Type{Kind: kind}}, seen}, Key: []int{0}}
		view := &catalog.Snapshot{Tables: []*catalog.Table{{ID: 7, TableSpec: catalog.TableSpec{Name: "events", Schema: s}}}}
		var m MisreadTimes
		m.record(tableColumn{7, seen.ID})
		if note := m.notes(view)[0]; strings.Contains(note, "delete the old row") != warns {
			t.Errorf("with a key of %v: got %q", kind, note)
		}
	}
}
