package rowset

// Parquet files for other engines: stored pages with a rewritten tail, or rows from memory.

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"iter"
	"slices"
	"sort"
	"strings"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Served is a Parquet file as other engines receive it: the pages of a DiskRowSet, if any, followed
// by Tail. It differs from a stored file in three ways:
//
//   - json columns become string columns, because Polars rejects Parquet's JSON type.
//   - It includes the columns that were added later. Engines would otherwise read null for a default.
//   - It lacks the statistics by which DuckDB would skip nulls (null_safe.go).
//
// These changes need only a different tail, so the stored files are never rewritten.
type Served struct {
	Tail  []byte
	Stats []ColumnStats
}

// appender collects the sequential output of a parquetWriter.
type appender struct{ bytes []byte }

// WriteAt implements io.WriterAt.
func (a *appender) WriteAt(b []byte, _ int64) (int, error) {
	a.bytes = append(a.bytes, b...)
	return len(b), nil
}

// Encoder produces Served files. It reuses its buffers, which cost more to allocate than a small
// file does to encode. The zero value is ready to use. It is not safe for concurrent use.
type Encoder struct {
	parquet *parquetWriter
}

func (e *Encoder) writer(s *schema.Schema) (_ *parquetWriter, err error) {
	if e.parquet == nil {
		if e.parquet, err = newParquetWriter(Fastest); err != nil {
			return nil, err
		}
		e.parquet.nullSafe = true
	}
	return e.parquet, e.parquet.setSchema(s, nil)
}

// errWidened returns the error for a caller whose schema is older than the tablet's.
func errWidened(c schema.Column) error {
	return fmt.Errorf("rowset: column %s is being widened from %s: retry", c.Name, c.Type)
}

func isJSON(t schema.Type) bool { return t.Kind == schema.JSON }

// JSONAsString returns s with its json columns and fields changed to strings.
func JSONAsString(s *schema.Schema) *schema.Schema {
	return retyped(s, isJSON, schema.Type{Kind: schema.String})
}

// Rows encodes a complete file from rows in any order.
func (e *Encoder) Rows(s *schema.Schema, batches []*batch.Batch, refs []Ref) (Served, error) {
	if err := checkRefs(batches, refs); err != nil {
		return Served{}, err
	}
	w, err := e.writer(JSONAsString(s))
	if err != nil {
		return Served{}, err
	}

	// The writer accepts only columns of its own types, so the batches get views in which narrower
	// values are widened and json is a string.
	filled := make([]*batch.Batch, len(batches))
	for i, stored := range batches {
		filled[i] = &batch.Batch{Rows: stored.Rows} // the writer adds the missing columns, one at a time
		for k := range s.Columns {
			column := &s.Columns[k]
			own := stored.Find(k, column.ID)
			if own == nil {
				continue
			}
			if !own.Fits(column.Type) {
				return Served{}, errWidened(*column)
			}
			converted := *own.As(column.Type)
			if isJSON(column.Type) {
				converted.Type = w.schema.Columns[k].Type
			}
			filled[i].Columns = append(filled[i].Columns, converted)
		}
	}

	var out appender
	w.begin(&out, false)
	if err := w.writeGroup(filled, refs); err != nil {
		return Served{}, err
	}

	// The writer declares each row group as sorted by key, which these rows are not. The statistics
	// must be taken before end, which drops the row groups.
	w.groups[0].SortingColumns = nil
	stats := w.stats()
	_, err = w.end()
	return Served{Tail: out.bytes, Stats: stats}, err
}

// PagesEnd returns the offset at which the Parquet file's pages end and its tail begins.
func (r *RowSet) PagesEnd() int64 { return r.parquet.tail }

