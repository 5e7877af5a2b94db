package rowset

import (
	"bytes"
	"encoding/binary"
	"testing"

	"nyala/store/batch"
	"nyala/store/vfs"
)

// A few rows are found in a sparse page, and many spread it. Both happen to the same cached pages.
func TestSparsePagesOfEveryType(t *testing.T) {
	const n = 1500
	r, fsys, s := seeded(1), vfs.NewMem(), everyType()
	for i := range s.Columns {
		if c := &s.Columns[i]; c.Nullable {
			c.Name = "rare_" + c.Name
		}
	}
	rows := modelRows(t, r, s, n)
	write(t, fsys, "1", s, rows, Options{Format: SmallPages, GroupRows: 1000})
	for _, cache := range []*Cache{nil, cacheOf(1 << 26)} {
		file := must(handleOf(t, fsys, "1", cache).Load())
		for _, step := range []int{97, 1, 45, 3, n} {
			o, want := ScanOptions{Columns: s.Columns, Cached: true}, []int(nil)
			for row := r.IntN(step); row < n; row += step {
				o.Only, want = o.Only.Add(row, row+1), append(want, row)
			}
			checkScan(t, s.Columns, rows, collect(t, must(file.Scan(o))), want)
		}
	}
}

// The cache is charged for the values of a sparse page, and not for its nulls.
func TestCacheKeepsSparsePagesSmall(t *testing.T) {
	const n = 4096
	fsys, s := vfs.NewMem(), uuidSchema(3)
	s.Columns[2].Nullable = true
	rows, column := uuidRows(seeded(1), uuidSchema(6), n, 1), batch.NewBuilder(s.Columns[2:], n)
	for row := range n {
		if row%50 == 0 {
			column.Columns[0].AppendInt(int64(row))
		} else {
			column.Columns[0].AppendNull()
		}
	}
	rows.Batches[0].Columns = append(rows.Batches[0].Columns[:2], column.Columns[0].View())
	write(t, fsys, "1", s, rows, Options{Format: LargePages})
	cache := cacheOf(1 << 20)
	file := must(handleOf(t, fsys, "1", cache).Load())
	got := collect(t, must(file.Scan(ScanOptions{Columns: s.Columns[2:], Only: Spans{{150, 152}}, Cached: true})))
	checkScan(t, s.Columns[2:], rows, got, []int{150, 151})
	if cached := cache.Stats().PageBytes; cached == 0 || cached > n {
		t.Errorf("a page of %d rows with %d values takes %d bytes", n, n/50, cached)
	}
}

// Replicas of different releases must write the same bytes, so the runs are exactly those of a search that
// tests each byte.
func TestLevelsHaveEachRunOfEightBytes(t *testing.T) {
	r := seeded(1)
	for range 2000 {
		var valid []byte
		for range 1 + r.IntN(8) {
			valid = append(valid, bytes.Repeat([]byte{[]byte{0, 0xff, 0x10, 0xf0, 0x0f}[r.IntN(5)]}, 1+r.IntN(12))...)
		}
		rows := 8*len(valid) - r.IntN(8)
		valid[len(valid)-1] &= 0xff >> (8*len(valid) - rows)
		nulls := rows - countOnes(valid)
		if nulls == 0 || nulls == rows {
			continue
		}
		if got, want := appendLevels(nil, rows, nulls, valid), levelsByByte(rows, valid); !bytes.Equal(got, want) {
			t.Fatalf("%d rows %x: got %x, want %x", rows, valid, got, want)
		}
	}
}

func levelsByByte(rows int, valid []byte) (out []byte) {
	var packed []byte
	pack := func() {
		if len(packed) > 0 {
			out, packed = append(binary.AppendUvarint(out, uint64(len(packed))<<1|1), packed...), nil
		}
	}
	for i := 0; i < len(valid); {
		run := 0
		for i+run < rows/8 && valid[i+run] == valid[i] {
			run++
		}
		if run >= 8 && (valid[i] == 0 || valid[i] == 0xff) {
			pack()
			out, i = append(binary.AppendUvarint(out, uint64(run)*8<<1), valid[i]&1), i+run
		} else {
			packed, i = append(packed, valid[i]), i+1
		}
	}
	pack()
	return out
}
