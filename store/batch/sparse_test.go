package batch

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"

	"nyala/store/schema"
)

func allNullable() []schema.Column {
	columns := everyType().Columns
	for i := range columns {
		columns[i].Nullable = true
	}
	return columns
}

// drawSparse builds rows as a decoder does, which retracts some and looks at others.
func drawSparse(t *rapid.T, columns []schema.Column, b *Builder) (rows [][]schema.Value) {
	r := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
	oneIn, viewed := rapid.SampledFrom([]int{1, 3, 10, 1000}).Draw(t, "one in"), r.IntN(len(columns))
	b.Reset()
	for range rapid.IntRange(1, 200).Draw(t, "rows") {
		row := make([]schema.Value, len(columns))
		for i, c := range columns {
			row[i] = schema.Null
			if r.IntN(oneIn) == 0 {
				row[i] = drawValue(t, c)
			}
			b.Columns[i].AppendValue(row[i])
		}
		rows = append(rows, row)
		switch r.IntN(20) {
		case 0:
			rows = rows[:max(1, len(rows)-r.IntN(12))]
			b.Truncate(len(rows))
		case 1:
			b.Columns[viewed].View()
		}
	}
	return rows
}

func checkRows(t rapid.TB, what string, got *Batch, want [][]schema.Value) {
	if got.Rows != len(want) {
		t.Fatalf("%s: got %d rows, want %d", what, got.Rows, len(want))
	}
	for i := range got.Columns {
		for _, c := range []*Column{&got.Columns[i], got.Columns[i].Dense()} {
			for row := range want {
				if v := c.Value(row); !sameValue(c.Type, v, want[row][i]) {
					t.Fatalf("%s: row %d of %s: got %+v, want %+v", what, row, c.Type, v, want[row][i])
				}
			}
		}
	}
}

// Sparse and dense batches pass through blocks into one entry, and keep their values.
func TestSparseRoundTrip(t *testing.T) {
	columns, sparse := allNullable(), 0
	rapid.Check(t, func(t *rapid.T) {
		r, b := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)), NewBuilder(columns, 1)
		w := &Write{Header: Header{Kind: KindWrite}}
		var all [][]schema.Value
		for range rapid.IntRange(1, 3).Draw(t, "chunks") {
			rows := drawSparse(t, columns, b)
			size, view := b.Bytes(), b.SparseView()
			checkRows(t, "view", &view, rows)
			var picked []uint32
			var want [][]schema.Value
			for _, row := range r.Perm(len(rows))[:1+r.IntN(len(rows))] {
				picked, want = append(picked, uint32(row)), append(want, rows[row])
			}
			var blocks Blocks
			blocks.Reset(&view)
			blocks.Add(&view, picked[:1])
			blocks.Add(&view, picked)
			block := blocks.Batch(1, nil)
			checkRows(t, "block", &block, want)
			for row, skips := 0, r.IntN(2) == 0; row < len(want); row++ {
				if row == 0 || !skips || r.IntN(2) == 0 {
					w.Refs, all = append(w.Refs, Ref{uint32(len(w.Batches)), uint32(row)}), append(all, want[row])
				}
			}
			w.Batches = append(w.Batches, block)
			dense := b.View()
			checkRows(t, "dense view", &dense, rows)
			for i := range dense.Columns {
				size -= dense.Columns[i].Size()
			}
			if size != 0 {
				t.Fatalf("Bytes differs from the size of the view by %d", size)
			}
		}
		want := make([][]schema.Value, len(all))
		for i, place := range r.Perm(len(all)) {
			w.Places, want[place] = append(w.Places, uint32(place)), all[i]
		}
		entry := AppendWrite(nil, w)
		for _, parse := range []func([]byte) (*Parsed, error){ParseSparse, ParseWrite} {
			p, err := parse(entry)
			if err != nil {
				t.Fatal(err)
			}
			checkRows(t, "entry", &p.Batch, want)
			if p.Batch.Columns[1].Sparse != nil {
				sparse++
			}
		}
	})
	if sparse == 0 {
		t.Error("no entry had a sparse column")
	}
}

// sparseEntry has 1,000 rows of every type, of which one has values.
func sparseEntry() []byte {
	b, w := NewBuilder(allNullable(), 1), &Write{Header: Header{Kind: KindWrite}}
	for row := range uint32(1000) {
		for i := range b.Columns {
			b.Columns[i].AppendValue(schema.Value{Null: row != 70, Int: 1, Bytes: []byte("0123456789abcdef")})
		}
		w.Refs = append(w.Refs, Ref{Row: row})
	}
	w.Batches = []Batch{b.SparseView()}
	return AppendWrite(nil, w)
}

func TestSparseEntryHasOneBitPerNull(t *testing.T) {
	entry := sparseEntry()
	if most := len(allNullable()) * 200; len(entry) > most {
		t.Errorf("got %d bytes, want at most %d", len(entry), most)
	}
	p, err := ParseWrite(entry)
	if err != nil || p.Batch.Columns[4].Sparse != nil || p.Batch.Columns[4].Int64s()[70] != 1 {
		t.Errorf("ParseWrite did not return a dense column: %v", err)
	}
}

// Readers index the values by the bitmap without bounds checks, so the two must agree.
func TestSparseBitmapMustMatchValues(t *testing.T) {
	entry := sparseEntry()
	directory := entry[HeaderSize+16+directoryEntry:]
	entry[HeaderSize+binary.LittleEndian.Uint32(directory[12:])] |= 1
	Seal(entry, Header{Kind: KindWrite})
	if _, err := ParseSparse(entry); !errors.Is(err, ErrCorrupt) {
		t.Errorf("got %v, want %v", err, ErrCorrupt)
	}
}