// RowSet returns the tail of r for a table whose current schema is s.
func (e *Encoder) RowSet(r *RowSet, s *schema.Schema) (Served, error) {
	p := r.parquet
	out := Served{Tail: make([]byte, p.size-p.tail)}
	if err := p.readSummed(out.Tail, p.tail, p.sums[len(p.sums)-1]); err != nil {
		return Served{}, err
	}
	stats, err := p.stats()
	if err != nil {
		return Served{}, err
	}
	out.Stats = stats

	// The file's schema is shared, so the table's names and defaults go into a copy. Added columns
	// must come last, where extendTail expects them.
	full := *p.schema
	full.Columns = schema.Clone(full.Columns)
	differs, err := takeNames(full.Columns, s.Columns, func(a, b string) bool { return a == b })
	if err != nil {
		return Served{}, err
	}
	for _, c := range s.Columns {
		if p.column(c.ID) == nil {
			full.Version = s.Version
			full.Columns = append(full.Columns, c)
			differs = true
		}
	}

	// The footer is encoded again only if it does not describe the columns as engines need them.
	if differs || slices.ContainsFunc(p.leaves, func(n *node) bool { return isJSON(n.Type) }) {
		err = e.extendTail(p, &out, JSONAsString(&full))
	} else {
		out.Tail, err = nullSafeTail(out.Tail)
	}
	if err != nil {
		return Served{}, fmt.Errorf("rowset: %s: %w", p.name, err)
	}
	return out, nil
}

// takeNames gives a file's columns and fields their names in the table, and reports whether any
// differs. Otherwise an engine that goes by names would miss a renamed column, or mistake a dropped
// one for a new one. It fails if the file has a wider type than the table.
func takeNames(file, table []schema.Column, clash func(a, b string) bool) (renamed bool, err error) {
	s := schema.Schema{Columns: table}
	for i, c := range file {
		if at := s.PositionOf(c.ID); at >= 0 {
			if !table[at].Had(c.Type) {
				return false, errWidened(table[at])
			}
			inside, err := takeNames(c.Fields, table[at].Fields, strings.EqualFold)
			if err != nil {
				return false, err
			}
			file[i].Name = table[at].Name
			renamed = renamed || inside
		} else if slices.ContainsFunc(table, func(o schema.Column) bool { return clash(o.Name, c.Name) }) {
			file[i].Name = fmt.Sprintf("%s-%d", c.Name, c.ID) // no column's name has a hyphen
		}
		renamed = renamed || file[i].Name != c.Name
	}
	return renamed, nil
}

// extendTail replaces the footer with one for the schema full, preceded by the chunks of the
// columns that the file lacks.
func (e *Encoder) extendTail(p *parquetFile, served *Served, full *schema.Schema) error {
	// The stored footer is decoded from a copy, because the new bytes overwrite it.
	start, end := footerIn(served.Tail)
	var stored format.FileMetaData
	if err := thrift.Unmarshal(new(thrift.CompactProtocol), bytes.Clone(served.Tail[start:end]), &stored); err != nil {
		return err
	}

	// The writer first knows only the added columns. It continues the file in place of the old
	// footer, so the stored pages and indexes keep their offsets.
	w, err := e.writer(&schema.Schema{Columns: full.Columns[len(p.schema.Columns):]})
	if err != nil {
		return err
	}
	out := appender{bytes: served.Tail[:start]}
	w.begin(&out, false)
	w.out.block = w.out.block[:0] // the file already has its magic
	w.out.off = p.tail + int64(start)

	// The stored chunks get the current names, and each row group gets the added columns.
	leaves := layoutOf(full.Columns).leaves
	for i := range stored.RowGroups {
		for k := range stored.RowGroups[i].Columns {
			stored.RowGroups[i].Columns[k].MetaData.PathInSchema = leaves[k].pathInSchema()
		}
		if err := w.appendDefaults(&stored.RowGroups[i]); err != nil {
			return err
		}
	}
	served.Stats = append(served.Stats, w.stats()...)

	// The footer describes all columns. The writer gets no chunks, because all indexes are already
	// written.
	if err := w.setSchema(full, nil); err != nil {
		return err
	}
	w.groups = stored.RowGroups
	w.chunks = nil
	w.rows = stored.NumRows
	_, err = w.end()
	served.Tail = out.bytes
	return err
}

