package store

import (
	"bytes"
	"context"
	"io"
	"testing"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/internal/deletion"
	"nyala/store/schema"
)

// textEntry writes the keys 0 to n of the model's table. If text is nil, the rows keep that column.
func textEntry(s *schema.Schema, n int, value int64, text func(key int) []byte) []byte {
	b := batch.NewBuilder(s.Columns, n)
	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: 1}}
	for key := range n {
		b.Columns[0].AppendInt(int64(key))
		b.Columns[1].AppendInt(value)
		if text != nil {
			b.Columns[2].AppendBytes(text(key))
		} else {
			b.Columns[2].AppendNull()
			b.Columns[2].KeepLast()
		}
		w.Refs = append(w.Refs, batch.Ref{Row: uint32(key)})
	}
	w.Batches = []batch.Batch{b.View()}
	return batch.AppendWrite(nil, w)
}

// numberedModel returns a model with numeric keys, and one of its replicas.
func numberedModel(t *testing.T) (*model, *modelReplica) {
	m := newModel(t, 1)
	t.Cleanup(m.close)
	m.schema = modelSchemas()[0]
	m.open(m.replicas[0])
	return m, m.replicas[0]
}

// put applies an entry with this many rows, and returns its timestamp.
func (m *model) put(r *modelReplica, entry []byte, rows int) Timestamp {
	stamp, h := m.tick()
	h.rows = uint32(rows)
	m.append(entry, stamp, h)
	m.apply(r, len(m.log))
	return h.last
}

func (m *model) putInFiles(r *modelReplica) {
	m.flushAll(r)
	for m.apply(r, len(m.log)); m.fault == nil && len(r.tablet.mu.frozen) > 0; {
		m.step(r)
	}
	if m.fault != nil {
		m.t.Fatal(m.fault)
	}
}

// A small entry keeps values that span many pages of a file.
func TestKeptTextsOutgrowABatch(t *testing.T) {
	const rows = 10_000
	text := func(key int) []byte { return bytes.Repeat([]byte{'a' + byte(key%23)}, 400+key%101) }
	m, r := numberedModel(t)
	m.put(r, textEntry(m.schema, rows, 1, text), rows)
	m.putInFiles(r)
	m.put(r, textEntry(m.schema, rows, 2, nil), rows)
	if n := len(r.tablet.mu.batches); n != 2 {
		t.Errorf("got %d batches, want 2", n)
	}
	m.put(r, textEntry(m.schema, rows, 3, nil), rows)
	m.putInFiles(r)
	s, err := r.tablet.Scan(ScanOptions{Columns: []schema.ColumnID{1, 7, 9}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	seen := 0
	b, err := s.Next()
	for ; err == nil; b, err = s.Next() {
		for i := range b.Rows {
			if key := int(b.Columns[0].Int(i)); b.Columns[1].Int(i) != 3 || !bytes.Equal(b.Columns[2].Bytes(i), text(key)) {
				t.Fatalf("key %d: got %d and %q", key, b.Columns[1].Int(i), b.Columns[2].Bytes(i))
			}
		}
		seen += b.Rows
	}
	if err != io.EOF || seen != rows {
		t.Errorf("got %d rows and %v, want %d", seen, err, rows)
	}
}

// Rows are deleted after a compaction has carried the deletions over, but before it swaps.
func TestTruncationWhileCompacting(t *testing.T) {
	m, r := numberedModel(t)
	m.put(r, textEntry(m.schema, 2, 1, nil), 2)
	m.putInFiles(r)
	var want [2]Timestamp
	dead := m.compactAround(r, func() {
		want = [2]Timestamp{m.put(r, textEntry(m.schema, 1, 2, nil), 1), m.put(r, truncation(offsets.Source{Connector: "a"}, 0), 0)}
		m.put(r, truncation(offsets.Source{Connector: "a"}, 1), 0)
	})
	if got := [2]Timestamp{dead.At(0), dead.At(1)}; got != want || m.fault != nil {
		t.Errorf("got deletions at %v, want %v: %v", got, want, m.fault)
	}
}

// compactAround compacts a replica's only rowset, and calls write after the pass over the keys. It
// returns the deletions of the output.
func (m *model) compactAround(r *modelReplica, write func()) *deletion.Vector {
	input := r.tablet.mu.disks[0].ID
	m.compact(r)
	m.proposeCompact()
	m.apply(r, len(m.log))
	r.manager.options.Reached = func(p Point) {
		if p == ManifestAppending {
			write()
		}
	}
	if _, err := r.tablet.step(context.Background()); err != nil || r.tablet.mu.disks[0].ID == input {
		m.failf("not compacted: %w", err)
	}
	return r.tablet.mu.disks[0].Recent
}
