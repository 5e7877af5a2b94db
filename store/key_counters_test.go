package store

import (
	"io"
	"math"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
)

// positionsSchema has the key that is inferred for events: time, partition and offset.
func positionsSchema() *schema.Schema {
	return &schema.Schema{Version: 1, Key: []int{0, 1, 2}, Buckets: 1, Columns: []schema.Column{
		{ID: 1, Name: "time", Type: schema.Type{Kind: schema.Timestamp}},
		{ID: 2, Name: "partition", Type: schema.Type{Kind: schema.Int32}},
		{ID: 3, Name: "offset", Type: schema.Type{Kind: schema.Int64}},
	}}
}

// positionsEntry returns a Write of n offsets, step apart, in each of three partitions.
func positionsEntry(first, n, step int64) []byte {
	b := batch.NewBuilder(positionsSchema().Columns, 0)
	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite}}
	for i := range 3 * n {
		b.Columns[0].AppendInt(7)
		b.Columns[1].AppendInt(i % 3 * 128) // their pages share a slot of the cache
		b.Columns[2].AppendInt(first + i/3*step)
		w.Refs = append(w.Refs, batch.Ref{Row: uint32(i)})
	}
	w.Batches = []batch.Batch{b.View()}
	return batch.AppendWrite(nil, w)
}

func TestIndexIsBuiltOnDemand(t *testing.T) {
	count := func(t *testing.T, tablet *Tablet, keys [][]byte) (rows int) {
		scan, err := tablet.Scan(ScanOptions{Keys: keys})
		if err != nil {
			t.Fatal(err)
		}
		defer scan.Close()
		for {
			b, err := scan.Next()
			if err == io.EOF {
				return rows
			} else if err != nil {
				t.Fatal(err)
			}
			rows += b.Rows
		}
	}
	freeze := freezeCommand{}.entry
	for _, c := range []struct {
		name          string
		then          [][]byte
		read, indexed bool
		more          int
	}{
		{name: "new offsets", then: [][]byte{positionsEntry(1, 10, 2), positionsEntry(math.MinInt64, 1, 1)}, more: 33},
		{name: "new offsets after a Freeze", then: [][]byte{freeze(), positionsEntry(1, 10, 2)}, more: 30},
		{name: "a seek", then: [][]byte{positionsEntry(4999, 2, 1)}, indexed: true, more: 3},
		{name: "a seek after a Freeze", then: [][]byte{freeze(), positionsEntry(4999, 2, 1)}, indexed: true, more: 3},
		{name: "a repeat within an entry", then: [][]byte{positionsEntry(1, 2, 0)}, indexed: true, more: 3},
		{name: "sparse values", then: [][]byte{positionsEntry(1, 500, 1<<20)}, indexed: true, more: 1500},
		{name: "a get", read: true, indexed: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			tablet := benchTablet(t, positionsSchema())
			m, memory := tablet.mu.mem, tablet.manager.budget
			others := memory.Used() - tablet.mu.usage().Rows - tablet.mu.usage().Resident
			for _, entry := range append([][]byte{positionsEntry(4000, 1000, 2), positionsEntry(-1000, 1000, 2)}, c.then...) {
				applyNow(t, tablet, entry)
			}
			if c.read {
				key := m.KeyOf(5, tablet.Schema())
				if got := count(t, tablet, [][]byte{key}); got != 1 {
					t.Errorf("a get found %d rows, want 1", got)
				}
				applyNow(t, tablet, freeze())
				applyNow(t, tablet, positionsEntry(4000, 1, 1)) // its keys are new to that MemRowSet
				if !tablet.mu.mem.Indexed() {
					t.Error("the MemRowSet after a get defers its index")
				}
			}
			if got := count(t, tablet, nil); got != 6000+c.more {
				t.Errorf("got %d live rows, want %d", got, 6000+c.more)
			}
			if m.Indexed() != c.indexed {
				t.Errorf("index built: got %v, want %v", m.Indexed(), c.indexed)
			}
			if stored := cap(m.Keys.Data) > 0; stored != c.indexed {
				t.Errorf("keys stored by a follower: got %v, want %v", stored, c.indexed)
			}
			least := m.totalBytes() - m.bytes.Load() + m.footprint()
			if u := tablet.mu.usage(); memory.Used()-others != u.Rows+u.Resident || u.Rows < least {
				t.Errorf("the budget has %d bytes, the tablet %+v, its first MemRowSet %d", memory.Used()-others, u, least)
			}
		})
	}
}
