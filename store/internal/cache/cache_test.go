package cache

import (
	"math/rand/v2"
	"sync"
	"testing"
)

const kib = 1024 - entryBytes // a value that takes 1 KiB with its entry

func withLimit(kibs int64) *Cache {
	c := new(Cache)
	c.SetLimit(kibs << 10)
	return c
}

// use reads all slots as a client does, and returns the numbers of hits and loads.
func use(c *Cache, slots []Slot[int], class Class) (hits, loads int) {
	for i := range slots {
		if slots[i].Get() != nil {
			hits++
		} else if c.Admits(kib, class) {
			slots[i].Put(c, &i, kib, class)
			loads++
		}
	}
	return hits, loads
}

func held(slots []Slot[int]) (n int) {
	for i := range slots {
		if _, ok := slots[i].Class(); ok {
			n++
		}
	}
	return n
}

func TestPutNeverLeavesTheOldValue(t *testing.T) {
	c := withLimit(8)
	var s Slot[int]
	for _, decline := range []func(){s.Drop, func() { s.Put(nil, new(3), 1, Index) }, func() { s.Put(c, new(3), 9<<10, Index) },
		func() { s.Put(c, new(3), 2<<10, Page) }, func() { c.SetLimit(0) }} {
		s.Put(c, new(1), 1, Index)
		s.Put(c, new(2), kib, Index)
		if *s.Get() != 2 || c.Bytes() != 1024 {
			t.Fatalf("got %d in %d bytes, want 2 in 1024", *s.Get(), c.Bytes())
		}
		decline()
		if s.Get() != nil || c.Bytes() != 0 {
			t.Fatalf("got %v in %d bytes, want nothing", s.Get(), c.Bytes())
		}
	}
}

func TestFullCacheKeepsItsFilters(t *testing.T) {
	c, a, b, class := withLimit(64), make([]Slot[int], 100), make([]Slot[int], 100), Filter(0.01, 1<<20)
	use(c, a, class)
	for range 300 {
		hits, loads := use(c, a, class)
		if _, similar := use(c, b, class+1); hits != 64 || loads+similar != 0 {
			t.Fatalf("got %d hits and %d loads, want 64 and none", hits, loads+similar)
		}
	}
}

func TestHigherClassesDisplaceAllButAnEighthOfPages(t *testing.T) {
	c, pages := withLimit(64), make([]Slot[int], 64)
	use(c, pages, Page)
	for _, class := range []Class{Block, Filter(0.1, 1<<20), Filter(0.1, 1<<18), Index} {
		slots := make([]Slot[int], 64)
		use(c, slots, class)
		if held(slots) != 56 || held(pages) != 8 {
			t.Errorf("class %d: got %d entries and %d pages, want 56 and 8", class, held(slots), held(pages))
		}
	}
}

func TestUnusedEntriesAgeOut(t *testing.T) {
	for _, class := range []Class{Page, Block, Filter(1, 1<<20)} {
		c, old, wanted := withLimit(64), make([]Slot[int], 64), make([]Slot[int], 60)
		use(c, old, Index)
		for range 500 {
			use(c, old[62:], Index)
			use(c, wanted, class)
		}
		if held(wanted) != 60 || held(old) != 2 {
			t.Errorf("class %d: got %d new and %d old entries, want 60 and 2", class, held(wanted), held(old))
		}
	}
}

func TestChildrenLeaveWithTheirParent(t *testing.T) {
	c := withLimit(32)
	var parents [4]Slot[[16]Slot[int]]
	var group sync.WaitGroup
	for seed := range uint64(4) {
		group.Go(func() {
			r := rand.New(rand.NewPCG(seed, 1))
			for range 5000 {
				s := &parents[r.IntN(len(parents))]
				v := s.Get()
				parent := s.Parent(v)
				if v == nil || r.IntN(30) == 0 {
					c.SetLimit(r.Int64N(64 << 10))
					s.Put(c, new([16]Slot[int]), kib, Index)
				}
				if v != nil {
					v[r.IntN(len(v))].PutUnder(parent, new(1), kib, Class(r.IntN(int(Index))))
				}
			}
		})
	}
	group.Wait()
	for i := range parents {
		parents[i].Drop()
	}
	if c.Bytes() != 0 {
		t.Errorf("got %d bytes without a parent, want 0", c.Bytes())
	}
}
