package store

import (
	"fmt"
	"testing"

	"nyala/store/batch"
)

// TestKeyIndex grows an index from its minimum size, with fixed- and variable-width keys and
// colliding hashes.
func TestKeyIndex(t *testing.T) {
	for _, hash := range []func(uint64) uint64{
		func(h uint64) uint64 { return h },
		func(h uint64) uint64 { return h & 0x3ff00000ffffffff }, // few fingerprints
		func(h uint64) uint64 { return h | fingerprint },        // one home slot, at the end of the table
	} {
		for _, s := range modelSchemas() {
			b := batch.NewBuilder(s.Columns[:1], 0)
			n := 3000
			if hash(0) != 0 {
				n = 300
			}
			for i := range n {
				if s.KeyWidth() > 0 {
					b.Columns[0].AppendInt(int64(i % (n - 50)))
				} else {
					b.Columns[0].AppendBytes(fmt.Append(nil, i%(n-50)))
				}
			}
			keys := batch.NewKeys(s)
			view := b.View()
			keys.Append(&view, 0, n)
			x := newKeyIndex(0, nil)
			newest := map[string]uint32{}
			for row, h := range hashKeys(keys, 0, nil) {
				x.reserve(1)
				key := keys.At(row)
				slot, row1 := x.find(keys, hash(h), key)
				if want := newest[string(key)]; row1 != want {
					t.Fatalf("row %d: got %d, want %d", row, row1, want)
				}
				x.put(slot, hash(h), uint32(row))
				newest[string(key)] = uint32(row) + 1
			}
			if x.used != n-50 {
				t.Fatalf("%d keys, want %d", x.used, n-50)
			}
		}
	}
}

// A MemRowSet that is rebuilt from the log preallocates the memory that it will need, up to the
// flush threshold.
func TestExpectPreallocatesMemRowSet(t *testing.T) {
	s := eventSchema()
	const rows, per = 1 << 15, 256
	entries := eventEntries(s, rows, per, true)
	total := int64(0)
	for _, e := range entries {
		total += int64(len(e.Data))
	}
	apply := func(ahead, flush int64) (first, last int) {
		tab := benchTablet(t, s)
		tab.manager.options.FlushBytes = flush
		tab.Expect(ahead)
		before := tab.manager.budget.Used()
		for i, e := range entries {
			tab.Apply([]Entry{e})
			if i == 0 {
				first = len(tab.mu.mem.index.slots) + len(tab.mu.mem.piece)
			}
		}
		if has := tab.mu.mem.base + tab.mu.mem.bytes.Load(); tab.mu.mem.rows != rows ||
			tab.manager.budget.Used()-before < has-tab.mu.mem.base {
			t.Fatalf("%d rows, want %d; the budget has %d, want %d more than %d", tab.mu.mem.rows, rows, tab.manager.budget.Used(), has,
				before)
		}
		return first, len(tab.mu.mem.index.slots) + len(tab.mu.mem.piece)
	}
	first, want := apply(0, 1<<40)
	if first*16 > want {
		t.Fatalf("%d words after the first entry of a log of unknown size, %d at the end", first, want)
	}
	if first, last := apply(total, 1<<40); first != want || last != want {
		t.Errorf("%d words with the first entry, %d in the end, want %d", first, last, want)
	}
	if first, last := apply(1<<50, total/4); first*2 > want || last != want {
		t.Errorf("%d words with the first entry where a flush comes soon, %d in the end, want a quarter of %d", first, last, want)
	}
}
