package ingest

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// TestBlocks builds the entries of many tablets, and compares them with the chunks' rows before
// they were copied into blocks. Some rows have nulls, some are deletes, and some are rejected.
func TestBlocks(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	s := benchSchema()
	for _, c := range []int{7, 10} {
		s.Columns[c].Nullable = true
	}
	d, err := newConverter(&Settings{Options: decode.Options{TimestampUnit: decode.Microseconds}}, s, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	l := benchLayout()
	l.Ranges[0].Tablets = nil
	for i := range 40 {
		l.Ranges[0].Tablets = append(l.Ranges[0].Tablets, uint64(i))
	}
	pool := newDecodedPool(s, 1<<30)
	for seed := range uint64(8) {
		rng, offset := rand.New(rand.NewPCG(seed, 1)), int64(0)
		o := &owner{source: offsets.Source{Connector: "a"}}
		make := func() *chunk {
			c := &chunk{decoded: pool.get(3000), schema: s, owner: o}
			c.span.First = offset
			for range 600 + rng.IntN(2000) {
				event := fmt.Sprintf(`{"tenant":%d,"event_time":%d,"event_id":%d,"user_id":"u%d","session":"%08x-0000-4000-8000-%012x","event_name":"%s","url":"%s","country":%s,"duration_ms":%d,"value":%g,"ok":%t}`,
					rng.IntN(3), 1_795_000_000_000_000+rng.Int64N(9), rng.IntN(200), rng.IntN(1000), rng.Uint32(), rng.Int64N(1<<48),
					[]string{"a", "bb", ""}[rng.IntN(3)],
					bytes.Repeat([]byte("x"), rng.IntN(40)), []string{"null", `"no"`}[rng.IntN(2)], rng.IntN(100), rng.Float64(),
					rng.IntN(2) == 0)
				if _, rejection := d.Convert(&kgo.Record{Value: []byte(event), Offset: offset}, c.rows); rejection != nil {
					t.Fatal(rejection.Message)
				}
				c.offsets = append(c.offsets, offset)
				c.addOp([]batch.Op{batch.Upsert, batch.Upsert, batch.Delete}[rng.IntN(1+2*int(seed%2))])
				offset += 1 + rng.Int64N(3)
			}
			c.span.Next = offset
			c.seal()
			if _, err := c.route(context.Background(), nil, "events", l); err != nil {
				t.Fatal(err)
			}
			drop := rng.IntN(len(c.slots))
			if seed > 3 { // as if their range were rejected
				c.slots[drop].rows = c.slots[drop].rows[:1]
			}
			return c
		}
		ln, want, pieces := &lane{owner: o}, map[uint64][]entryRow{}, map[uint64][]piece{}
		for range 1 + rng.IntN(12) {
			c := make()
			for i := range c.slots {
				tablet := c.slots[i].tablet
				want[tablet] = append(want[tablet], rowsOf(c, c.slots[i].rows)...)
			}
			c.fillBlocks()
			for i := range c.slots {
				tablet := c.slots[i].tablet
				pieces[tablet] = append(pieces[tablet], piece{chunk: c, block: i, rows: len(c.slots[i].rows), lane: ln})
			}
			c.free() // the next chunk is decoded into the same memory
		}
		for tablet, rows := range want {
			slices.SortStableFunc(rows, func(a, b entryRow) int { return strings.Compare(a.key, b.key) })
			var b entryBuilder
			entry, _ := b.build(pieces[tablet])
			p, err := batch.ParseWrite(entry)
			if err != nil || p.Batch.Rows != len(rows) {
				t.Fatalf("seed %d: the entry of tablet %d has %d rows, want %d: %v", seed, tablet, p.Batch.Rows, len(rows), err)
			}
			keys := batch.NewKeys(s)
			keys.Append(&p.Batch, 0, p.Batch.Rows)
			for i, want := range rows {
				if got := (entryRow{string(keys.At(i)), valuesOf(&p.Batch, i), p.Offset(i), p.Op(i)}); got != want {
					t.Fatalf("seed %d: row %d of tablet %d: got %v, want %v", seed, i, tablet, got, want)
				}
			}
		}
	}
}

// entryRow is a row as stored in an entry.
type entryRow struct {
	key, values string
	offset      int64
	op          batch.Op
}

// rowsOf reads rows of a chunk that has no blocks yet.
func rowsOf(c *chunk, rows []uint32) (out []entryRow) {
	keys := batch.NewKeys(c.schema)
	keys.Append(&c.view, 0, c.view.Rows)
	for _, r := range rows {
		op := c.op
		if c.mixed {
			op = c.ops[r]
		}
		out = append(out, entryRow{string(keys.At(int(r))), valuesOf(&c.view, int(r)), c.offsets[r], op})
	}
	return out
}

func valuesOf(b *batch.Batch, row int) string {
	var out []byte
	for i := range b.Columns {
		c := &b.Columns[i]
		out = append(schema.AppendText(out, c.Type, c.Value(row)), '|')
	}
	return string(out)
}
