package replicas

import (
	"slices"
	"testing"
	"time"

	"nyala/connector/catalog"
	"nyala/store"
	"nyala/store/vfs"
)

func TestSleepingTabletsStayOpenWithinTheirShareOfTheBudget(t *testing.T) {
	tablets, err := store.NewManager(store.ManagerOptions{FS: vfs.NewMem(), Dir: "d", MemoryBytes: 448 << 20}) // of a default node
	if err != nil {
		t.Fatal(err)
	}
	defer tablets.Close()
	r, now := &Set{Tablets: tablets}, time.Now()
	r.mu.asleep = map[catalog.TabletID]*asleepReplica{}
	open := func(id catalog.TabletID, rowSetBytes int64) {
		a := &asleepReplica{opened: make(chan struct{}), used: now}
		r.mu.asleep[id] = a
		r.charge(a, rowSetBytes)
		close(a.opened)
	}
	const year = 365 * 4
	for id := range catalog.TabletID(year) {
		open(id, 1000)
	}
	if closed, used := r.idleLocked(), tablets.Budget().Used(); len(closed) > 0 || used != year*asleepBytes {
		t.Errorf("%d tablets of a year are closed, and %d bytes are charged", len(closed), used)
	}
	open(year, r.asleepLimit()-r.mu.asleepBytes+asleepBytes)
	if closed := r.idleLocked(); !slices.Equal(closed, []catalog.TabletID{0, 1}) {
		t.Errorf("a tablet with many files displaces %d, want the first two", closed)
	}
	for id := range r.mu.asleep {
		r.takeAsleep(id)
	}
	if used := tablets.Budget().Used(); used != 0 || r.mu.asleepBytes != 0 {
		t.Errorf("%d and %d bytes stay charged", used, r.mu.asleepBytes)
	}
}
