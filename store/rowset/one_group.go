package rowset

// Writes a portable file of any size as one row group. See Options.Spill.
//
// Spark and Hive plan a query in byte ranges of a file, and each task opens the file by its name and
// reads the row groups whose midpoints are in its range. If the file is replaced meanwhile, rows in
// several row groups are read twice or not at all, without an error. One row group is read by one task,
// from one version of the file.

import (
	"fmt"
	"io"
	"unsafe"

	"github.com/parquet-go/parquet-go/format"

	"nyala/store/schema"
)

// Spill is a temporary file that a Stream may use as it likes.
type Spill interface {
	io.ReaderAt
	io.WriterAt
}

// declaredGroupBytes is the total_compressed_size of the only row group. Readers compute its midpoint
// from that optional field, and take the sizes that they read from the column chunks. With the true size,
// the midpoint would move to another task's range as the file grows, or beyond the length with which a
// Spark session has listed the file.
const declaredGroupBytes = 1

// openDictionariesMax bounds the memory of the dictionaries that accept further values. A column whose
// dictionary does not fit continues without it.
const openDictionariesMax = 8 << 20

// longGroup is a row group that is written in parts, each of which fits in memory. A column's pages must
// be contiguous in the file, so they wait in the spill until the last part.
type longGroup struct {
	spill  Spill
	size   int64 // of the spill
	rows   int64
	chunks []longChunk // by leaf
}

// longChunk is a column chunk of a longGroup. The offsets of its pages are relative to the first.
type longChunk struct {
	writtenChunk
	parts []spilled
	size  int64 // of those parts

	dict       dictionary // empty if the chunk has none
	dictIsOpen bool       // it accepts further values
}

type spilled struct{ at, size int64 }

// writePart adds n rows to the file's only row group.
func (w *parquetWriter) writePart(spill Spill, rows columns, n int) error {
	if w.long == nil {
		w.long = &longGroup{spill: spill, chunks: make([]longChunk, len(w.plans))}
		for i := range w.plans {
			p := &w.plans[i]
			w.long.chunks[i] = longChunk{writtenChunk: *w.newChunk(p), dictIsOpen: p.dict}
		}
	}
	g := w.long

	dictionaryBytes := 0
	err := w.eachLeaf(rows, func(i int) error {
		c := &g.chunks[i]
		w.continueChunk(c, n)

		if dictionaryBytes+c.dict.memory() > openDictionariesMax {
			c.dictIsOpen = false
		}
		if c.dictIsOpen {
			dictionaryBytes += c.dict.memory()
		} else {
			c.dict = dictionary{n: c.dict.n, data: c.dict.data, off: c.dict.off}
		}
		return g.keep(c, w.held)
	})

	g.rows += int64(n)
	w.rows = g.rows
	return err
}

// memory returns about the bytes that the dictionary uses.
func (d *dictionary) memory() int {
	return len(d.slots)*int(unsafe.Sizeof(dictSlot{})) + len(d.data) + 8*d.n
}

// continueChunk encodes rows [0, n) of w.take as further pages of a chunk, into w.held.
func (w *parquetWriter) continueChunk(c *longChunk, n int) {
	w.bloom.begin(&schema.Column{}, n) // no filter, because its size depends on the number of rows
	w.held = w.held[:0]
	c.hold = true
	pagesBefore := len(c.oix.PageLocations)

	// The first part decides whether the chunk has a dictionary.
	at := 0
	if c.dictIsOpen {
		isFirst := c.rows == 0
		w.dict = c.dict
		if isFirst {
			w.dict.reset()
		}
		tally := dictTally{judged: !isFirst}
		at = w.continueDictPages(&c.writtenChunk, &tally, n)

		c.dict, w.dict = w.dict, dictionary{}
		c.dictIsOpen = at == n && !tally.full
		if isFirst && at == 0 {
			c.dict = dictionary{}
		}
	}
	w.plainPages(&c.writtenChunk, at, n)

	for i := pagesBefore; i < len(c.oix.PageLocations); i++ {
		c.oix.PageLocations[i].Offset += c.size
	}
}

// keep spills the newest pages of a chunk.
func (g *longGroup) keep(c *longChunk, pages []byte) error {
	if _, err := g.spill.WriteAt(pages, g.size); err != nil {
		return fmt.Errorf("rowset: write to a temporary file: %w", err)
	}
	size := int64(len(pages))
	c.parts = append(c.parts, spilled{g.size, size})
	c.size += size
	g.size += size
	return nil
}

// endLongGroup copies the chunks from the spill to the file.
func (w *parquetWriter) endLongGroup() error {
	long := w.long
	w.long = nil
	g := w.newGroup(long.rows)

	for i := range long.chunks {
		c := &long.chunks[i]
		if c.dict.n > 0 {
			w.dict = c.dict
			w.putDictionaryPage(&c.writtenChunk)
		}
		w.placeHeldPages(&c.writtenChunk)

		for _, part := range c.parts {
			w.held = append(w.held[:0], make([]byte, part.size)...)
			if n, err := long.spill.ReadAt(w.held, part.at); n < len(w.held) {
				return fmt.Errorf("rowset: read from a temporary file: %w", err)
			}
			w.out.put(w.held)
		}

		c.finishPortable()
		if err := w.addChunk(&g, &c.writtenChunk); err != nil {
			return err
		}
	}

	w.groups = []format.RowGroup{g}
	return w.err
}
