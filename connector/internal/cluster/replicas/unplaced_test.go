package replicas

import (
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
)

// TestSmallReplicasAreDeletedTogether: beside 10,000 tablets, one that has moved is not worth a save of the catalog.
func TestSmallReplicasAreDeletedTogether(t *testing.T) {
	const tablets = 10_000
	for name, c := range map[string]struct {
		change func(r *Set, view *catalog.Snapshot)
		count  int
		due    bool
	}{
		"small":     {change: func(*Set, *catalog.Snapshot) {}},
		"many":      {change: func(*Set, *catalog.Snapshot) {}, count: leftoversMax, due: true},
		"large":     {change: func(r *Set, _ *catalog.Snapshot) { r.leftovers.bytes = 10 << 20 }, due: true},
		"later":     {change: func(*Set, *catalog.Snapshot) { time.Sleep(leftoverWaitMax) }, due: true},
		"dropped":   {change: func(_ *Set, view *catalog.Snapshot) { view.Tablets = view.Tablets[1:] }, due: true},
		"recovered": {change: func(_ *Set, view *catalog.Snapshot) { view.Tablets[0].Recovered = &catalog.Recovered{} }, due: true},
		"purge":     {change: func(_ *Set, view *catalog.Snapshot) { view.Nodes[0].PurgeDue = 7 }, due: true},
		"full disk": {change: func(r *Set, _ *catalog.Snapshot) { r.DiskFull = func() string { return "full" } }, due: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			view := &catalog.Snapshot{Nodes: []*catalog.Node{{Name: "n1"}}}
			var ids []catalog.TabletID
			for id := range catalog.TabletID(tablets) {
				view.Tablets = append(view.Tablets, &catalog.Tablet{ID: id + 2})
				ids = append(ids, id+2)
			}
			r := &Set{self: catalog.Member{Node: "n1"}, leftovers: leftovers{bytes: 2000, deleted: time.Now()}}
			r.DiskFull = func() string { return "" }
			c.change(r, view)
			if got := r.deletionIsDue(view, ids[:max(c.count, 1)]); got != c.due {
				t.Errorf("%s: got %v, want %v", name, got, c.due)
			}
		})
	}
}
