package store

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// Two tablets have overlapping files with dead rows, and enough rows in memory for several sorted runs.
func TestFirstKeysLeaveExactlyTheLimit(t *testing.T) {
	r, live := rand.New(rand.NewPCG(1, 2)), map[int64]bool{}
	tablets := []*single{newSingle(t, vfs.NewMem()), newSingle(t, vfs.NewMem())}
	for bucket, s := range tablets {
		for round, op := range slices.Repeat([]batch.Op{batch.Upsert, batch.Delete, batch.Upsert}, 3) {
			var values []int64
			for range 900 {
				key := 2*r.Int64N(4000) + int64(bucket)
				values, live[key] = append(values, key, 0), op == batch.Upsert
			}
			s.apply(pairs(op, values...), 0)
			if round < 5 {
				s.flush(0)
			}
		}
	}
	for range 200 {
		from := r.Int64N(8000)
		to := from + r.Int64N(1+r.Int64N(8000))
		o := ScanOptions{Ordered: true, Descending: r.IntN(2) == 0, Limit: 1 + r.Int64N(100), To: schema.AppendKeyInt(nil, to, 8),
			Where: []rowset.Predicate{{Column: 1, Op: rowset.GreaterEqual, Values: []schema.Value{{Int: from}}}}}
		var first FirstKeys
		if err := errors.Join(first.Add(tablets[0].Tablet, o), first.Add(tablets[1].Tablet, o)); err != nil {
			t.Fatal(err)
		}
		if bound := first.Bound(); bound != nil && o.Descending {
			o.From = bound
		} else if bound != nil {
			o.To = bound
		}
		var want []string
		for key := from; key < to; key++ {
			if live[key] {
				want = append(want, fmt.Sprint(key, "=0"))
			}
		}
		if o.Descending {
			slices.Reverse(want)
		}
		got := strings.Fields(tablets[0].rows(o) + tablets[1].rows(o))
		want = want[:min(len(want), int(o.Limit))]
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Fatalf("keys %d to %d, %+v: got %v, want %v", from, to, o, got, want)
		}
	}
	if runs := tablets[0].mu.mem.Stats().SortedRuns; runs != 3 {
		t.Errorf("got %d sorted runs, want 3", runs)
	}
}

// slowReads takes a millisecond for each read.
type slowReads struct {
	vfs.FS
	reads *atomic.Int64
}

type slowReadsFile struct {
	vfs.File
	reads *atomic.Int64
}

func (s slowReads) Open(name string) (vfs.File, error) {
	f, err := s.FS.Open(name)
	return slowReadsFile{f, s.reads}, err
}

func (f slowReadsFile) ReadAt(b []byte, off int64) (int, error) {
	f.reads.Add(1)
	time.Sleep(time.Millisecond)
	return f.File.ReadAt(b, off)
}

func TestLookupsOfAnEntryWaitForTheDiskTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := slowReads{vfs.NewMem(), new(atomic.Int64)}
		s := newSingle(t, fsys)
		var all, some []int64
		rng := rand.New(rand.NewPCG(1, 1))
		for i := range int64(80_000) {
			key := i<<40 | rng.Int64N(1<<40) // so that only two blocks of keys are read together
			all = append(all, key, 0)
			if i%500 == 0 {
				some = append(some, key, 0)
			}
		}
		s.apply(pairs(batch.Upsert, all...), 0)
		s.flush(0)
		begin, before := time.Now(), fsys.reads.Load()
		r := s.apply(pairs(batch.Delete, some...), 0)
		if reads, waits := fsys.reads.Load()-before, time.Since(begin).Milliseconds(); r.Rows != 160 || reads < 150 || waits > reads/8 {
			t.Errorf("deleted %d rows with %d reads in %d waits, want 160 with at least 8 reads in each wait", r.Rows, reads, waits)
		}
	})
}
