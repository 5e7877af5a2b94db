package rowset

// Writes N.keys.

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/parquet-go/parquet-go/bloom"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

const (
	keysMagic   = "NYKEYS1\n"
	keysVersion = 2  // 1 for FirstFormat
	bloomBits   = 10 // per key, for about 1.2 % false positives

	sectionBloom       = 0
	sectionIndex       = 1
	sectionBlocks      = 2
	sectionInsertTimes = 3
	sectionPages       = 4
	sectionCount       = 5

	footerHead   = 48
	sectionEntry = 24
	keysFooter   = footerHead + sectionCount*sectionEntry // excluding the bounds
	keysEnd      = 16                                     // footer's length, its CRC, magic
)

// keysWriter writes key files, and reuses its buffers. Rows are added between begin and finish,
// sorted by key and insert time. With a spillFile, it holds only the filter and the index.
type keysWriter struct {
	schema  *schema.Schema
	widths  []int
	out     *output
	encoded []*batch.Keys // by batch; scratch for addAll
	times   insertTimeSet // filled by addAll

	rows     int
	filter   bloom.SplitBlockFilter
	numbers  spillBuffer // 4 bytes for the insert time of each row; see timeNumbering
	blocks   spillBuffer // compressed
	entries  []byte      // index entries
	firsts   []byte      // the first key of each block
	block    keyList     // not yet compressed
	before   keyList     // the previous block
	last     []byte      // the last key, which aliases block or before
	lastTime int64
	words    []uint64 // scratch for one block
	scratch  []byte
	section  section // the one being written
}

// keyList is a list of concatenated keys of any length.
type keyList struct {
	data []byte
	ends []int
}

func (l *keyList) reset() { l.data, l.ends = l.data[:0], l.ends[:0] }

// add appends key and returns the copy, which is valid until reset.
func (l *keyList) add(key []byte) []byte {
	n := len(l.data)
	l.data = append(l.data, key...)
	l.ends = append(l.ends, len(l.data))
	return l.data[n:]
}

func (l *keyList) at(i int) []byte {
	if i == 0 {
		return l.data[:l.ends[0]]
	}
	return l.data[l.ends[i-1]:l.ends[i]]
}

func (l *keyList) appendHashes(dst []uint64) []uint64 {
	from := 0
	for _, to := range l.ends {
		dst = append(dst, schema.HashBytes(l.data[from:to]))
		from = to
	}
	return dst
}

// begin starts a file. The number of rows determines the size of its filter. spill may be nil.
func (w *keysWriter) begin(rows int, spill *spillFile) {
	w.filter = grow(w.filter, max(bloom.NumSplitBlocksOf(int64(rows), bloomBits), 1))
	w.filter.Reset()
	w.numbers.reset(spill)
	w.blocks.reset(spill)
	w.block.reset()
	w.rows = 0
	w.entries = w.entries[:0]
	w.firsts = w.firsts[:0]
}

// release frees the per-row buffers, which are large after a compaction.
func (w *keysWriter) release() {
	*w = keysWriter{schema: w.schema, widths: w.widths, out: w.out}
}

// add adds a row. It does not retain key. insertTime only serves to check the order, and number is
// that of the timeNumbering.
func (w *keysWriter) add(key []byte, insertTime int64, number uint32) error {
	if w.rows > 0 {
		if c := bytes.Compare(w.last, key); c > 0 || (c == 0 && w.lastTime > insertTime) {
			return fmt.Errorf("rowset: row %d: got a key and insert time below those of the previous row, want ascending order", w.rows)
		}
	}
	w.last = w.block.add(key)
	w.lastTime = insertTime
	w.numbers.data = binary.LittleEndian.AppendUint32(w.numbers.data, number)
	w.rows++
	if len(w.block.ends) == keyBlockRows {
		w.endBlock()
		return cmp.Or(w.blocks.spillIfFull(), w.numbers.spillIfFull())
	}
	return nil
}

