package rowset

// Verifies files, and prints their layout.

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"math"

	"github.com/parquet-go/parquet-go/bloom"
	"github.com/parquet-go/parquet-go/format"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// Verify opens and reads both files completely. It checks the checksums, encodings, bounds and null
// counts, that no bytes are unaccounted for, and that the keys, their order, the filter and the
// insert times match the rows.
func Verify(fsys vfs.FS, base string) error { return VerifyInSteps(fsys, base, nil) }

// VerifyInSteps is like Verify, but calls step for pacing.
func VerifyInSteps(fsys vfs.FS, base string, step Step) error {
	r, err := openFooters(fsys, base)
	if err != nil {
		return err
	}
	defer r.Close()
	if err := r.keys.verifySums(step); err != nil {
		return r.keys.named(err)
	}
	if err := r.parquet.verify(step); err != nil {
		return err
	}
	return r.keys.named(r.verifyKeys(step, verifyFilterBytes))
}

// VerifyFile is Verify for a file that a Stream wrote.
func VerifyFile(fsys vfs.FS, name string) error {
	f, err := OpenFile(fsys, name)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.parquet.verify(nil)
}

// verify reads every page, and checks that no bytes lie between the pages.
func (p *parquetFile) verify(step Step) error {
	tools, err := newPageTools()
	if err != nil {
		return err
	}
	defer tools.close()

	// Each part of a chunk must start where the previous one ends. A gap would be bytes that no
	// checksum covers.
	at := int64(len(parquetMagic))
	for g := range p.groups {
		for i := range p.leaves {
			c := newCursor(p, i, tools, 1)
			c.enter(g)
			if c.chunk.dictionaryPages() > 0 {
				off, size := c.chunk.dictionaryAt()
				if off != at {
					return corrupt("%s: got its dictionary at %d, want it at %d", c.chunkName(), off, at)
				}
				at += size
			}
			for k, location := range c.chunk.pages {
				if location.Offset != at {
					return corrupt("%s: got page %d at %d, want it at %d", c.chunkName(), k, location.Offset, at)
				}
				at += int64(location.CompressedPageSize)
			}
			if meta := c.chunk.meta; meta.BloomFilterLength > 0 && meta.BloomFilterOffset != at {
				return corrupt("%s: got its Bloom filter at %d, want it at %d", c.chunkName(), meta.BloomFilterOffset, at)
			}
			at += int64(c.chunk.meta.BloomFilterLength)

			if err := c.verify(step); err != nil {
				return err
			}
		}
	}

	// Only a key file records where the pages end.
	if p.sums != nil && at != p.tail {
		return corrupt("rowset: %s: got the end of the pages at %d, want it at %d", p.name, at, p.tail)
	}

	// Each leaf is valid on its own by now. The leaves of a nested column must also agree on the
	// nulls and lengths around them, which assembling the cells checks.
	var cell []byte
	for _, column := range p.nested() {
		cells := p.assembleAll(&column, tools)
		unpaced := 0
		for row := range p.rows {
			if cell, _, err = cells.appendCell(cell[:0], row, 0); err != nil {
				return err
			}
			unpaced += len(cell) + len(cells.leaves)
			if unpaced >= pageBytes {
				step.take()
				unpaced = 0
			}
		}
	}
	return nil
}

// assembleAll returns an assembler of a column's complete cells.
func (p *parquetFile) assembleAll(n *node, tools *pageTools) *assembler {
	return newAssembler(n, wantedIn(n.Column, nil), func(leaf int) *cursor { return newCursor(p, leaf, tools, 1) })
}

