package store

import (
	"bytes"
	"math/rand/v2"
	"path"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/batch"
	"nyala/store/vfs"
)

// evict evicts the keys of a few DiskRowSets of a replica, and reloads those of one. It uses its
// own random source, so that it does not change a seed's other choices.
func (m *model) evict(r *modelReplica) {
	rng := rand.New(rand.NewPCG(m.seed, uint64(len(m.log))))
	for _, d := range r.tablet.mu.disks {
		if rng.IntN(3) == 0 {
			r.tablet.evict(d, rng.IntN(2) == 0)
		}
	}
	s := r.tablet.stateNow()
	if d, size := r.tablet.keysToReload(&s); d != nil {
		if err := r.tablet.loadKeys(d, size); err != nil {
			m.t.Fatal(err)
		}
	}
}

// evictTablet returns a tablet whose DiskRowSets have per event rows each, and their entries.
func evictTablet(t *testing.T, disks, per int) (*Tablet, []Entry) {
	tablet := benchTablet(t, eventSchema())
	tablet.manager.cancel() // tests change its options, and call evict themselves
	<-tablet.manager.done
	all := eventEntries(eventSchema(), disks*per, per, true)
	for k := range disks {
		tablet.Apply(numbered(tablet, all[k:k+1]))
		flushNow(t, tablet)
		for i := range tablet.mu.disks[k].ranges { // as after a start, each is searched for all keys in its ranges
			tablet.mu.disks[k].ranges[i].parts = keyParts{}
		}
	}
	m := tablet.manager
	m.mu.tablets[tablet.spec.ID] = tablet
	for range 1000 { // until the heat has decayed
		m.evict()
	}
	return tablet, all
}

// evicted returns the DiskRowSets whose keys are evicted, and those whose filters are.
func evicted(t *Tablet) (keys, filters []int) {
	for i, d := range t.mu.disks {
		k, f := d.Evicted()
		if k {
			keys = append(keys, i)
		}
		if f {
			filters = append(filters, i)
		}
	}
	return keys, filters
}

// The coldest keys are evicted first, the oldest on a tie, and no more than necessary. Only unused
// filters are evicted. The accounting matches the memory held.
func TestEvictColdest(t *testing.T) {
	const disks, per = 6, 2000
	tablet, all := evictTablet(t, disks, per)
	m := tablet.manager
	check := func(what string, keys, filters []int) {
		t.Helper()
		if k, f := evicted(tablet); !slices.Equal(k, keys) || !slices.Equal(f, filters) {
			t.Errorf("%s: keys of %v and filters of %v are evicted, want %v and %v", what, k, f, keys, filters)
		}
		if got, want := tablet.mu.resident, residentBytes(tablet.mu.disks); got != want {
			t.Errorf("%s: %d bytes are counted, %d are held", what, got, want)
		}
		if got := m.budget.Usage().Resident; got != tablet.mu.resident {
			t.Errorf("%s: the budget has %d bytes, want %d", what, got, tablet.mu.resident)
		}
	}
	half := tablet.mu.disks[0].MemoryBytes() / 2
	check("memory is available", nil, nil)
	tablet.Apply(numbered(tablet, all[disks-1:])) // all its keys are in the newest rowset
	m.options.KeysBytes = tablet.mu.resident - half
	m.evict()
	check("one has to go", []int{0}, []int{0})
	tablet.Apply(numbered(tablet, all[:1])) // these keys are also looked up in all the others
	m.options.KeysBytes = tablet.mu.resident - half
	m.evict()
	check("hot keys may use more memory", []int{0}, nil)
	m.options.KeysBytes = (tablet.mu.resident - half) / 5 * 3
	m.evict()
	check("all are hot", []int{0, 1}, nil)
}

// Hot keys do not block a compaction. Only a compaction can free the memory of the rows that their
// updates delete.
func TestHotKeysYieldToCompaction(t *testing.T) {
	tablet, all := evictTablet(t, 6, 2000)
	m := tablet.manager
	tablet.Apply(numbered(tablet, all[:1]))
	used := m.budget.Usage()
	m.options.KeysBytes = used.Resident / 4 * 3
	m.evict()
	if keys, _ := evicted(tablet); len(keys) > 0 {
		t.Fatalf("keys of %v are evicted before the merge", keys)
	}
	limit := m.budget.limit/4*3 - m.options.KeysBytes
	if !m.canReserve(limit-used.Rows) || m.canReserve(limit-used.Rows+1) {
		t.Errorf("want memory for a compaction of %d bytes, and no more", limit-used.Rows)
	}
	m.budget.Lend(limit)
	defer m.budget.Lend(-limit)
	m.evict()
	if m.excess() > 0 {
		t.Errorf("keys keep %d bytes of the merge's", m.excess())
	}
}

// If the excess is more than can be evicted, everything is evicted, and all keys are still found.
func TestEvictAll(t *testing.T) {
	const disks, per = 5, 1000
	tablet, all := evictTablet(t, disks, per)
	m := tablet.manager
	m.options.KeysBytes = 1
	m.evict()
	if got, want := tablet.mu.resident, residentBytes(tablet.mu.disks); got != want {
		t.Errorf("%d bytes are counted, %d are held", got, want)
	}
	if keys, filters := evicted(tablet); len(keys) != disks || len(filters) != disks {
		t.Fatalf("keys of %v and filters of %v are evicted, want of all %d", keys, filters, disks)
	}
	for i, r := range tablet.Apply(numbered(tablet, all)) {
		if r, err := ParseResult(r); err != nil || r.Outcome != Applied {
			t.Fatal(i, r, err)
		}
	}
	alive := 0
	for _, d := range tablet.mu.disks {
		alive += int(d.rows) - int(d.deletions.count.Load())
	}
	if alive != 0 {
		t.Errorf("%d rows of files are alive, which were written again", alive)
	}
	if _, filters := evicted(tablet); len(filters) != 0 {
		t.Errorf("filters of %v are not loaded after %d or more lookups", filters, per)
	}
}

