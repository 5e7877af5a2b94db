package rowset

// Writer for DiskRowSets, Stream for exports.

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"nyala/offsets/assert"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// ParquetSuffix and KeysSuffix end the names of a DiskRowSet's two files.
const (
	ParquetSuffix = ".parquet"
	KeysSuffix    = ".keys"
)

// Rows are the rows of a DiskRowSet, gathered from batches.
type Rows struct {
	Batches []*batch.Batch
	Refs    []Ref         // sorted by encoded key and insert time; at least one
	Births  [][]int64     // insert times by batch: one for all its rows, or one per row
	Keys    []*batch.Keys // by batch, if the caller has them; otherwise they are encoded again
}

// Written is a DiskRowSet whose files are written but not yet synced.
type Written struct {
	Parquet, Keys FileInfo
	Rows          int
	files         [2]vfs.File // nil after Sync or Close
}

// Sync makes both files durable and closes them. The caller syncs the directory.
func (w *Written) Sync() error {
	var errs []error
	for i, f := range w.files {
		if f == nil {
			continue
		}
		if err := f.Sync(); err != nil {
			errs = append(errs, fmt.Errorf("rowset: sync: %w", err))
		}
		errs = append(errs, f.Close())
		w.files[i] = nil
	}
	return errors.Join(errs...)
}

// Close closes the files without making them durable.
func (w *Written) Close() error {
	var errs []error
	for i, f := range w.files {
		if f != nil {
			errs = append(errs, f.Close())
			w.files[i] = nil
		}
	}
	return errors.Join(errs...)
}

// Writer writes DiskRowSets one at a time, and reuses several MiB of buffers between them.
// Consecutive files with the same schema need only one SetSchema. It is not safe for concurrent
// use.
type Writer struct {
	parquet    *parquetWriter
	keys       *keysWriter
	options    Options
	spillAfter int // spillBytes, except in tests
}

// NewWriter returns a Writer. All replicas must use the same options.
func NewWriter(s *schema.Schema, o Options) (*Writer, error) {
	if err := o.fill(); err != nil {
		return nil, err
	}
	p, err := newParquetWriter(o.Level)
	if err != nil {
		return nil, err
	}
	w := &Writer{parquet: p, keys: &keysWriter{out: p.out}, options: o, spillAfter: spillBytes}
	w.SetFormat(o.Format)
	if err := w.SetSchema(s); err != nil {
		return nil, err
	}
	return w, nil
}

// SetSchema sets the schema of subsequent files. Buffers, tables and encoders are reused.
func (w *Writer) SetSchema(s *schema.Schema) error {
	if len(keyWidths(s)) > keyPartsMax {
		return fmt.Errorf("rowset: primary key: got %d columns, want at most %d", len(keyWidths(s)), keyPartsMax)
	}
	w.keys.schema = s
	w.keys.widths = keyWidths(s)
	w.keys.encoded = nil
	return w.parquet.setSchema(s, w.options.Footer)
}

// SetFormat sets the format of subsequent files.
func (w *Writer) SetFormat(f Format) {
	assert.That(f.Valid(), "rowset: cannot write %s", f)
	w.parquet.format = f
}

// Create creates the file temp, which will later be renamed to final. Parquet files bypass the page
// cache, because only scans read them and caching them is expensive. Key files do not, because
// upserts will soon read them at random.
func Create(fsys vfs.FS, temp, final string) (vfs.File, error) {
	if strings.HasSuffix(final, ParquetSuffix) {
		return vfs.CreateDirect(fsys, temp)
	}
	return fsys.Create(temp)
}

// Write writes base.parquet and base.keys, replacing any existing files. After an error, partial
// files may remain.
func (w *Writer) Write(fsys vfs.FS, base string, rows *Rows) (*Written, error) {
	if err := rows.check(); err != nil {
		return nil, err
	}
	return create(fsys, base, len(rows.Refs), func(out *Written) error { return w.write(out, rows) })
}

// create creates both files of a DiskRowSet with this many rows, and calls write to fill them.
func create(fsys vfs.FS, base string, rows int, write func(*Written) error) (*Written, error) {
	out := &Written{Rows: rows}
	for i, name := range []string{base + ParquetSuffix, base + KeysSuffix} {
		f, err := Create(fsys, name, name)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("rowset: %w", err), out.Close())
		}
		out.files[i] = f
	}
	if err := write(out); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", base, err), out.Close())
	}
	return out, nil
}

func (r *Rows) check() error {
	if len(r.Refs) == 0 {
		return errors.New("rowset: got no rows, want at least one")
	}
	if len(r.Births) != len(r.Batches) {
		return fmt.Errorf("rowset: got insert times of %d batches, want %d", len(r.Births), len(r.Batches))
	}
	for i, b := range r.Births {
		if len(b) != 1 && len(b) != r.Batches[i].Rows {
			return fmt.Errorf("rowset: batch %d: got %d insert times, want 1 or %d", i, len(b), r.Batches[i].Rows)
		}
	}
	return checkRefs(r.Batches, r.Refs)
}

func (o *Options) written(suffix string) {
	if o.Written != nil {
		o.Written(suffix)
	}
}

