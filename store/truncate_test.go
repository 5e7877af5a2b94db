package store

import (
	"io"
	"maps"
	"slices"
	"testing"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// truncationOf returns an entry that deletes the model's rows with this text.
func truncationOf(s *schema.Schema, text string, record int64) []byte {
	scope := batch.NewScope(s.Columns[2:3], []schema.Value{{Bytes: []byte(text)}})
	return batch.AppendWrite(nil, scope.Limit(&batch.Write{
		Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: 1}, Op: batch.Truncate,
		Segments: []offsets.Segment{{Source: offsets.Source{Connector: "a"}, Range: offsets.Range{First: record, Next: record + 1}}},
	}))
}

func evenOrOdd(key int) []byte { return []byte([]string{"even", "odd"}[key%2]) }

func liveKeys(t *testing.T, tablet *Tablet) []int64 {
	t.Helper()
	s, err := tablet.Scan(ScanOptions{Columns: []schema.ColumnID{1}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	keys := map[int64]bool{}
	b, err := s.Next()
	for ; err == nil; b, err = s.Next() {
		for i := range b.Rows {
			keys[b.Columns[0].Int(i)] = true
		}
	}
	if err != io.EOF {
		t.Fatal(err)
	}
	return slices.Sorted(maps.Keys(keys))
}

func TestScopedTruncationDeletesOnlyItsRows(t *testing.T) {
	m, r := numberedModel(t)
	m.put(r, textEntry(m.schema, 6, 1, evenOrOdd), 6)
	m.putInFiles(r)
	m.put(r, textEntry(m.schema, 4, 2, evenOrOdd), 4)
	m.flushAll(r)
	m.apply(r, len(m.log))
	m.put(r, textEntry(m.schema, 2, 3, evenOrOdd), 2)
	if s := &r.tablet.mu.state; len(s.disks) != 1 || len(s.frozen) != 1 {
		t.Fatalf("got %d files and %d frozen rowsets, want one of each", len(s.disks), len(s.frozen))
	}
	m.put(r, truncationOf(m.schema, "odd", 0), 0)
	if got := liveKeys(t, r.tablet); !slices.Equal(got, []int64{0, 2, 4}) {
		t.Errorf("got the keys %v", got)
	}
	m.put(r, textEntry(m.schema, 2, 4, evenOrOdd), 2)
	stamp, h := m.tick()
	h.dropped = 1
	m.append(truncationOf(m.schema, "odd", 0), stamp, h)
	m.putInFiles(r)
	if got := liveKeys(t, r.tablet); !slices.Equal(got, []int64{0, 1, 2, 4}) {
		t.Errorf("after it was sent again, got the keys %v", got)
	}
}

func TestScopedTruncationWhileCompacting(t *testing.T) {
	m, r := numberedModel(t)
	m.put(r, textEntry(m.schema, 3, 1, evenOrOdd), 3)
	m.putInFiles(r)
	var at Timestamp
	dead := m.compactAround(r, func() { at = m.put(r, truncationOf(m.schema, "even", 0), 0) })
	if got := [3]Timestamp{dead.At(0), dead.At(1), dead.At(2)}; got != [3]Timestamp{at, 0, at} || m.fault != nil {
		t.Errorf("got delete times %v, want %d for the even keys: %v", got, at, m.fault)
	}
}