// Keys that were evicted while unused are reloaded once updates need them, as far as memory allows.
func TestEvictedKeysAreReloaded(t *testing.T) {
	const disks, per = 4, 2000
	tablet, all := evictTablet(t, disks, per)
	m := tablet.manager
	limit := m.options.KeysBytes
	m.options.KeysBytes = 1
	m.evict()
	check := func(what string, want ...int) {
		t.Helper()
		for more := true; more; {
			var err error
			if more, err = tablet.step(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if keys, _ := evicted(tablet); !slices.Equal(keys, want) {
			t.Errorf("%s: keys of %v are evicted, want %v", what, keys, want)
		}
		if got, held := m.budget.Usage().Resident, residentBytes(tablet.mu.disks)+tablet.mu.directory.bytes(); got != held ||
			tablet.mu.resident != held {
			t.Errorf("%s: the budget counts %d bytes and the tablet %d, %d are held", what, got, tablet.mu.resident, held)
		}
	}
	m.options.KeysBytes = limit
	check("no lookups", 0, 1, 2, 3)
	tablet.Apply(numbered(tablet, all[disks-1:])) // all its keys are in the newest rowset
	m.options.KeysBytes = 1
	check("no free memory", 0, 1, 2, 3)
	m.options.KeysBytes = limit
	check("they are missed", 0, 1, 2)
}

// A tablet whose keys do not fit in memory opens with the keys of its newest files.
func TestEvictedAtStart(t *testing.T) {
	mem := vfs.NewMem()
	s := newSingle(t, mem)
	for i := range int64(6) {
		s.apply(pairs(batch.Upsert, i, i), 100+i)
		s.flush(0)
	}
	size := residentBytes(s.mu.disks)
	m, err := NewManager(ManagerOptions{FS: mem, Dir: s.manager.options.Dir, KeysBytes: size - 1})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	again, err := m.load(s.spec, 0)
	if err != nil {
		t.Fatal(err)
	}
	if keys, filters := evicted(again); !slices.Equal(keys, []int{0}) || !slices.Equal(filters, keys) {
		t.Errorf("keys of %v and filters of %v are evicted, want of the oldest", keys, filters)
	}
	if got, want := m.budget.Usage().Resident, residentBytes(again.mu.disks); got != want {
		t.Errorf("%d bytes are counted, want %d", got, want)
	}
}

// A key file that is corrupted after its eviction is read from another replica during Apply, and
// repaired.
func TestEvictedKeysDamaged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{FlushBytes: 1 << 30, FlushAge: time.Hour, KeysBytes: 1})
		if _, err := g.propose(t.Context(), 0, pairs(batch.Upsert, 1, 1, 2, 2)); err != nil {
			t.Fatal(err)
		}
		if err := g.managers[0].Flush(t.Context(), 3); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // keys are evicted
		hurt := g.tablets[1]
		hurt.mu.RLock()
		mem, d := g.managers[1].options.FS, hurt.mu.disks[0]
		hurt.mu.RUnlock()
		name := path.Join(hurt.dir, keysName(d.id))
		good, err := vfs.ReadFile(mem, name)
		if err != nil {
			t.Fatal(err)
		}
		if keys, filter := d.Evicted(); !keys || !filter {
			t.Fatal("nothing is evicted")
		}
		bad := bytes.Clone(good)
		for i := len(bad) / 4; i < len(bad); i++ {
			bad[i] ^= 0x55
		}
		if err := vfs.ReplaceFile(mem, name, bad); err != nil {
			t.Fatal(err)
		}
		if err := d.RenewKeys(mem); err != nil { // as if the open file had been corrupted on disk
			t.Fatal(err)
		}
		synctest.Wait()
		d.unreadable = true // as if a reload had failed while no other replica responded
		if _, err := g.propose(t.Context(), 0, pairs(batch.Upsert, 1, 10)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if d.unreadable {
			t.Error("the keys of the repaired file would never be loaded")
		}
		if err := hurt.Err(); err != nil || d.deletions.count.Load() != 1 {
			t.Errorf("%v; %d rows of the file are dead, want 1", err, d.deletions.count.Load())
		}
		if got, err := vfs.ReadFile(mem, name); err != nil || !bytes.Equal(got, good) || hurt.Status().Damage != nil {
			t.Errorf("the file is still damaged: %v, %v", err, hurt.Status().Damage)
		}
		for _, m := range g.managers {
			if err := m.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}

// While a tablet is being opened, its keys never exceed the limit by more than one file's.
func TestEvictedWhileOpened(t *testing.T) {
	tablet, _ := evictTablet(t, 6, 2000)
	disks := tablet.mu.disks
	limit := residentBytes(disks) / 2
	o := opening{excess: -limit}
	for i, d := range disks {
		o.add(d)
		if residentBytes(disks[:i+1]) > limit {
			t.Errorf("%d rowsets hold %d bytes, want at most %d", i+1, residentBytes(disks[:i+1]), limit)
		}
	}
	if keys, _ := evicted(tablet); !slices.Equal(keys, []int{0, 1, 2, 3}) {
		t.Errorf("keys of %v are evicted, want those of the four oldest", keys)
	}
}
