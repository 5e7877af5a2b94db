package store

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestKeyTable fills a table with more DiskRowSets than it has groups. Each key must match its
// rowset's group, skipped keys must not match, and few absent keys may match.
func TestKeyTable(t *testing.T) {
	const disks, rows = 300, 100
	rng := rand.New(rand.NewPCG(1, 2))
	table := newKeyTable(disks * rows)
	var all []uint64
	number := map[uint64]uint16{}
	for range disks {
		d := &diskRowSet{}
		n := table.join(d)
		if !slices.Contains(table.group[n-1], d) {
			t.Fatalf("a DiskRowSet is not in group %d", n)
		}
		var hashes []uint64
		for range rows {
			h := rng.Uint64()
			hashes, number[h] = append(hashes, h), n
		}
		table.add(hashes, n)
		all = append(all, hashes...)
	}
	skip := make([]bool, len(all))
	for i := range skip {
		skip[i] = i%10 == 3
	}
	table.probeAll(all, skip)
	for i, h := range all {
		if got := slices.Contains(table.matches[number[h]-1], uint32(i)); got == skip[i] {
			t.Fatalf("key %d: matches its group: %v", i, got)
		}
	}
	clear(table.matches[:])
	absent := make([]uint64, 100_000)
	for i := range absent {
		absent[i] = rng.Uint64()
	}
	table.probeAll(absent, make([]bool, len(absent)))
	vain := 0
	for _, a := range table.matches {
		vain += len(a)
	}
	if vain > len(absent)/30 {
		t.Errorf("%d of %d absent keys are false positives", vain, len(absent))
	}
}

// TestKeysListed lists the keys of a tablet's DiskRowSets during writes. The memory must be
// accounted for, and overwritten rows must be marked deleted in their files.
func TestKeysListed(t *testing.T) {
	s := eventSchema()
	tablet := benchTablet(t, s)
	tablet.manager.listAlways = true
	const per = 1000
	all := eventEntries(s, 20*per, per, true)
	next := func(e Entry) Entry {
		e.Index = tablet.mu.applied + 1
		return e
	}
	for k := range 10 {
		tablet.Apply([]Entry{next(all[2*k])})
		flushNow(t, tablet)
		for range 2 {
			if d := tablet.unlisted(&tablet.mu.state); d != nil {
				if err := tablet.list(&tablet.mu.state, d); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	listed := 0
	for _, d := range tablet.mu.disks {
		if d.listed {
			listed++
		}
	}
	if listed != 10 || len(tablet.mu.directory.tables) < 2 || tablet.mu.directory.keys() != 10*per {
		t.Errorf("%d of 10 DiskRowSets are listed, %d keys in %d tables", listed, tablet.mu.directory.keys(),
			len(tablet.mu.directory.tables))
	}
	if got, want := tablet.mu.resident, residentBytes(tablet.mu.disks)+tablet.mu.directory.bytes(); got != want {
		t.Errorf("%d bytes are counted, want %d", got, want)
	}
	for k := range 20 { // every other entry was written before
		r, err := ParseResult(tablet.Apply([]Entry{next(all[k])})[0])
		if err != nil || r.Outcome != Applied {
			t.Fatal(r, err)
		}
	}
	alive := 0
	for _, d := range tablet.mu.disks {
		alive += int(d.rows) - int(d.deletions.count.Load())
	}
	if alive != 0 {
		t.Errorf("%d rows of files are alive, which were written again", alive)
	}
}

// A DiskRowSet is listed once it has had as many lookups as it has keys. One whose ranges exclude
// all new keys is never listed.
func TestListedAfterEnoughLookups(t *testing.T) {
	s := eventSchema()
	tablet := benchTablet(t, s)
	const per, disks = 8192, 5
	all := eventEntries(s, (disks+1)*per, per, false)
	for k := range disks {
		tablet.Apply(numbered(tablet, all[k:k+1]))
		flushNow(t, tablet)
	}
	tablet.Apply(numbered(tablet, all[disks:]))
	if d := tablet.unlisted(&tablet.mu.state); d != nil {
		t.Errorf("rowset %d is due to be listed after %d lookups", d.id, d.lookups.Load())
	}
	tablet.Apply(numbered(tablet, all[2:3]))
	if d := tablet.unlisted(&tablet.mu.state); d != tablet.mu.disks[2] {
		t.Errorf("rowset %v is due to be listed, want the one with a lookup for every key", d)
	}
}

// BenchmarkFreshKeys measures the cost of a new key by number of DiskRowSets, with filters and with
// the directory.
func BenchmarkFreshKeys(b *testing.B) {
	s := eventSchema()
	const rows, per = 1 << 16, 4096
	for _, disks := range []int{4, 16} {
		t := benchTablet(b, s)
		all := eventEntries(s, (disks+1)*rows, per, true)
		for k := range disks {
			t.Apply(numbered(t, all[k*rows/per:(k+1)*rows/per]))
			flushNow(b, t)
		}
		rest := all[disks*rows/per:]
		t.manager.listAlways = true
		for _, by := range []string{"filters", "directory"} {
			for d := t.unlisted(&t.mu.state); by == "directory" && d != nil; d = t.unlisted(&t.mu.state) {
				if err := t.list(&t.mu.state, d); err != nil {
					b.Fatal(err)
				}
			}
			b.Run(fmt.Sprintf("disks=%d/by=%s", disks, by), func(b *testing.B) {
				applyFresh(b, t, rows, rest)
			})
		}
	}
}
