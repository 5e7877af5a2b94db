package ordered

import (
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"nyala/store/batch"
	"nyala/store/internal/deletion"
	"nyala/store/internal/mem"
	"nyala/store/schema"
)

// liveRows selects the rows in memory that are not deleted. It has no files.
type liveRows struct{ Reader }

func (liveRows) Select(b *mem.Batch, dead *deletion.Vector) []uint64 {
	selection := batch.SelectAll(nil, b.Rows.Rows)
	dead.Mask(int(b.First), selection, deletion.EndOfTime)
	return selection
}

// With little memory, each MemRowSet needs many passes, and none may lose or repeat a row.
func TestScanSortsMemRowSetsInParts(t *testing.T) {
	const rowSets, batches, batchRows = 3, 5, 100
	table := &schema.Schema{Key: []int{0}, Columns: []schema.Column{{ID: 1, Type: schema.Type{Kind: schema.Int64}}}}
	keys := rand.New(rand.NewPCG(1, 2)).Perm(rowSets * batches * batchRows)

	var mems []MemRows
	var want []int64
	for ofRowSet := range slices.Chunk(keys, batches*batchRows) {
		rows := MemRows{Deletions: &deletion.Vector{}}
		for first := 0; first < len(ofRowSet); first += batchRows {
			b := batch.NewBuilder(table.Columns, batchRows)
			for row := first; row < first+batchRows; row++ {
				key := int64(ofRowSet[row])
				b.Columns[0].AppendInt(key)
				if key%7 == 0 {
					rows.Deletions.Set(uint32(row), 1)
				} else {
					want = append(want, key)
				}
			}
			rows.Batches = append(rows.Batches, mem.Batch{Rows: new(b.View()), First: uint32(first)})
		}
		mems = append(mems, rows)
	}
	slices.Sort(want)

	for _, descending := range []bool{false, true} {
		options := &Options{Table: table, Columns: table.Columns, Memory: 32 << 10, Descending: descending}
		scan, err := NewScan(liveRows{}, options, mems, nil)
		var got []int64
		for err == nil {
			var b *batch.Batch
			if b, err = scan.Next(); err == nil {
				got = append(got, b.Columns[0].Int64s()...)
			}
		}
		if descending {
			slices.Reverse(got)
		}
		if err != io.EOF || !slices.Equal(got, want) {
			t.Fatalf("descending %t: got %d keys and %v, want the %d live ones in order", descending, len(got), err, len(want))
		}
		scan.Close()
	}
}