// verify decodes the chunk and compares it with its index and its Bloom filter.
func (c *cursor) verify(step Step) error {
	rows := c.file.groups[c.group].rows
	nulls := int64(0)
	filter, err := c.file.readBloom(c.chunk)
	if err != nil {
		return fmt.Errorf("%s: Bloom filter: %w", c.chunkName(), err)
	}
	index, err := c.file.columnIndex(c.chunk, c.leaf())
	if err != nil {
		return err
	}

	for i := range c.chunk.pages {
		step.take()
		if err := c.verifyCRC(i); err != nil {
			return err
		}

		// The checks visit only the values, so a sparse page need not be spread.
		page, err := c.sparsePage(i, rows)
		if err != nil {
			return err
		}
		nulls += int64(page.nulls())
		if err := c.verifyBloom(filter, page); err != nil {
			return fmt.Errorf("%s: %w", c.pageName(i), err)
		}
		if index == nil {
			continue
		}
		if err := c.verifyBounds(index, i, page); err != nil {
			return fmt.Errorf("%s: %w", c.pageName(i), err)
		}
	}

	if nulls != c.chunk.meta.Statistics.NullCount && c.file.countsNulls(c.chunk, c.leaf()) {
		return corrupt("%s: got %d nulls, want %d according to the footer", c.chunkName(), nulls, c.chunk.meta.Statistics.NullCount)
	}
	return nil
}

// verifyCRC checks a page's Parquet CRC. Other readers use it, while scans use the key file's
// checksum instead.
func (c *cursor) verifyCRC(i int) error {
	b, err := c.bytes(i, c.file.groups[c.group].rows)
	if err == nil {
		_, _, err = splitPage(b, nil)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", c.pageName(i), err)
	}
	return nil
}

// verifyBloom checks that a filter, which may be empty, has all values of a page.
func (c *cursor) verifyBloom(filter bloom.SplitBlockFilter, p *page) error {
	if len(filter) == 0 {
		return nil
	}
	kind := physicalOf(c.leaf().Type)
	for row, at := range p.values() {
		if !filter.Check(bloomHash(kind, p.value(c.dict, at))) {
			return corrupt("row %d: got a Bloom filter without its value, want all values in it", row)
		}
	}
	return nil
}

func (c *cursor) verifyBounds(x *format.ColumnIndex, i int, p *page) error {
	if x.NullCounts[i] != int64(p.nulls()) || x.NullPages[i] != (p.nulls() == p.levels) {
		return corrupt("column index: got %d nulls, want %d of %d rows", x.NullCounts[i], p.nulls(), p.levels)
	}
	if x.NullPages[i] {
		return nil
	}
	values := &p.col
	checked := []bool(nil)
	if p.ids != nil {
		values = c.dict
		checked = make([]bool, c.dict.Rows)
	}
	inside := within(values, x.MinValues[i], x.MaxValues[i])
	for r, at := range p.values() {
		if p.ids != nil {
			at = int(p.ids[at])
			if checked[at] {
				continue
			}
			checked[at] = true
		}
		if !inside(at) {
			return corrupt("row %d: got a value outside of the page's bounds, want it from %x to %x", r, x.MinValues[i], x.MaxValues[i])
		}
	}
	return nil
}

// within returns a function that reports whether a row of c lies between two plain-encoded bounds.
// It runs for every value that a compaction writes.
func within(c *batch.Column, lo, hi []byte) func(row int) bool {
	between := func(v []byte) bool { return compareBytes(c.Type, lo, v) <= 0 && compareBytes(c.Type, v, hi) <= 0 }
	switch c.Type.Layout() {
	case schema.Bytes:
		return func(row int) bool { return between(c.Bytes(row)) }
	case schema.Fixed16:
		low, high := keyPrefix(lo), keyPrefix(hi)
		unsigned := c.Type.Kind == schema.UUID
		return func(row int) bool {
			v := c.Values[16*row : 16*row+16]
			return (unsigned && low < keyPrefix(v) && keyPrefix(v) < high) || between(v)
		}
	}
	least, most := plainOrdinal(c.Type, lo), plainOrdinal(c.Type, hi)
	if c.Type.Integral() {
		return func(row int) bool { v := c.Int(row); return least <= v && v <= most }
	}
	inside := func(row int) bool { v := ordinal(c.Type, c.Value(row)); return least <= v && v <= most }
	if c.Type.Kind == schema.Float64 {
		values := view[float64](c.Values)
		low, high := math.Float64frombits(binary.LittleEndian.Uint64(lo)), math.Float64frombits(binary.LittleEndian.Uint64(hi))
		return func(row int) bool { return (low < values[row] && values[row] < high) || inside(row) }
	}
	return inside
}

