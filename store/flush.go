package store

// Writes a frozen MemRowSet to files.

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// encoded is the DiskRowSet written from a frozen MemRowSet, under temporary names.
type encoded struct {
	added []added  // one, or none if no rows remain
	rowOf []uint32 // maps MemRowSet rows to file rows or noRow
}

const noRow = ^uint32(0)

// flushSuffix ends the base name of files that a flush has written and that are not committed yet.
const flushSuffix = ".flush"

// worker holds the buffers for encoding a flush. It is used by one goroutine at a time, and reused
// across flushes.
type worker struct {
	sorter batch.Sorter
	order  []uint32
	of     []uint32     // by row: the index of its batch
	refs   []rowset.Ref // the rows to write
	schema *schema.Schema
	writer *rowset.Writer
}

func (w *worker) writerFor(s *schema.Schema, written func(suffix string)) (*rowset.Writer, error) {
	var err error
	switch {
	case w.writer == nil:
		w.writer, err = rowset.NewWriter(s, rowset.Options{Written: written})
	case w.schema != s: // usually another tablet's; reuse the encoders, which are expensive
		err = w.writer.SetSchema(s)
	}
	w.schema = s
	if err != nil {
		w.writer = nil
	}
	return w.writer, err
}

// fileWritten triggers the failpoint for a written file of a flush.
func (m *Manager) fileWritten(suffix string) {
	if suffix == rowset.ParquetSuffix {
		m.reached(ParquetWritten)
	} else {
		m.reached(KeysWritten)
	}
}

// encode writes and syncs the files of a frozen MemRowSet. Their content depends only on the log,
// so all replicas write the same bytes: rows that are invisible to all readers as of the Freeze are
// dropped, and later deletions are ignored.
func (t *Tablet) encode(ctx context.Context, f *frozenRowSet) error {
	w, err := t.manager.takeWorker(ctx)
	if err != nil {
		return err
	}
	defer t.manager.returnWorker(w)
	begin := time.Now()
	t.needKeys(f.memRowSet)
	rows, rowOf := w.gather(f.schema, f)
	if len(rows.Refs) == 0 {
		f.encoded = &encoded{rowOf: rowOf}
		return nil
	}
	writer, err := w.writerFor(f.schema, t.manager.fileWritten)
	if err != nil {
		return err
	}
	writer.SetFormat(f.format)
	written, err := writer.Write(t.outputFS(), path.Join(t.dir, baseName(f.freeze)+flushSuffix), rows)
	if err != nil {
		return fmt.Errorf("store: flush: %w", err)
	}
	if err := written.Sync(); err != nil {
		return fmt.Errorf("store: flush: %w", err)
	}
	if err := f.spill.Load().err(); err != nil {
		return err
	}
	t.manager.reached(FilesSynced)
	a := addedOf(f.freeze, written)
	f.encoded = &encoded{added: []added{a}, rowOf: rowOf}
	t.log.Info("flush encoded", "job", f.freeze, "rows", written.Rows, "of", f.rows, "bytes", a.fileBytes(),
		"took", time.Since(begin))
	return nil
}

func addedOf(id uint64, w *rowset.Written) added {
	return added{id: id, rows: uint64(w.Rows), parquet: file{w.Parquet.Size, w.Parquet.Hash}, keys: file{w.Keys.Size, w.Keys.Hash}}
}

// gather sorts a frozen MemRowSet and selects the rows for its file. It also returns the mapping
// from MemRowSet rows to file rows.
func (w *worker) gather(s *schema.Schema, f *frozenRowSet) (*rowset.Rows, []uint32) {
	rows := &rowset.Rows{}
	w.of = w.of[:0]
	for i := range f.batches {
		b := &f.batches[i]
		rows.Batches = append(rows.Batches, withoutDeletes(s, b.rows))
		rows.Births = append(rows.Births, []int64{b.insertTime})
		rows.Keys = append(rows.Keys, part(f.keys, int(b.first), b.rows.Rows))
		for range b.rows.Rows {
			w.of = append(w.of, uint32(i))
		}
	}
	w.order = w.sorter.Sort(f.keys, w.order)
	rowOf := make([]uint32, f.rows)
	rows.Refs = slices.Grow(w.refs[:0], int(f.rows))
	for _, row := range w.order {
		b := &f.batches[w.of[row]]
		d := f.deletions.at(row)
		if d != 0 && (d == b.insertTime && !f.markers.rows.has(row) || d <= f.manifest.horizon) && d <= f.manifest.timestamp {
			rowOf[row] = noRow
			continue
		}
		rowOf[row] = uint32(len(rows.Refs))
		rows.Refs = append(rows.Refs, rowset.Ref{Batch: w.of[row], Row: row - b.first})
	}
	w.refs = rows.Refs
	return rows, rowOf
}

// part returns a view of the n keys starting at base.
func part(k *batch.Keys, base, n int) *batch.Keys {
	if k.Width > 0 {
		return &batch.Keys{Width: k.Width, Data: k.Data[base*k.Width : (base+n)*k.Width]}
	}
	return &batch.Keys{Data: k.Data, Offsets: k.Offsets[base : base+n+1]}
}

// withoutDeletes returns a view of b that hides the nulls of its delete operations in non-nullable
// columns. The caller must not select those rows.
func withoutDeletes(s *schema.Schema, b *batch.Batch) *batch.Batch {
	out := b
	for i := range b.Columns {
		if b.Columns[i].Nulls == 0 {
			continue
		}
		at := i
		if id := b.Columns[i].ID; i >= len(s.Columns) || s.Columns[i].ID != id {
			at = s.PositionOf(id)
		}
		if at < 0 || s.Columns[at].Nullable {
			continue
		}
		if out == b {
			out = &batch.Batch{Rows: b.Rows, Columns: slices.Clone(b.Columns)}
		}
		out.Columns[i] = *b.Columns[i].Dense()
		out.Columns[i].Nulls, out.Columns[i].Valid = 0, nil
	}
	return out
}
