package deletion

import (
	"math"
	"math/rand/v2"
	"testing"
)

// TestDeletions compares a deletion vector with a map, including sparse rows and the highest row
// numbers.
func TestDeletions(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	var d Vector
	want := map[uint32]Timestamp{}
	for i := range 3000 {
		row := uint32(rng.IntN(3000))
		if i%10 == 0 {
			row = rng.Uint32()
		}
		if i == 7 {
			row = math.MaxUint32 - 1
		}
		at := int64(1 + rng.IntN(100))
		_, had := want[row]
		if d.Set(row, at) == had {
			t.Fatalf("row %d: set, had %v", row, had)
		}
		if !had {
			want[row] = at
		}
	}
	if int(d.count.Load()) != len(want) {
		t.Fatalf("count %d, want %d", d.count.Load(), len(want))
	}
	for row, at := range want {
		if d.At(row) != at {
			t.Fatalf("row %d: got %d, want %d", row, d.At(row), at)
		}
	}
	for range 300 {
		first, words, upTo := rng.IntN(3100), 1+rng.IntN(20), int64(rng.IntN(110))
		selection := make([]uint64, words)
		for i := range selection {
			selection[i] = ^uint64(0)
		}
		d.Mask(first, selection, upTo)
		for i := range words * 64 {
			at, dead := want[uint32(first+i)]
			if got := selection[i>>6]>>(i&63)&1 == 0; got != (dead && at <= upTo) {
				t.Fatalf("row %d at %d: masked %v", first+i, upTo, got)
			}
		}
	}
	n, last := 0, -1
	d.Each(math.MaxUint32, 50, func(row uint32, at Timestamp) {
		n++
		if int(row) <= last || want[row] != at || at > 50 {
			t.Fatalf("row %d at %d after row %d", row, at, last)
		}
		last = int(row)
	})
	for _, at := range want {
		if at <= 50 {
			n--
		}
	}
	if n != 0 {
		t.Fatalf("%d rows too many", n)
	}
}

// A few scattered deletions must cost little memory per live row, or they would cause the rowset's
// keys to be evicted.
func TestSparseDeletionsUseLittleMemory(t *testing.T) {
	const rows = 1 << 18
	var d Vector
	for i, row := range rand.New(rand.NewPCG(1, 2)).Perm(rows) {
		d.Set(uint32(row), int64(i+1))
		if got, most := d.bytes.Load(), rows+11*d.count.Load(); got > most || got < 8*d.count.Load() {
			t.Fatalf("%d deletions take %d bytes, want at most %d", i+1, got, most)
		}
	}
}

// A reader sees all deletions up to its timestamp while later ones grow the lists.
func TestDeletionsAreReadConcurrently(t *testing.T) {
	const rows = 1 << 14
	var d Vector
	order := rand.New(rand.NewPCG(1, 2)).Perm(rows)
	go func() {
		for i, row := range order {
			d.Set(uint32(row), int64(i+1))
		}
	}()
	for now := int64(0); now < rows; {
		now = d.count.Load()
		found := now / 2
		d.Between(0, rows, now/2, now, func(row uint32, at Timestamp) {
			found++
			if order[at-1] != int(row) || d.At(row) != at {
				t.Fatalf("row %d was deleted at %d, or at %d", row, at, d.At(row))
			}
		})
		if found != now {
			t.Fatalf("%d deletions up to %d", found, now)
		}
	}
}
