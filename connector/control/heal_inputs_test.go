package control

import (
	"maps"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// TestRates: n2 is catching up on tablet 2, has restarted tablet 3, and has received tablet 4.
func TestRates(t *testing.T) {
	type bytes = map[uint64]int64
	reportsOf := func(n1, n2 bytes) Nodes {
		return Nodes{Said: map[string]api.Local{"n1": {Applied: n1}, "n2": {Applied: n2}}}
	}
	before := reportsOf(bytes{2: 500, 3: 500}, bytes{2: 0, 3: 500})
	got := reportsOf(bytes{2: 600, 3: 700}, bytes{2: 600, 3: 10, 4: 900}).ratesSince(before, 10*time.Second)
	if want := (map[catalog.TabletID]int64{2: 10, 3: 20}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
