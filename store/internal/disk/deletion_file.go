package disk

// The format of deletion files.

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"math/bits"
	"slices"

	"nyala/store/batch"
	"nyala/store/internal/deletion"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// A deletion file is a sequence of runs. The manifest has their positions and the checksums of their
// indexes, and its version is that of this format. A run is:
//
//	for each chunk of 32,768 rows that has deletions:
//	     rows   ascending uint16 within the chunk, or a bitmap of 4,096 bytes from 2,048 rows on
//	     times  in row order, minus the chunk's earliest, in as many bytes as its latest needs
//	the index, for each of these chunks:
//	  4  number    4  deletions    8  earliest time    8  latest time
//	  4  CRC32C of the rows        4  CRC32C of the rows and times
//
// Lookups and current reads need only the rows.
const chunkRows = 1 << 15

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// chunkBitmap has one bit for each row of a chunk.
type chunkBitmap [chunkRows / 64]uint64

func (b *chunkBitmap) has(row uint32) bool { return b[row%chunkRows/64]>>(row%64)&1 != 0 }
func (b *chunkBitmap) set(row uint32)      { b[row%chunkRows/64] |= 1 << (row % 64) }

// each visits the set bits in ascending order. Bit 0 is row first.
func (b *chunkBitmap) each(first uint32, visit func(row uint32)) {
	for i, word := range b {
		for ; word != 0; word &= word - 1 {
			visit(first + uint32(64*i+bits.TrailingZeros64(word)))
		}
	}
}

// chunkEntry is an entry of a run's index.
type chunkEntry struct {
	number, count    uint32
	earliest, latest Timestamp
	rowsCRC, crc     uint32
	off              int64 // within the run; not stored
}

func (e *chunkEntry) isBitmap() bool { return e.count >= chunkRows/16 }
func (e *chunkEntry) rowsBytes() int { return min(2*int(e.count), chunkRows/8) }
func (e *chunkEntry) timeWidth() int { return (bits.Len64(uint64(e.latest-e.earliest)) + 7) / 8 }
func (e *chunkEntry) size() int      { return e.rowsBytes() + int(e.count)*e.timeWidth() }

// addRows adds the rows of the encoded chunk to a bitmap.
func (e *chunkEntry) addRows(data []byte, to *chunkBitmap) {
	if e.isBitmap() {
		for i := range to {
			to[i] |= binary.LittleEndian.Uint64(data[8*i:])
		}
		return
	}
	for i := range e.count {
		to.set(uint32(binary.LittleEndian.Uint16(data[2*i:])))
	}
}

// each visits the deletions of the encoded chunk in row order.
func (e *chunkEntry) each(data []byte, visit func(row uint32, at Timestamp)) error {
	var rows chunkBitmap
	e.addRows(data, &rows)
	if got := batch.CountBits(rows[:]); got != int(e.count) {
		return fmt.Errorf("store: deletions of chunk %d: got %d rows, want %d: %w", e.number, got, e.count, rowset.ErrCorrupt)
	}
	times := data[e.rowsBytes():]
	width := e.timeWidth()
	rows.each(e.number*chunkRows, func(row uint32) {
		later := int64(0)
		for i, b := range times[:width] {
			later |= int64(b) << (8 * i)
		}
		times = times[width:]
		visit(row, e.earliest+later)
	})
	return nil
}

// parseIndex decodes the run's index, for a rowset with this many rows.
func parseIndex(run *manifest.Run, b []byte, rows uint64) ([]chunkEntry, error) {
	r := manifest.NewDecoder(b)
	entries := make([]chunkEntry, len(b)/manifest.ChunkEntryBytes)
	off := int64(0)
	count := uint64(0)
	for i := range entries {
		e := chunkEntry{
			number: r.Uint32(), count: r.Uint32(), earliest: int64(r.Uint64()), latest: int64(r.Uint64()),
			rowsCRC: r.Uint32(), crc: r.Uint32(), off: off,
		}
		ascending := i == 0 || e.number > entries[i-1].number
		if !ascending || e.count > chunkRows || uint64(e.number)*chunkRows+uint64(e.count) > rows {
			return nil, fmt.Errorf("got %d deletions in chunk %d, want ascending chunks within %d rows: %w",
				e.count, e.number, rows, rowset.ErrCorrupt)
		}
		entries[i] = e
		off += int64(e.size())
		count += uint64(e.count)
	}
	if size := off + int64(len(b)); size != run.Size || count != uint64(run.Count) {
		return nil, fmt.Errorf("got %d deletions in %d bytes, want %d in %d: %w", count, size, run.Count, run.Size, rowset.ErrCorrupt)
	}
	return entries, nil
}