// Dump prints the layout of both files.
func (r *RowSet) Dump(w io.Writer) error {
	times, err := r.keys.readTimes(streaming)
	if err != nil {
		return r.keys.named(err)
	}
	defer times.free()
	k := r.footer
	least, greatest := r.Births()
	out := bufio.NewWriter(w)
	fmt.Fprintf(out, "rowset %s: %d rows, insert times %d to %d (%d distinct)\n",
		r.base(), r.Rows(), least, greatest, times.distinct)
	fmt.Fprintf(out, "keys %s: %d bytes, %d blocks, %d bytes of filter, %d of keys, key %x to %x\n",
		r.keys.name, r.keys.size, k.blockCount(), k.sections[sectionBloom].size, k.sections[sectionBlocks].size, k.lo, k.hi)
	if k.format != FirstFormat {
		fmt.Fprintf(out, "format: %s\n", k.format)
	}
	return r.parquet.dump(out)
}

// Dump prints the layout of the file.
func (f *File) Dump(w io.Writer) error { return f.parquet.dump(bufio.NewWriter(w)) }

func (p *parquetFile) dump(out *bufio.Writer) error {
	fmt.Fprintf(out, "parquet %s: %d bytes, %d rows, %d row groups\n", p.name, p.size, p.rows, len(p.groups))
	for _, kv := range p.footer {
		fmt.Fprintf(out, "  footer %s = %s\n", kv.Key, kv.Value)
	}
	for g := range p.groups {
		fmt.Fprintf(out, "  row group %d: rows %d to %d\n", g, p.groups[g].first, p.groups[g].first+p.groups[g].rows)
		for i, column := range p.leaves {
			c, err := p.chunk(&p.groups[g], i, streaming)
			if err != nil {
				fmt.Fprintf(out, "    %v\n", err)
				continue
			}
			nulls := "no count of"
			if p.countsNulls(c, column) {
				nulls = fmt.Sprint(c.meta.Statistics.NullCount)
			}
			fmt.Fprintf(out, "    %-20s id %-3d %-14s %4d pages at %d, %d bytes of %d, %s nulls, %s, %s\n",
				column.fullName(), column.ID, column.Type, len(c.pages), c.pages[0].Offset, c.meta.TotalCompressedSize,
				c.meta.TotalUncompressedSize, nulls, c.encodings(), c.bounds(column.Type))
		}
	}
	return out.Flush()
}

func (c *columnChunk) encodings() (text string) {
	for _, e := range c.meta.EncodingStats {
		kind := "data"
		if e.PageType == format.DictionaryPage {
			kind = "dictionary"
		}
		if text != "" {
			text += " "
		}
		text += fmt.Sprintf("%s:%s*%d", kind, e.Encoding, e.Count)
	}
	if c.bloomBytes() > 0 {
		text += fmt.Sprintf(" bloom:%d", c.bloomBytes())
	}
	return text
}

func (c *columnChunk) bounds(t schema.Type) string {
	lo, hi := c.meta.Statistics.MinValue, c.meta.Statistics.MaxValue
	switch width := max(physicalOf(t).width(), 1); {
	case lo == nil || hi == nil:
		return "no bounds"
	case t.Layout() != schema.Bytes && (len(lo) != width || len(hi) != width):
		return fmt.Sprintf("bounds of %d and %d bytes", len(lo), len(hi))
	case t.Layout() == schema.Bytes:
		return fmt.Sprintf("%q to %q", lo, hi)
	case t.Integral():
		return fmt.Sprintf("%s to %s", schema.AppendText(nil, t, schema.Value{Int: plainOrdinal(t, lo)}),
			schema.AppendText(nil, t, schema.Value{Int: plainOrdinal(t, hi)}))
	}
	return fmt.Sprintf("%x to %x", lo, hi)
}
