package store

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// visitsSchema has plain and dictionary-encoded columns of fixed and variable width.
func visitsSchema() *schema.Schema {
	s := &schema.Schema{Version: 1, Key: []int{0}, Buckets: 1}
	for i, kind := range []schema.Kind{schema.Int64, schema.Int64, schema.String, schema.String, schema.Float64} {
		s.Columns = append(s.Columns, schema.Column{ID: schema.ColumnID(i + 1), Name: fmt.Sprint("c", i), Type: schema.Type{Kind: kind}})
	}
	s.Columns[1].Bloom = true
	return s
}

var visitColumns = []schema.ColumnID{1, 2, 3, 4, 5}

func visitURL(id int) string {
	return fmt.Sprintf("https://shop.example/p/%d?ref=%d", id*31%50_000, id%97)
}

// applyNow applies an entry as the next one of the log.
func applyNow(tb testing.TB, t *Tablet, data []byte) {
	batch.Stamp(data, t.mu.last+1)
	if r, err := ParseResult(t.Apply([]Entry{{Index: t.mu.applied + 1, Term: 1, Data: data}})[0]); err != nil || r.Outcome != Applied {
		tb.Fatalf("got %+v, %v", r, err)
	}
}

// visitsEntry returns a Write of the ids [first, next).
func visitsEntry(first, next int) []byte {
	b := batch.NewBuilder(visitsSchema().Columns, next-first)
	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite}}
	for id := first; id < next; id++ {
		b.Columns[0].AppendInt(int64(id))
		b.Columns[1].AppendInt(int64(id * 7919 % 200_000))
		b.Columns[2].AppendBytes(fmt.Append(nil, "page_", id%20))
		b.Columns[3].AppendBytes([]byte(visitURL(id)))
		b.Columns[4].AppendFloat(float64(id%9973) / 100)
		w.Refs = append(w.Refs, batch.Ref{Row: uint32(id - first)})
	}
	w.Batches = []batch.Batch{b.View()}
	return batch.AppendWrite(nil, w)
}

func visitsTablet(tb testing.TB, rows, perEntry int) *Tablet {
	t := benchTablet(tb, visitsSchema())
	for id := 0; id < rows; id += perEntry {
		applyNow(tb, t, visitsEntry(id, min(id+perEntry, rows)))
	}
	return t
}

func onID(op rowset.Op, ids ...int) rowset.Predicate {
	p := rowset.Predicate{Column: 1, Op: op, Values: make([]schema.Value, len(ids))}
	for i, id := range ids {
		p.Values[i].Int = int64(id)
	}
	return p
}

