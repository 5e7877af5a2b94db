package catalog

import (
	"fmt"
	"testing"
)

// TestWritersAreBounded: requests begin in order and one at a time, and old ones are forgotten.
func TestWritersAreBounded(t *testing.T) {
	c := &change{base: &Snapshot{Format: 5, Tables: []*Table{{ID: 1}}}, now: 1000}
	begin := func(name string, sequence int64, want Code) {
		t.Helper()
		if got := (BeginWrite{Table: 1, Writer: name, Sequence: sequence, Rows: 10}).apply(c); got.Code != want {
			t.Fatalf("write %d of %s: got %v, want %v", sequence, name, got.Code, want)
		}
	}
	for i := range int64(50) {
		begin("a", i, Done)
		begin("a", i+1, Conflict)
		FinishWrite{Table: 1, Writer: "a", Sequence: i, Timestamp: 7}.apply(c)
		FinishWrite{Table: 1, Writer: "a", Sequence: i, Timestamp: 8}.apply(c)
		begin("a", i, Conflict)
	}
	if n := len(c.view().Tables[0].Writer("a").Writes); n != WritesKept {
		t.Errorf("got %d writes, want %d", n, WritesKept)
	}
	for i := range activeWriters {
		begin(fmt.Sprint(i), 0, Done)
	}
	table, want := c.view().Tables[0], Write{Sequence: 49, Rows: 10, First: 1490, Timestamp: 7}
	if got := table.Writer("a").Writes; len(got) != 1 || got[0] != want {
		t.Errorf("got %+v, want %+v alone", got, want)
	}
	table.Writers = append(make([]Writer, WritersMax-len(table.Writers)), table.Writers...)
	begin("new", 0, Conflict)
	begin("a", 50, Done)
}
