package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"nyala/store/schema"
)

var textColumn = []schema.Column{{ID: 1, Name: "text", Type: schema.Type{Kind: schema.String}, Nullable: true}}

// Text keeps its values in whichever form an entry stores it.
func TestPackedRoundTrip(t *testing.T) {
	forms, w := map[byte]int{}, &Write{}
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		distinct, prefix := []int{1, 20, 256, 257, 1e6}[r.IntN(5)], strings.Repeat("p", []int{0, 9, 32, 70}[r.IntN(4)])
		nulls, odd := r.IntN(2) == 0, r.IntN(4) == 0
		w.Reset(Header{Kind: KindWrite}, false)
		var all [][]schema.Value
		for range 1 + r.IntN(4) {
			b := NewBuilder(textColumn, 1)
			for row := range []int{1, 30, 700}[r.IntN(3)] {
				n := row % distinct * r.IntN(2)
				v := schema.Value{Bytes: fmt.Appendf(nil, "%s%.*d", prefix, n%40, n+r.IntN(1+distinct/1000))}
				if nulls && r.IntN(4) == 0 {
					v = schema.Null
				} else if odd && r.IntN(300) == 0 {
					v.Bytes = v.Bytes[:r.IntN(len(v.Bytes)+1)]
				}
				b.Columns[0].AppendValue(v)
				if row == 0 || r.IntN(9) > 0 {
					w.Refs, all = append(w.Refs, Ref{uint32(len(w.Batches)), uint32(row)}), append(all, []schema.Value{v})
				}
			}
			w.Batches = append(w.Batches, b.View())
		}
		want := make([][]schema.Value, len(all))
		for i, place := range r.Perm(len(all)) {
			w.Places, want[place] = append(w.Places, uint32(place)), all[i]
		}
		plain := len(AppendWrite(nil, w))
		w.Packs = true
		entry := AppendWrite(nil, w)
		if dirty := []byte(strings.Repeat("x", 2*plain)); len(entry) > plain+16 || string(AppendWrite(dirty[:0], w)) != string(entry) {
			t.Fatalf("got %d bytes, want at most %d that do not depend on the buffer", len(entry), plain)
		}
		forms[entry[HeaderSize+16+7]]++
		p, err := ParseSparse(entry)
		if err != nil {
			t.Fatal(err)
		}
		checkRows(t, "entry", &p.Batch, want)
		copied := NewBuilder(textColumn, 1)
		for row := range want {
			copied.Columns[0].AppendCell(&p.Batch.Columns[0], row)
		}
		checkRows(t, "cells", new(copied.View()), want)
		if got := p.Batch.MemoryBytes(); got < int64(copied.Bytes()) {
			t.Fatalf("MemoryBytes: got %d, want at least the %d of the dense form", got, copied.Bytes())
		}
		if p, err = ParseWrite(AppendRows(nil, &p.Batch, Header{})); err != nil {
			t.Fatal(err)
		}
		checkRows(t, "rows", &p.Batch, want)
	}
	if forms[0] == 0 || forms[dictionaryFlag] == 0 || forms[prefixFlag] == 0 {
		t.Errorf("got the forms %v, want each", forms)
	}
}

// packedEntry has rows of 30 bytes.
func packedEntry(rows, distinct int, key ...int) []byte {
	b, w := NewBuilder(textColumn, 1), &Write{Header: Header{Kind: KindWrite}, Packs: true, Key: key}
	for row := range rows {
		b.Columns[0].AppendBytes(fmt.Appendf(nil, "%030d", row%distinct))
		w.Refs = append(w.Refs, Ref{Row: uint32(row)})
	}
	w.Batches = []Batch{b.View()}
	return AppendWrite(nil, w)
}

func TestPackedEntrySizes(t *testing.T) {
	dictionary, prefix, key := packedEntry(1000, 3), packedEntry(1000, 1000), packedEntry(1000, 3, 0)
	if len(dictionary) > 1300 || len(prefix) > 7300 || len(key) < 34000 {
		t.Errorf("got %d, %d and %d bytes, want 1, 7 and 34 a row", len(dictionary), len(prefix), len(key))
	}
}

// Readers follow codes and offsets without bounds checks.
func TestMalformedPackedColumnsAreRejected(t *testing.T) {
	le := binary.LittleEndian
	for name, c := range map[string]struct {
		entry  []byte
		change func(directory, offsets []byte)
	}{
		"a code beyond the dictionary": {packedEntry(300, 3), func(_, codes []byte) { codes[50] = 3 }},
		"codes beyond the entry":       {packedEntry(300, 3), func(d, _ []byte) { le.PutUint32(d[24:], 400) }},
		"a prefix beyond the values":   {packedEntry(300, 300), func(_, offsets []byte) { offsets[2] = 1 }},
		"a packed number":              {packedEntry(300, 3), func(d, _ []byte) { d[4] = byte(schema.Int64) }},
		"2 GiB when unpacked": {packedEntry(1<<16, 1), func(d, codes []byte) {
			copy(d[16:], le.AppendUint32(le.AppendUint32(nil, 0), 1<<15))
			le.PutUint32(codes[1<<16+4:], 1<<15)
		}},
	} {
		directory := c.entry[HeaderSize+16:]
		c.change(directory, c.entry[HeaderSize+le.Uint32(directory[24:]):])
		Seal(c.entry, Header{Kind: KindWrite})
		if _, err := ParseSparse(c.entry); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: got %v, want %v", name, err, ErrCorrupt)
		}
	}
}
