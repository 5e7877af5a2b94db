package rowset

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"nyala/store/batch"
	"nyala/store/internal/cache"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// cacheFilter lifts the limit of the RowSet's Cache, and loads the key filter into it.
func cacheFilter(r *RowSet) error {
	r.keys.cache.SetLimit(math.MaxInt64)
	_, err := r.keys.loadFilter(r.footer, cache.Filter(1, 1))
	return r.keys.named(err)
}

// evictKeys evicts the keys and the insert times, and leaves the Cache no room for them.
func evictKeys(r *RowSet) {
	r.keys.index.Drop()
	r.keys.times.Drop()
	r.keys.cache.SetLimit(r.keys.cache.Stats().Bytes)
}

func evictAll(r *RowSet) { r.keys.cache.SetLimit(0) }

// evictions are the states of a RowSet's Cache. Each is reached from the previous one.
var evictions = []struct {
	name      string
	to        func(r *RowSet) error
	hasFilter bool
}{
	{name: "open", to: func(*RowSet) error { return nil }, hasFilter: true},
	{name: "keys evicted", to: func(r *RowSet) error { evictKeys(r); return nil }, hasFilter: true},
	{name: "all evicted", to: func(r *RowSet) error { evictAll(r); return nil }},
	{name: "loaded again", to: cacheFilter, hasFilter: true},
}

func TestEvictionPreservesResults(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for i, types := range [][]schema.Kind{{schema.Int64}, {schema.Int32, schema.Int8}, {schema.String}, {schema.UUID, schema.Timestamp}} {
		for _, n := range []int{1, 257, 5000} {
			t.Run(fmt.Sprint(types, n), func(t *testing.T) {
				s, rows := keyedRows(t, uint64(i), n, 2*n, min(n, 800)*(i%2), types...)
				fsys := vfs.NewMem()
				write(t, fsys, "1", s, rows, Options{})
				r := open(t, fsys, "1")
				defer r.Close()
				past := insertedUntil(t, r, int64(n/2))
				for _, e := range evictions {
					if err := e.to(r); err != nil {
						t.Fatal(err)
					}
					if hasFilter := r.keys.filter.Get() != nil; hasFilter != e.hasFilter {
						t.Fatalf("%s: the filter is cached: %t, want %t", e.name, hasFilter, e.hasFilter)
					}
					checkLookups(t, s, rows, r)
					if got := insertedUntil(t, r, int64(n/2)); got != past {
						t.Fatalf("%s: %d rows of the past, want %d", e.name, got, past)
					}
				}
			})
		}
	}
}

func insertedUntil(t *testing.T, r *RowSet, at int64) (rows int) {
	t.Helper()
	scan, err := r.Scan(ScanOptions{Columns: r.Schema().Columns, At: max(at, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer scan.Close()
	for _, c := range collect(t, scan) {
		rows += c.Batch.Rows
	}
	return rows
}

// TestEvictedDamaged corrupts each byte of an evicted key file. The damage is either detected or
// never read, so a result is never wrong. With another copy available, the result is correct.
func TestEvictedDamaged(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	s, rows := keyedRows(t, 7, 700, 1400, 0, schema.Int64)
	fsys := vfs.NewMem()
	write(t, fsys, "1", s, rows, Options{})
	data, err := vfs.ReadFile(fsys, "1"+KeysSuffix)
	if err != nil {
		t.Fatal(err)
	}
	good := open(t, fsys, "1")
	defer good.Close()
	want, err := answers(s, rows, good)
	if err != nil {
		t.Fatal(err)
	}
	bad, found, asked := slices.Clone(data), 0, 0
	stride := 5
	for i := 0; i < len(data); i += stride {
		put(t, fsys, "1"+KeysSuffix, data)
		r := open(t, fsys, "1")
		evictAll(r)
		bad[i] ^= 1 << (i % 8)
		put(t, fsys, "1"+KeysSuffix, bad)
		if err := r.handle.Renew(); err != nil {
			t.Fatal(err)
		}
		got, err := answers(s, rows, r)
		switch {
		case err != nil && !errors.Is(err, ErrCorrupt):
			t.Fatalf("byte %d: %v", i, err)
		case err != nil:
			found++
		case got != want:
			t.Fatalf("byte %d: got %s, want %s", i, got, want)
		}
		if err := r.keys.verifySums(nil); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("byte %d: got %v for all of the file, want damage", i, err)
		}
		r.keys.spare.Store(new(OtherCopy(func(b []byte, off int64, cause error) error {
			if !errors.Is(cause, ErrCorrupt) {
				t.Errorf("byte %d: read another copy because of %v", i, cause)
			}
			asked++
			copy(b, data[off:])
			return nil
		})))
		if got, err := answers(s, rows, r); err != nil || got != want {
			t.Fatalf("byte %d, with another copy: got %s, want %s (%v)", i, got, want, err)
		}
		if err := r.keys.verifySums(nil); err != nil {
			t.Fatalf("byte %d, all of another copy: %v", i, err)
		}
		if got, err := answers(s, rows, r); err != nil || got != want {
			t.Fatalf("byte %d, read again: got %s, want %s (%v)", i, got, want, err)
		}
		bad[i] = data[i]
		r.Close()
	}
	if found < len(data)/stride/2 || asked < found {
		t.Errorf("of %d bytes %d were found damaged, another copy was read %d times", len(data), found, asked)
	}
}

// answers returns the results of an evicted RowSet with and without its filter, and for an earlier
// time.
func answers(s *schema.Schema, rows *Rows, r *RowSet) (string, error) {
	keys := batch.NewKeys(s)
	for _, ref := range rows.Refs {
		keys.Append(rows.Batches[ref.Batch], int(ref.Row), int(ref.Row)+1)
	}
	hits, err := r.handle.Find(keys, hashesOf(keys), allPositions(keys), nil)
	if err != nil {
		return "", err
	}
	defer evictAll(r)
	if err := cacheFilter(r); err != nil {
		return "", err
	}
	again, err := r.handle.Find(keys, hashesOf(keys), allPositions(keys), nil)
	if err != nil {
		return "", err
	}
	scan, err := r.Scan(ScanOptions{Columns: s.Columns, At: 1})
	if err != nil {
		return "", err
	}
	defer scan.Close()
	c, err := scan.Next()
	if err != nil {
		return "", err
	}
	return fmt.Sprint(hits, again, c.Batch.Rows), nil
}