func (w *Writer) write(out *Written, rows *Rows) error {
	p := w.parquet
	p.begin(out.files[0], w.options.SHA256)
	for refs := rows.Refs; len(refs) > 0; {
		n := min(len(refs), w.options.GroupRows)
		for i, bytes := 0, int64(0); len(p.nested) > 0 && i < n; i++ {
			bytes += p.levelBytesOf(rows.Batches[refs[i].Batch], refs[i].Row)
			if bytes >= w.options.GroupBytes {
				n = i + 1
			}
		}
		if err := p.writeGroup(rows.Batches, refs[:n]); err != nil {
			return err
		}
		refs = refs[n:]
	}
	if err := w.keys.addAll(rows); err != nil {
		return err
	}
	return w.finish(out, &w.keys.times)
}

// finish completes the Parquet file and writes the key file, once both have all rows.
func (w *Writer) finish(out *Written, times timeNumbering) (err error) {
	tail := w.parquet.out.size()
	if out.Parquet, err = w.parquet.end(); err != nil {
		return err
	}
	w.options.written(ParquetSuffix)
	out.Keys, err = w.keys.finish(out.files[1], times, out.Parquet, tail, w.parquet)
	if err == nil {
		w.options.written(KeysSuffix)
	}
	return err
}

// Stream writes one Parquet file without a key file, such as an export, from rows that arrive in
// order. It buffers at most one row group.
type Stream struct {
	parquet *parquetWriter
	file    streamFile
	stats   []ColumnStats // set by Finish
	options Options
	batches []*batch.Batch
	refs    []Ref
	bytes   int64
}

func newStream(s *schema.Schema, o Options, create func() (streamFile, error)) (*Stream, error) {
	if err := o.fill(); err != nil {
		return nil, err
	}
	p, err := newParquetWriter(o.Level)
	if err != nil {
		return nil, err
	}
	if o.Int32Decimals {
		p.declared = s.Columns
		s = retyped(s, isSmallDecimal, int32Type)
	}
	if err := p.setSchema(s, o.Footer); err != nil {
		return nil, err
	}
	if o.Portable {
		if err := p.makePortable(&o); err != nil {
			return nil, err
		}
	}
	f, err := create()
	if err != nil {
		return nil, fmt.Errorf("rowset: %w", err)
	}
	p.version = exportVersion
	p.nullSafe = true
	p.begin(f, o.SHA256)
	return &Stream{parquet: p, file: f, options: o}, nil
}

// Append adds the listed rows of b, or all of them if rows is nil. The Stream retains b until the
// row group is full, so b must not change. Row group boundaries depend only on the rows, so
// different batching produces the same file.
func (s *Stream) Append(b *batch.Batch, rows []uint32) error {
	n := len(rows)
	if rows == nil {
		n = b.Rows
	}
	if n == 0 {
		return nil
	}

	if s.options.Int32Decimals {
		b = narrowDecimals(b)
	}

	s.batches = append(s.batches, b)
	for i := range n {
		row := uint32(i)
		if rows != nil {
			row = rows[i]
		}
		if int(row) >= b.Rows {
			return fmt.Errorf("rowset: got row %d of a batch, want one below %d", row, b.Rows)
		}
		s.refs = append(s.refs, Ref{Batch: uint32(len(s.batches) - 1), Row: row})

		// The size is tested after each row, so that a row group ends at the same row in any
		// batching.
		s.bytes += b.RowBytes(int(row)) + s.parquet.levelBytesOf(b, row)
		if len(s.refs) >= s.options.GroupRows || s.bytes >= s.options.GroupBytes {
			if err := s.flush(s.options.Spill != nil); err != nil {
				return err
			}

			// The flush has dropped the batches, but later rows of b need it.
			s.batches = append(s.batches, b)
		}
	}
	return nil
}

// flush writes the buffered rows as a row group, or as a part of the only one.
func (s *Stream) flush(asPart bool) (err error) {
	if len(s.refs) == 0 {
		return nil
	}

	w := s.parquet
	if asPart {
		w.src.batches, w.src.refs = s.batches, s.refs
		err = w.writePart(s.options.Spill, &w.src, len(s.refs))
		w.src.forget()
	} else {
		err = w.writeGroup(s.batches, s.refs)
	}
	s.batches = nil
	s.refs = s.refs[:0]
	s.bytes = 0
	return err
}

// endGroups writes the remaining rows.
func (s *Stream) endGroups() error {
	w := s.parquet
	err := s.flush(w.long != nil)
	if err == nil && w.long != nil {
		err = w.endLongGroup()
	}

	if s.options.Spill != nil && len(w.groups) > 0 {
		w.groups[0].TotalCompressedSize = declaredGroupBytes
	}
	return err
}

// Rows returns the number of rows appended.
func (s *Stream) Rows() int64 { return s.parquet.rows + int64(len(s.refs)) }

// Finish writes the remaining rows and the footer, and syncs and closes the file. The caller syncs
// the directory. A file without rows is valid.
func (s *Stream) Finish(footer ...Pair) (FileInfo, error) {
	s.parquet.footer = append(s.parquet.footer, footer...)
	err := s.endGroups()
	var info FileInfo
	if err == nil {
		s.stats = s.parquet.stats()
		widenDecimalStats(s.stats, s.parquet.declared)
		info, err = s.parquet.end()
	}
	if err == nil {
		err = s.file.Sync()
	}
	return info, cmp.Or(err, s.file.Close())
}

// Abort closes the file, leaving it incomplete.
func (s *Stream) Abort() error { return s.file.Close() }
