package store

import "testing"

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
		words := func() int { return tab.mu.mem.Stats().IndexWords + tab.mu.mem.Stats().KeyWords }
		tab.Expect(ahead)
		before := tab.manager.budget.Used()
		for i, e := range entries {
			tab.Apply([]Entry{e})
			if i == 0 {
				first = words()
			}
		}
		has := tab.mu.mem.totalBytes()
		if tab.mu.mem.Rows != rows ||
			tab.manager.budget.Used()-before < tab.mu.mem.bytes.Load() {
			t.Fatalf("%d rows, want %d; the budget has %d, want %d more than %d", tab.mu.mem.Rows, rows, tab.manager.budget.Used(), has,
				before)
		}
		return first, words()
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