// deletionWriter streams runs to a file, which it creates with the first bytes. The first error is
// sticky, and finish returns it.
type deletionWriter struct {
	fs   vfs.FS
	name string
	id   uint64

	out     vfs.File
	hasher  *rowset.Hasher
	written int64
	buf     []byte // follows the written bytes
	err     error

	run   manifest.Run
	index []byte
	chunk []deletion.Row
}

const deletionBufferBytes = 256 << 10

// add adds a deletion to the current run. Rows must ascend.
func (w *deletionWriter) add(row uint32, at Timestamp) {
	if len(w.chunk) > 0 && w.chunk[0].Number/chunkRows != row/chunkRows {
		w.endChunk()
	}
	w.chunk = append(w.chunk, deletion.Row{Number: row, At: at})
}

// endChunk encodes the collected deletions, of which there must be at least one.
func (w *deletionWriter) endChunk() {
	le := binary.LittleEndian
	start := len(w.buf)
	entry := chunkEntry{number: w.chunk[0].Number / chunkRows, count: uint32(len(w.chunk)), earliest: math.MaxInt64}

	// The rows come first and have their own checksum, so that a lookup can read them without the
	// times.
	w.buf = append(w.buf, make([]byte, entry.rowsBytes())...)
	rows := w.buf[start:]
	for i, deleted := range w.chunk {
		entry.earliest, entry.latest = min(entry.earliest, deleted.At), max(entry.latest, deleted.At)
		row := deleted.Number % chunkRows
		if entry.isBitmap() {
			rows[row/8] |= 1 << (row % 8)
		} else {
			le.PutUint16(rows[2*i:], uint16(row))
		}
	}
	entry.rowsCRC = crc32.Checksum(rows, castagnoli)

	// The width is known only after the first pass. Each time is appended in 8 bytes and then
	// truncated, which drops only zeros because the low bytes come first.
	width := entry.timeWidth()
	for _, deleted := range w.chunk {
		w.buf = le.AppendUint64(w.buf, uint64(deleted.At-entry.earliest))[:len(w.buf)+width]
	}
	entry.crc = crc32.Checksum(w.buf[start:], castagnoli)

	w.index = le.AppendUint32(le.AppendUint32(w.index, entry.number), entry.count)
	w.index = le.AppendUint64(le.AppendUint64(w.index, uint64(entry.earliest)), uint64(entry.latest))
	w.index = le.AppendUint32(le.AppendUint32(w.index, entry.rowsCRC), entry.crc)

	w.run.Earliest = min(cmp.Or(w.run.Earliest, entry.earliest), entry.earliest)
	w.run.Latest = max(w.run.Latest, entry.latest)
	w.run.Count += entry.count
	w.run.Chunks++

	w.chunk = w.chunk[:0]
	if len(w.buf) >= deletionBufferBytes {
		w.flush()
	}
}

// endRun returns runs plus the current run, unless that is empty. The new run lacks the file's size
// and hash, which finish returns.
func (w *deletionWriter) endRun(runs []manifest.Run) []manifest.Run {
	if len(w.chunk) == 0 {
		return runs
	}
	w.endChunk()
	w.buf = append(w.buf, w.index...)
	run := w.run
	end := w.written + int64(len(w.buf))
	run.In.ID = w.id
	run.Size = end - run.Offset
	run.CRC = crc32.Checksum(w.index, castagnoli)
	w.run = manifest.Run{Offset: end}
	w.index = w.index[:0]
	return slices.Concat(runs, []manifest.Run{run})
}

func (w *deletionWriter) flush() {
	if w.hasher == nil {
		w.hasher = rowset.NewHasher()
		w.out, w.err = w.fs.Create(w.name)
	}
	if w.err == nil {
		_, w.err = w.out.WriteAt(w.buf, w.written)
	}
	w.hasher.Write(w.buf)
	w.written = w.written + int64(len(w.buf))
	w.buf = w.buf[:0]
}

// finish syncs and closes the file. Without runs, there is no file, and the size is 0.
func (w *deletionWriter) finish() (manifest.DeletionFile, error) {
	if w.written == 0 && len(w.buf) == 0 {
		return manifest.DeletionFile{}, nil
	}
	w.flush()
	if w.err == nil {
		w.err = w.out.Sync()
	}
	if err := cmp.Or(w.err, w.Close()); err != nil {
		return manifest.DeletionFile{}, fmt.Errorf("store: write %s: %w", w.name, err)
	}
	return manifest.DeletionFile{ID: w.id, File: manifest.File{Size: w.written, Hash: w.hasher.Sum()}}, nil
}

// Close is idempotent.
func (w *deletionWriter) Close() error {
	out := w.out
	if out == nil {
		return nil
	}
	w.out = nil
	return out.Close()
}