// wantVisits scans, checks that it gets exactly these ids, and then overwrites what it got.
func wantVisits(t *testing.T, tablet *Tablet, o ScanOptions, want ...int) {
	t.Helper()
	o.Columns = visitColumns
	s, err := tablet.Scan(o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var got []int
	for {
		b, err := tryThenNext(s)
		if err == io.EOF {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		for i := range b.Rows {
			id := int(b.Columns[0].Int(i))
			url, name := b.Columns[3].Bytes(i), b.Columns[2].Bytes(i)
			if string(url) != visitURL(id) || string(name) != fmt.Sprint("page_", id%20) {
				t.Fatalf("row %d: got %s and %s", id, url, name)
			}
			got = append(got, id)
		}
		for i := 0; i < len(b.Columns) && len(tablet.mu.batches) == 0; i++ {
			clear(b.Columns[i].Values)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func ids(first, next, step int) (list []int) {
	for id := first; id < next; id += step {
		list = append(list, id)
	}
	return list
}

func TestPageCacheServesOnlyShortScans(t *testing.T) {
	const rows = 20_000
	tablet := visitsTablet(t, rows, 4096)
	flushNow(t, tablet)
	memory := tablet.manager.budget
	long := func() {
		before := memory.Cache()
		wantVisits(t, tablet, ScanOptions{Where: []rowset.Predicate{onID(rowset.GreaterEqual, 15_000)}}, ids(15_000, rows, 1)...)
		rare := rowset.Predicate{Column: 2, Op: rowset.Equal, Values: []schema.Value{{Int: 7919}}}
		wantVisits(t, tablet, ScanOptions{Where: []rowset.Predicate{rare}, Ordered: true, Limit: 1}, 1)
		if now := memory.Cache(); now.Hits != before.Hits || now.Misses != before.Misses { // footers are cached, but no pages
			t.Fatalf("long scans changed the cache from %+v to %+v", before, memory.Cache())
		}
	}
	inMemory := func(where ...rowset.Predicate) bool {
		s, err := tablet.Scan(ScanOptions{Columns: visitColumns, Where: append(where, onID(rowset.In, 5, 19_000))})
		for ok := true; err == nil; {
			_, ok, err = s.TryNext()
			if !ok {
				break
			}
		}
		s.Close()
		return err == io.EOF
	}
	absent := rowset.Predicate{Column: 2, Op: rowset.Equal, Values: []schema.Value{{Int: rows * 7919 % 200_000}}}
	long()
	if inMemory() || inMemory(absent) { // a Bloom filter is in the file too
		t.Fatal("TryNext read a file")
	}
	for range 2 {
		wantVisits(t, tablet, ScanOptions{Where: []rowset.Predicate{onID(rowset.In, ids(0, 2*rows, 4)...)}}, ids(0, rows, 4)...)
	}
	full := memory.Cache()
	acrossPages := []rowset.Predicate{onID(rowset.Greater, 4089), onID(rowset.Less, 4100)}
	wantVisits(t, tablet, ScanOptions{Where: acrossPages}, ids(4090, 4100, 1)...)
	long()
	if !inMemory() || memory.Cache().Misses != full.Misses {
		t.Fatalf("got %+v after %+v, want only hits", memory.Cache(), full)
	}

	memory.SetAside(full.Bytes*2/5, 0) // so that the cache has borrowed what exceeds that
	if cached := memory.Cache().Bytes; cached <= full.Bytes/2 {
		t.Fatalf("the cache has %d of %d bytes before the request, want more than half", cached, full.Bytes)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // so that a request fails if it has to wait
	if err := memory.Acquire(ctx, memory.Limit()-memory.Used()-full.Bytes/2); err != nil || memory.Cache().Bytes > full.Bytes/2 {
		t.Fatalf("the cache kept %d of %d bytes that ingestion needs: %v", memory.Cache().Bytes, full.Bytes, err)
	}
	for first := range 20 {
		want := ids(first, rows, 1999)
		wantVisits(t, tablet, ScanOptions{Where: []rowset.Predicate{onID(rowset.In, want...)}}, want...)
	}
	if used := memory.Used() + memory.Cache().Bytes; used > memory.Limit() {
		t.Fatalf("got %d bytes in use, want at most %d", used, memory.Limit())
	}
}

func TestGetSkipsOtherBatches(t *testing.T) {
	tablet := visitsTablet(t, 1000, 1)
	before := tablet.LastTimestamp()
	applyNow(t, tablet, visitsEntry(7, 8))
	applyNow(t, tablet, visitsEntry(1000, 1001))
	for _, where := range [][]rowset.Predicate{{onID(rowset.In, 7, 1000)}, {onID(rowset.GreaterEqual, 7), onID(rowset.Less, 8)}} {
		s, err := tablet.Scan(ScanOptions{At: before, Where: where})
		if err != nil {
			t.Fatal(err)
		}
		b, err := s.Next()
		if _, end := s.Next(); err != nil || b.Rows != 1 || end != io.EOF || s.Steps() != 1 {
			t.Errorf("%v: got %v, %v and %v in %d steps, want one row in one step", where, b, err, end, s.Steps())
		}
		s.Close()
	}
	for _, keys := range [][][]byte{{{1}}, {make([]byte, 8), make([]byte, 8)}} {
		if _, err := tablet.Scan(ScanOptions{Keys: keys}); err == nil || !strings.Contains(err.Error(), "complete keys") {
			t.Errorf("keys %x: got %v", keys, err)
		}
	}
	wantVisits(t, tablet, ScanOptions{Keys: [][]byte{}})
}

func TestDerivedKeysAreBounded(t *testing.T) {
	s := eventSchema()
	tablet := benchTablet(t, s)
	for n, wantKeys := range map[int]int{20: 8000, 2000: 0} {
		var where []rowset.Predicate
		for _, k := range s.Key {
			where = append(where, rowset.Predicate{Column: s.Columns[k].ID, Op: rowset.In, Values: onID(rowset.In, ids(0, n, 1)...).Values})
		}
		in, err := tablet.Scan(ScanOptions{Where: where})
		if err != nil || len(in.keys.Keys) != wantKeys || in.keys.All() {
			t.Fatalf("three lists of %d values: want %d keys, or else a range: %v", n, wantKeys, err)
		}
		in.Close()
	}
}

// Predicates on a composite key must select the same rows as a filter of all rows.
func TestKeysDerivedFromPredicates(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	numbers, texts := []int64{-128, -1, 0, 1, 127, 128, 256}, []string{"", "\x00", "a", "a\x00", "a\xff", "b", "\xff"}
	ops := []rowset.Op{rowset.Equal, rowset.Equal, rowset.In, rowset.In,
		rowset.Less, rowset.LessEqual, rowset.Greater, rowset.GreaterEqual}
	for _, middle := range []schema.Kind{schema.Int16, schema.Binary} {
		s := &schema.Schema{Version: 1, Key: []int{0, 1, 2}, Buckets: 1}
		for i, kind := range []schema.Kind{schema.Int8, middle, schema.Int8} {
			s.Columns = append(s.Columns,
				schema.Column{ID: schema.ColumnID(i + 1), Name: fmt.Sprint("c", i), Type: schema.Type{Kind: kind}})
		}
		value := func(column, i int) schema.Value {
			if s.Columns[column].Type.Kind == schema.Binary {
				return schema.Value{Bytes: []byte(texts[i])}
			}
			return schema.Value{Int: numbers[i]}
		}
		tablet, all := benchTablet(t, s), batch.NewBuilder(s.Columns, 125)
		for n, i := range rng.Perm(125) {
			for column, k := range []int{i / 25, i / 5 % 5, i % 5} {
				all.Columns[column].AppendValue(value(column, k))
			}
			applyNow(t, tablet, batch.AppendWrite(nil, &batch.Write{Header: batch.Header{Kind: batch.KindWrite},
				Batches: []batch.Batch{all.View()}, Refs: []batch.Ref{{Row: uint32(n)}}}))
			if n%50 == 49 {
				flushNow(t, tablet)
			}
		}
		for range 2000 {
			var where []rowset.Predicate
			for _, column := range []int{0, 1, 2, rng.IntN(3)}[rng.IntN(5)/4:][:1+rng.IntN(3)] {
				p := rowset.Predicate{Column: s.Columns[column].ID, Op: ops[rng.IntN(len(ops))]}
				for len(p.Values) == 0 || p.Op == rowset.In && rng.IntN(3) > 0 {
					p.Values = append(p.Values, value(column, rng.IntN(7)))
				}
				where = append(where, p)
			}
			filter, _ := rowset.NewFilter(where, s.Columns)
			want, got := batch.SelectAll(nil, 125), 0
			filter.Apply(new(all.View()), want)
			in, err := tablet.Scan(ScanOptions{Where: where, Ordered: rng.IntN(2) == 0})
			for err == nil {
				var b *batch.Batch
				if b, err = in.Next(); err == nil {
					got += b.Rows
				}
			}
			in.Close()
			if err != io.EOF || got != batch.CountBits(want) {
				t.Fatalf("%+v: got %d rows, want %d: %v", where, got, batch.CountBits(want), err)
			}
		}
	}
}

// BenchmarkRandomAccess measures short reads of a file with a cache that holds all of it, a tenth or
// nothing, and of MemRowSets with large and with single-row batches.
func BenchmarkRandomAccess(b *testing.B) {
	run := func(name string, t *Tablet, rows int) {
		for _, shape := range []struct {
			name  string
			rows  int
			where func(id int) []rowset.Predicate
		}{
			{"key", 1, func(id int) []rowset.Predicate { return []rowset.Predicate{onID(rowset.Equal, id)} }},
			{"keys", 25, func(id int) []rowset.Predicate {
				ids := make([]int, 25)
				for i := range ids {
					ids[i] = (id + i*19_997) % rows
				}
				return []rowset.Predicate{onID(rowset.In, ids...)}
			}},
			{"range", 12, func(id int) []rowset.Predicate {
				return []rowset.Predicate{onID(rowset.GreaterEqual, id), onID(rowset.Less, id+12)}
			}},
		} {
			b.Run(name+"/"+shape.name, func(b *testing.B) {
				b.ReportAllocs()
				rng := rand.New(rand.NewPCG(1, 2))
				for b.Loop() {
					in, err := t.Scan(ScanOptions{Columns: visitColumns, Where: shape.where(rng.IntN(rows - 12))})
					n := 0
					for err == nil {
						var out *batch.Batch
						if out, err = in.Next(); err == nil {
							n += out.Rows
						}
					}
					if err != io.EOF || n != shape.rows {
						b.Fatalf("%d rows of %d: %v", n, shape.rows, err)
					}
					in.Close()
				}
			})
		}
	}
	run("single rows", visitsTablet(b, 100_000, 1), 100_000)
	t := visitsTablet(b, 500_000, 4096)
	run("memory", t, 500_000)
	flushNow(b, t)
	run("cached", t, 500_000)
	cache := t.manager.budget.CacheOfFiles()
	b.Logf("%d bytes cached", cache.Stats().Bytes)
	cache.SetLimit(cache.Stats().Bytes / 10)
	run("tenth", t, 500_000)
	cache.SetLimit(0)
	run("uncached", t, 500_000)
}

// BenchmarkApplySingleRows measures an entry of one row, in a MemRowSet that has 100,000 of them.
func BenchmarkApplySingleRows(b *testing.B) {
	t := visitsTablet(b, 100_000, 1)
	entries := make([][]byte, b.N)
	for i := range entries {
		entries[i] = visitsEntry(i*7%200_000, i*7%200_000+1)
	}
	b.ReportAllocs()
	b.ResetTimer()
	for _, e := range entries {
		applyNow(b, t, e)
	}
}
