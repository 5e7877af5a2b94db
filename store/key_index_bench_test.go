package store

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"nyala/store/batch"
	"nyala/store/internal/deletion"
	"nyala/store/vfs"
)

var upsertRows = flag.Int("upsert.rows", 1<<17, "rows of each DiskRowSet in BenchmarkUpsertStored; a multiple of 4096")

// BenchmarkUpsertStored measures replacing a row that is in a file, with random keys from eight
// DiskRowSets. With -upsert.rows 1048576, the keys do not fit in any CPU cache.
func BenchmarkUpsertStored(b *testing.B) {
	s := eventSchema()
	const sets, per = 8, 4096
	rows := *upsertRows
	m, err := NewManager(ManagerOptions{FS: vfs.OS(), Dir: b.TempDir(), FlushBytes: 1 << 40, MemoryBytes: 8 << 30})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { m.cancel(); <-m.done })
	t, err := m.load(Spec{ID: 1, Schema: s}, 0)
	if err != nil {
		b.Fatal(err)
	}
	all := eventEntries(s, sets*rows, per, false)
	for k, e := range all {
		t.Apply([]Entry{{Index: t.mu.applied + 1, Term: 1, Data: e.Data}})
		if (k+1)%(rows/per) == 0 {
			flushNow(b, t)
		}
	}
	entries := pickEntries(b, all, 1<<16, per)
	n := 0
	for b.Loop() {
		b.StopTimer()
		t.mu.mem.Release()
		t.mu.mem, t.mu.batches = newMemRowSet(s, len(entries)*per, t.manager.pool), nil
		for _, d := range t.mu.disks {
			d.Recent = &deletion.Vector{} // undelete the rows
		}
		for k := range entries {
			entries[k].Index = t.mu.applied + 1 + uint64(k)
		}
		b.StartTimer()
		t.Apply(entries)
		n += len(entries) * per
		if got := t.mu.disks[0].Recent.Count(); got == 0 {
			b.Fatal("nothing was found")
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(n), "ns/row")
}

// pickEntries returns upserts, in key order, of rows from the given entries.
func pickEntries(tb testing.TB, from []Entry, rows, per int) (entries []Entry) {
	rng := rand.New(rand.NewPCG(3, 4))
	var batches []batch.Batch
	for _, e := range from {
		p, err := batch.ParseWrite(e.Data)
		if err != nil {
			tb.Fatal(err)
		}
		batches = append(batches, p.Batch)
	}
	keys := batch.NewKeys(eventSchema())
	var sorter batch.Sorter
	for range rows / per {
		keys.Reset()
		var refs []batch.Ref
		for range per {
			r := batch.Ref{Batch: uint32(rng.IntN(len(batches))), Row: uint32(rng.IntN(per))}
			keys.Append(&batches[r.Batch], int(r.Row), int(r.Row)+1)
			refs = append(refs, r)
		}
		w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: 1}, Op: batch.Upsert, Batches: batches}
		for _, row := range sorter.Sort(keys, nil) {
			w.Refs = append(w.Refs, refs[row])
		}
		e := batch.AppendWrite(nil, w)
		batch.Stamp(e, 1)
		entries = append(entries, Entry{Term: 1, Data: slices.Clip(e)})
	}
	return entries
}

// BenchmarkFreshKeys measures the cost of a new key by number of DiskRowSets.
func BenchmarkFreshKeys(b *testing.B) {
	s := eventSchema()
	const rows, per = 1 << 16, 4096
	for _, disks := range []int{4, 16} {
		t := benchTablet(b, s)
		all := eventEntries(s, (disks+1)*rows, per, true)
		for k := range disks {
			t.Apply(numbered(t, all[k*rows/per:(k+1)*rows/per]))
			flushNow(b, t)
		}
		rest := all[disks*rows/per:]
		b.Run(fmt.Sprintf("disks=%d", disks), func(b *testing.B) { applyFresh(b, t, rows, rest) })
	}
}
