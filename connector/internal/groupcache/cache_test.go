package groupcache

import "testing"

func withSpaceFor(entries int64) *Cache {
	c := new(Cache)
	c.SetLimit(entries * entryBytes)
	return c
}

func TestLeastRecentlyUsedEntryIsEvicted(t *testing.T) {
	c := withSpaceFor(3)
	a := c.Begin()
	for first := range 3 {
		a.Put(Key{First: first}, &Entry{})
	}
	a.Get(Key{First: 0})
	a.Put(Key{First: 2}, &Entry{}) // which replaces one
	a.Put(Key{First: 3}, &Entry{})
	for first, want := range []bool{true, false, true, true} {
		if got := a.Get(Key{First: first}) != nil; got != want {
			t.Errorf("entry %d is cached: got %v, want %v", first, got, want)
		}
	}

	c.SetLimit(entryBytes)
	if got := c.Stats().Bytes; got != entryBytes || a.Get(Key{First: 3}) == nil {
		t.Errorf("got %d bytes, want only the last entry", got)
	}
}

func TestOneReadCannotTakeOverTheCache(t *testing.T) {
	c := withSpaceFor(4)
	other := c.Begin()
	other.Put(Key{First: 1}, &Entry{})

	large := c.Begin()
	large.Put(Key{First: 2}, &Entry{Members: make([]uint64, 3*entryBytes/8)})
	if large.HasSpace() || !other.HasSpace() || other.Get(Key{First: 1}) == nil {
		t.Errorf("got %+v, want only the entry of the other read, and only that one may add more", c.Stats())
	}
}
