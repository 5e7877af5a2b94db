package replicas

import (
	"testing"

	"nyala/connector/catalog"
	"nyala/store"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// The previous release rejects a Freeze that names a format.
func TestFirstFormatUntilAllNodesAreUpgraded(t *testing.T) {
	for format, want := range map[int]rowset.Format{7: rowset.FirstFormat, 8: rowset.SmallPages} {
		if got := formatOf(&catalog.Snapshot{Format: format}, store.Spec{Schema: &schema.Schema{}}); got != want {
			t.Errorf("data format %d: got %s, want %s", format, got, want)
		}
	}
}
