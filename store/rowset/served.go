package rowset

// Parquet files for other engines: stored pages with a rewritten tail, or rows from memory.

import (
	"bytes"
	"encoding/binary"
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
// by Tail. It differs from a stored file in two ways:
//
//   - json columns become string columns, because Polars rejects Parquet's JSON type.
//   - It includes the columns that were added with a default, which engines would otherwise read as
//     null.
//
// Both changes need only a different tail, so the stored files are never rewritten.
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
type Encoder struct{ parquet *parquetWriter }

func (e *Encoder) writer(s *schema.Schema) (_ *parquetWriter, err error) {
	if e.parquet == nil {
		if e.parquet, err = newParquetWriter(Fastest); err != nil {
			return nil, err
		}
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
	filled := make([]*batch.Batch, len(batches))
	for i, b := range batches {
		filled[i] = &batch.Batch{Rows: b.Rows} // the writer adds the columns that b lacks, one at a time
		for k := range s.Columns {
			c := &s.Columns[k]
			own := b.Find(k, c.ID)
			if own == nil {
				continue
			}
			if !own.Fits(c.Type) {
				return Served{}, errWidened(*c)
			}
			converted := *own.As(c.Type)
			if isJSON(c.Type) {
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
	w.groups[0].SortingColumns = nil
	stats := w.stats()
	_, err = w.end()
	return Served{out.bytes, stats}, err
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
	full := *p.schema
	full.Columns = schema.Clone(full.Columns)
	differs, err := takeNames(full.Columns, s.Columns, func(a, b string) bool { return a == b })
	if err != nil {
		return Served{}, err
	}
	for _, c := range s.Columns {
		if v := c.Initial(); v != nil && !v.Null && p.column(c.ID) == nil {
			full.Version, full.Columns, differs = s.Version, append(full.Columns, c), true
		}
	}
	if !differs && !slices.ContainsFunc(p.leaves, func(n *node) bool { return isJSON(n.Type) }) {
		return out, nil
	}
	if err := e.extendTail(p, &out, JSONAsString(&full)); err != nil {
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
			file[i].Name, renamed = table[at].Name, renamed || inside
		} else if slices.ContainsFunc(table, func(o schema.Column) bool { return clash(o.Name, c.Name) }) {
			file[i].Name = fmt.Sprintf("%s-%d", c.Name, c.ID) // no column's name has a hyphen
		}
		renamed = renamed || file[i].Name != c.Name
	}
	return renamed, nil
}

// extendTail replaces the footer with one for the schema full, preceded by the chunks of the
// columns that the file lacks.
func (e *Encoder) extendTail(p *parquetFile, f *Served, full *schema.Schema) error {
	end := len(f.Tail) - parquetEnd
	start := end - int(binary.LittleEndian.Uint32(f.Tail[end:]))
	var stored format.FileMetaData
	if err := thrift.Unmarshal(new(thrift.CompactProtocol), bytes.Clone(f.Tail[start:end]), &stored); err != nil {
		return err
	}
	w, err := e.writer(&schema.Schema{Columns: full.Columns[len(p.schema.Columns):]})
	if err != nil {
		return err
	}
	out := appender{f.Tail[:start]}
	w.begin(&out, false)
	w.out.block, w.out.off = w.out.block[:0], p.tail+int64(start) // the file already has its magic
	leaves := layoutOf(full.Columns).leaves
	for i := range stored.RowGroups {
		for k := range stored.RowGroups[i].Columns {
			stored.RowGroups[i].Columns[k].MetaData.PathInSchema = leaves[k].pathInSchema()
		}
		if err := w.appendDefaults(&stored.RowGroups[i]); err != nil {
			return err
		}
	}
	f.Stats = append(f.Stats, w.stats()...)
	if err := w.setSchema(full, nil); err != nil {
		return err
	}
	w.groups, w.chunks, w.rows = stored.RowGroups, nil, stored.NumRows
	_, err = w.end()
	f.Tail = out.bytes
	return err
}

// appendDefaults adds the writer's columns to a row group, with their defaults in all rows.
func (w *parquetWriter) appendDefaults(to *format.RowGroup) error {
	if len(w.plans) == 0 {
		return nil
	}
	w.chunks = nil
	if err := w.writeGroup([]*batch.Batch{{Rows: 1}}, make([]Ref, to.NumRows)); err != nil {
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
			if off, size := c.dictionaryAt(); off > 0 && !yield(summedPage{off, size, p.sums[c.sum]}, nil) {
				return
			}
			for k, l := range c.pages {
				if !yield(summedPage{l.Offset, int64(l.CompressedPageSize), p.sums[c.sum+c.dictionaryPages()+k]}, nil) {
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