// endBlock compresses the block and begins the next.
func (w *keysWriter) endBlock() {
	w.words = w.block.appendHashes(w.words[:0])
	w.filter.InsertBulk(w.words)
	b := &w.blocks
	start := len(b.data)
	if w.widths == nil {
		b.data = appendPrefixed(b.data, len(w.block.ends), w.block.at)
	} else {
		b.data = appendKeyParts(b.data, w.block.data, w.widths)
	}
	w.appendEntry(b.size+start, crc32.Checksum(b.data[start:], castagnoli))
	w.firsts = append(w.firsts, w.block.at(0)...)
	w.block, w.before = w.before, w.block
	w.block.reset()
}

func (w *keysWriter) appendEntry(start int, sum uint32) {
	w.entries = binary.LittleEndian.AppendUint64(w.entries, uint64(start))
	w.entries = binary.LittleEndian.AppendUint32(w.entries, uint32(len(w.firsts)))
	w.entries = binary.LittleEndian.AppendUint32(w.entries, sum)
}

// finish writes the key file for the added rows. Their Parquet file must already be written.
func (w *keysWriter) finish(f vfs.File, times timeNumbering, parquet FileInfo, tail int64, of *parquetWriter) (FileInfo, error) {
	// The index precedes the blocks in the file, so it must be complete first. Its last entry marks
	// the end of the last block.
	if len(w.block.ends) > 0 {
		w.endBlock()
	}
	w.appendEntry(w.blocks.size+len(w.blocks.data), 0)
	entries, err := w.indexStoredBlocks(of.shared)
	if err != nil {
		return FileInfo{}, err
	}

	w.out.reset(f, false)
	w.out.put([]byte(keysMagic))
	footer := make([]byte, keysFooter)

	// The sections follow in the order of their numbers, which the reader checks.
	w.section = section{off: w.out.size()}
	w.put(w.filter.Bytes())
	w.endSection(footer, sectionBloom)

	w.putIndex(entries)
	w.endSection(footer, sectionIndex)

	if err := w.eachBlock(of.shared, func(_ int, block []byte) { w.put(block) }); err != nil {
		return FileInfo{}, err
	}
	w.endSection(footer, sectionBlocks)

	least, greatest, err := w.putInsertTimes(times)
	if err != nil {
		return FileInfo{}, err
	}
	w.endSection(footer, sectionInsertTimes)

	w.put(appendSums(w.scratch[:0], tail, of.sums))
	w.endSection(footer, sectionPages)

	// The footer already locates the sections. The package comment has its layout.
	lo, hi := w.firsts[:w.firstLength()], w.last
	binary.LittleEndian.PutUint32(footer, keysVersion-uint32(oneIf(of.format == FirstFormat)))
	binary.LittleEndian.PutUint32(footer[4:], uint32(w.rows))
	binary.LittleEndian.PutUint64(footer[8:], uint64(least))
	binary.LittleEndian.PutUint64(footer[16:], uint64(greatest))
	binary.LittleEndian.PutUint64(footer[24:], uint64(parquet.Size))
	binary.LittleEndian.PutUint32(footer[32:], uint32(len(lo)))
	binary.LittleEndian.PutUint32(footer[36:], uint32(len(hi)))
	binary.LittleEndian.PutUint32(footer[40:], sectionCount)
	footer[44] = byte(of.format)

	// The footer's checksum covers those of the sections, and through them both files.
	footer = append(append(footer, lo...), hi...)
	footer = binary.LittleEndian.AppendUint32(footer, uint32(len(footer)))
	footer = binary.LittleEndian.AppendUint32(footer, crc32.Checksum(footer, castagnoli))
	w.out.put(append(footer, keysMagic...))
	return w.out.finish()
}

// put adds bytes to the current section.
func (w *keysWriter) put(b []byte) {
	w.section.size += int64(len(b))
	w.section.crc = crc32.Update(w.section.crc, castagnoli, b)
	w.out.put(b)
}