// appendDefaults adds the writer's columns to a row group, with their defaults or null in all rows.
func (w *parquetWriter) appendDefaults(to *format.RowGroup) error {
	if len(w.plans) == 0 {
		return nil
	}
	w.chunks = nil
	if err := w.writeAdded(int(to.NumRows)); err != nil {
		return err
	}
	put := func(v any) (off int64, size int32) {
		off = w.out.size()
		w.out.put(w.marshal(v))
		return off, int32(w.out.size() - off)
	}
	g := &w.groups[len(w.groups)-1]
	for i, c := range g.Columns {
		if !w.chunks[i].noIndex {
			c.ColumnIndexOffset, c.ColumnIndexLength = put(&w.chunks[i].cix)
		}
		c.OffsetIndexOffset, c.OffsetIndexLength = put(&w.chunks[i].oix)
		to.Columns = append(to.Columns, c)
	}
	to.TotalByteSize += g.TotalByteSize
	to.TotalCompressedSize += g.TotalCompressedSize
	return nil
}

// readSummed fills b with bytes that match the checksum. It falls back to another copy of the file.
func (p *parquetFile) readSummed(b []byte, off int64, want uint32) error {
	return p.readChecked(b, off, func(b []byte) error {
		if got := crc32.Checksum(b, castagnoli); got != want {
			return corrupt("rowset: %s: %d bytes at %d: got crc %08x, want %08x", p.name, len(b), off, got, want)
		}
		return nil
	})
}

// ReadPages fills b from the Parquet file, below PagesEnd. It verifies each page that it touches,
// because most engines do not.
func (r *RowSet) ReadPages(b []byte, off int64) error { return r.parquet.readPages(b, off) }

func (p *parquetFile) readPages(b []byte, off int64) error {
	end := off + int64(len(b))
	if off < 0 || end > p.tail {
		return fmt.Errorf("rowset: %s: got a read of bytes %d to %d, want a part of 0 to %d", p.name, off, end, p.tail)
	}

	// The pages that are inside b are read together. A damaged one is then read again, from any copy.
	failed := p.read(b, off)
	if errors.Is(failed, ErrUnavailable) {
		return failed
	}

	// The magic has no checksum, so it is supplied from the constant.
	copy(b, parquetMagic[min(off, int64(len(parquetMagic))):])

	for page, err := range p.pagesFrom(off) {
		switch {
		case err != nil, page.off+page.size <= off:
		case page.off >= end:
			return nil
		case page.off >= off && page.off+page.size <= end:
			if in := b[page.off-off:][:page.size]; failed != nil || crc32.Checksum(in, castagnoli) != page.sum {
				err = p.readSummed(in, page.off, page.sum)
			}
		default:
			// The checksum covers the complete page, so one that is partly in b is read in full.
			full := make([]byte, page.size)
			err = p.readSummed(full, page.off, page.sum)
			copy(b[max(page.off-off, 0):], full[max(off-page.off, 0):])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

type summedPage struct {
	off, size int64
	sum       uint32
}

// pagesFrom iterates over the pages and the pieces of Bloom filters in file order, from the chunk that has
// an offset on. They are contiguous.
func (p *parquetFile) pagesFrom(off int64) iter.Seq2[summedPage, error] {
	return func(yield func(summedPage, error) bool) {
		leaves := len(p.leaves)
		chunks := len(p.groups) * leaves
		after := sort.Search(chunks, func(i int) bool { return p.groups[i/leaves].startOf(i%leaves) > off })
		for i := max(after-1, 0); i < chunks; i++ {
			c, err := p.chunk(&p.groups[i/leaves], i%leaves, streaming)
			if err != nil {
				yield(summedPage{}, err)
				return
			}
			if off, size := c.dictionaryAt(); off > 0 && !yield(summedPage{off: off, size: size, sum: p.sums[c.sum]}, nil) {
				return
			}
			for k, l := range c.pages {
				data := summedPage{off: l.Offset, size: int64(l.CompressedPageSize), sum: p.sums[c.sum+c.dictionaryPages()+k]}
				if !yield(data, nil) {
					return
				}
			}
			for k := range c.bloomPieces() {
				if !yield(p.bloomPieceAt(c, k), nil) {
					return
				}
			}
		}
	}
}
