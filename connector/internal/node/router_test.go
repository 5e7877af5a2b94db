package node

import (
	"testing"

	"nyala/connector/catalog"
	"nyala/store/schema"
)

// A replica of an older release would skip a packed entry as malformed.
func TestEntriesArePackedFromTheirFormat(t *testing.T) {
	r, tables := &router{}, []*catalog.Table{{TableSpec: catalog.TableSpec{Name: "t", Schema: &schema.Schema{}}}}
	for _, format := range []int{catalog.FormatGuards, catalog.FormatJobs} {
		view, want := &catalog.Snapshot{Format: format, Tables: tables}, format == catalog.FormatJobs
		if l, err := r.layoutIn(view, "t"); err != nil || l.Packs != want {
			t.Errorf("format %d: got %+v and %v, want Packs to be %t", format, l, err, want)
		}
	}
}