// endSection pads the current section, records it in the footer as section i, and begins the next.
func (w *keysWriter) endSection(footer []byte, i int) {
	d := footer[footerHead+i*sectionEntry:]
	binary.LittleEndian.PutUint64(d, uint64(w.section.off))
	binary.LittleEndian.PutUint64(d[8:], uint64(w.section.size))
	w.put(make([]byte, -w.section.size&7))
	binary.LittleEndian.PutUint32(d[16:], w.section.crc)
	w.section = section{off: w.out.size()}
}

// firstLength returns the length of the first key, which is the offset of the next one in the
// second index entry.
func (w *keysWriter) firstLength() uint32 {
	return binary.LittleEndian.Uint32(w.entries[indexEntry+8:])
}

// putIndex writes the section that locates the blocks:
//
//	4 blocks, 4 rows of a block, 1 number of key parts (0: lengths differ), their widths, zeros to 8 bytes
//	per block, and once more at the end: 8 offset in the blocks section, 4 offset of its first key, 4 CRC32C of the block
//	first keys, concatenated
func (w *keysWriter) putIndex(entries []byte) {
	d := binary.LittleEndian.AppendUint32(w.scratch[:0], uint32(len(w.entries)/indexEntry-1))
	d = binary.LittleEndian.AppendUint32(d, keyBlockRows)
	d = append(d, byte(len(w.widths)))
	for _, p := range w.widths {
		d = append(d, byte(p))
	}
	d = append(d, make([]byte, -len(d)&7)...)
	w.put(d)
	w.put(entries)
	w.put(w.firsts)
}

// addAll adds rows from memory. The refs must have been checked.
func (w *keysWriter) addAll(rows *Rows) error {
	keys, err := w.encode(rows)
	if err != nil {
		return err
	}
	w.begin(len(rows.Refs), nil)
	w.times.reset()
	w.numbers.data = slices.Grow(w.numbers.data, 4*len(rows.Refs))
	number := uint32(0)
	for _, r := range rows.Refs {
		insertTimes := rows.Births[r.Batch]
		row := r.Row
		if len(insertTimes) == 1 {
			row = 0
		}
		if w.rows == 0 || insertTimes[row] != w.lastTime {
			number = w.times.id(insertTimes[row])
		}
		if err := w.add(keys[r.Batch].At(int(r.Row)), insertTimes[row], number); err != nil {
			return err
		}
	}
	return nil
}

// encode returns the encoded keys of every batch, using the caller's if it has them.
func (w *keysWriter) encode(rows *Rows) ([]*batch.Keys, error) {
	if rows.Keys != nil {
		if len(rows.Keys) != len(rows.Batches) {
			return nil, fmt.Errorf("rowset: got keys of %d batches, want %d", len(rows.Keys), len(rows.Batches))
		}
		for i, b := range rows.Batches {
			if rows.Keys[i].Len() != b.Rows {
				return nil, fmt.Errorf("rowset: batch %d: got %d keys, want %d", i, rows.Keys[i].Len(), b.Rows)
			}
		}
		return rows.Keys, nil
	}
	for len(w.encoded) < len(rows.Batches) {
		w.encoded = append(w.encoded, batch.NewKeys(w.schema))
	}
	for i, b := range rows.Batches {
		view := batch.Batch{Rows: b.Rows, Columns: make([]batch.Column, len(w.schema.Columns))} // in the schema's order
		for _, p := range w.schema.Key {
			c := b.Column(w.schema.Columns[p].ID)
			if c == nil {
				return nil, fmt.Errorf("rowset: batch %d: got no column %s, want it for the primary key", i, w.schema.Columns[p].Name)
			}
			view.Columns[p] = *c
		}
		w.encoded[i].Reset()
		w.encoded[i].Append(&view, 0, b.Rows)
	}
	return w.encoded[:len(rows.Batches)], nil
}

// appendSums appends the pages section: 8 bytes for the end of the pages, then one CRC32C each.
func appendSums(dst []byte, tail int64, sums []uint32) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, uint64(tail))
	for _, s := range sums {
		dst = binary.LittleEndian.AppendUint32(dst, s)
	}
	return dst
}
