package mem

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// TestKeyIndex grows an index from its minimum size, with fixed- and variable-width keys and
// colliding hashes.
func TestKeyIndex(t *testing.T) {
	for _, hash := range []func(uint64) uint64{
		func(h uint64) uint64 { return h },
		func(h uint64) uint64 { return h & 0x3ff00000ffffffff }, // few fingerprints
		func(h uint64) uint64 { return h | fingerprint },        // one home slot, at the end of the table
	} {
		for _, s := range []*schema.Schema{keyedBy(schema.Int32), keyedBy(schema.String)} {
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
			for row, h := range HashKeys(keys, 0, nil) {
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

// BenchmarkKeyIndex measures hashing, finding and inserting a new key in the index of a full
// MemRowSet.
func BenchmarkKeyIndex(b *testing.B) {
	const rows, per = 1 << 18, 4096
	s := keyedBy(schema.Int64, schema.Int64)
	keys := batch.NewKeys(s)
	keys.Append(rowsWithKeys(s, rand.New(rand.NewPCG(1, 2)).Perm(rows)...), 0, rows)
	from := &Pool{limit: 1 << 30}
	var hashes []uint64
	for b.Loop() {
		x := newKeyIndex(rows, from)
		for base := 0; base < rows; base += per {
			hashes = HashKeys(part(keys, base, per), 0, hashes[:0])
			for i, h := range hashes {
				x.prefetch(hashes, i)
				slot, _ := x.find(keys, h, keys.At(base+i))
				x.put(slot, h, uint32(base+i))
			}
		}
		x.release()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*rows), "ns/row")
}

// keyedBy returns a schema whose columns are all in the key.
func keyedBy(kinds ...schema.Kind) *schema.Schema {
	s := &schema.Schema{Version: 1, Buckets: 1}
	for i, kind := range kinds {
		s.Columns = append(s.Columns, schema.Column{ID: schema.ColumnID(i + 1), Type: schema.Type{Kind: kind}})
		s.Key = append(s.Key, i)
	}
	return s
}

// rowsWithKeys returns a row for each number, which is in all of its integer columns.
func rowsWithKeys(s *schema.Schema, numbers ...int) *batch.Batch {
	rows := batch.NewBuilder(s.Columns, len(numbers))
	for _, n := range numbers {
		for i := range rows.Columns {
			rows.Columns[i].AppendInt(int64(n))
		}
	}
	return new(rows.View())
}

// Keys that are proven to be new need neither stored keys nor an index. Both are built from the batches
// once a scan needs them, and are gone after the release.
func TestKeysAndIndexAreBuiltOnDemand(t *testing.T) {
	s := keyedBy(schema.Int64)
	var m RowSet
	m.Init(s, 0, nil)
	for i, rows := range []*batch.Batch{rowsWithKeys(s, 30, 10), rowsWithKeys(s, 20)} {
		if !m.ProveNew(rows) {
			t.Fatalf("batch %d: its keys were not recognized as new", i)
		}
		m.Batches = append(m.Batches, Batch{Rows: rows, First: m.Rows, InsertTime: int64(1 + i)})
		m.Rows += uint32(rows.Rows)
	}
	if m.HasKeys() || m.Indexed() {
		t.Fatal("the keys or the index were built before a read")
	}

	m.NeedIndex(func(grow func()) { grow() })
	key := func(n int64) []byte { return schema.AppendKeyInt(nil, n, 8) }
	listed := &rowset.KeySet{Keys: [][]byte{key(10), key(15), key(20)}}
	if rows, ok := m.RowsWith(listed, m.Rows, true); !ok || !slices.Equal(rows, []uint32{1, 2}) {
		t.Errorf("a list of keys: got the rows %v and %t, want 1 and 2", rows, ok)
	}
	fromTwenty := &rowset.KeySet{From: key(20)}
	if rows, ok := m.RowsWith(fromTwenty, m.Rows, false); !ok || !slices.Equal(rows, []uint32{0, 2}) {
		t.Errorf("a range: got the rows %v and %t, want 0 and 2", rows, ok)
	}

	m.Release()
	if _, ok := m.RowsWith(fromTwenty, m.Rows, false); ok {
		t.Error("a scan has read released keys")
	}
}
