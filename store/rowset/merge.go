package rowset

// Merges several DiskRowSets into one or more, for a compaction.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"nyala/store/schema"
	"nyala/store/vfs"
)

// Input is a DiskRowSet to merge, with the rows to drop from it.
type Input struct {
	*RowSet
	// LeftOut reports whether a row is dropped. The merging goroutine calls it in ascending
	// passes, and the result must not change. If it is nil, all rows are kept.
	LeftOut func(row uint32) bool
}

func (i *Input) drops(row int) bool { return i.LeftOut != nil && i.LeftOut(uint32(row)) }

// left returns the number of rows that are kept.
func (i *Input) left() int {
	n := i.Rows()
	for row := 0; i.LeftOut != nil && row < i.Rows(); row++ {
		if i.drops(row) {
			n--
		}
	}
	return n
}

// MergeInto writes the rows of the inputs, sorted by key and insert time, with the Writer's schema.
// Columns that an older input lacks get their default or null. If no rows remain, there is no output.
//
// Given the same row group boundaries, the output is identical to that of Write. A merge holds only
// a few pages of rows: it iterates over the keys of a row group, records where each row is, and
// then copies the group column by column, with one page per input. Gathering complete rows would
// need a page of every column of every input, plus a row group.
//
// The rows are split into about equal outputs of at most about fileRows rows; 0 means one output. An
// output ends between two keys, unless it reaches twice its share. Keys with many versions can
// therefore leave fewer outputs. The bytes depend only on the inputs and fileRows.
//
// Output i is named base(i). When it is complete, done must Sync or Close it. After an error,
// partial files may remain.
func (w *Writer) MergeInto(ctx context.Context, fsys vfs.FS, inputs []Input, fileRows int, base func(i int) string,
	done func(i int, out *Written) error) (err error) {
	if fileRows < 0 {
		return fmt.Errorf("rowset: merge: got files of %d rows, want 0 or more", fileRows)
	}

	// The rows are counted first, because an output's share determines the size of its filter.
	m := merger{Writer: w}
	for i := range inputs {
		if err := w.check(inputs[i].Schema()); err != nil {
			return fmt.Errorf("rowset: merge %s into %s: %w", inputs[i].base(), base(0), err)
		}
		m.rows += inputs[i].left()
	}
	if m.rows == 0 {
		return nil
	}

	if m.order, err = newKeyOrder(ctx, inputs, true); err != nil {
		return err
	}
	defer m.order.close()
	if m.group, err = newMergedGroup(ctx, inputs, w.options.Step); err != nil {
		return err
	}
	defer m.group.close()
	defer w.keys.release()

	// A row group never has more rows than its output, which has at most twice its share.
	outputs := 1 + (m.rows-1)/cmp.Or(fileRows, m.rows)
	m.groupRows = groupRowsOf(inputs, &w.options)
	m.group.order = make([]Ref, 0, min(m.groupRows, m.rows, 2*m.rows/outputs))

	// An output may exceed its share to finish a key, so each share is computed from the rows that
	// are left.
	for i := 0; m.taken < m.rows; i++ {
		name := base(i)
		share := 1 + (m.rows-m.taken-1)/(outputs-i)
		out, err := create(fsys, name, share, func(out *Written) error {
			spill := &spillFile{fsys: fsys, name: name + SpillSuffix, after: w.spillAfter}
			return errors.Join(m.writeOutput(out, share, spill), spill.remove())
		})
		if err != nil {
			return err
		}
		if err := done(i, out); err != nil {
			return errors.Join(err, out.Close())
		}
	}
	return nil
}

// check verifies that the Writer's schema can hold rows of schema s, and loses only dropped columns.
func (w *Writer) check(s *schema.Schema) error {
	own := w.parquet.schema
	for i := range s.Columns {
		c := &s.Columns[i]
		if own.DroppedIn(c.ID) != 0 {
			continue
		}
		if p := own.PositionOf(c.ID); p < 0 || !own.Columns[p].Had(c.Type) || (c.Nullable && !own.Columns[p].Nullable) {
			return fmt.Errorf("column %s: got type %s (nullable: %t), want one that schema version %d has",
				c.Name, c.Type, c.Nullable, own.Version)
		}
	}
	for c := range schema.Walk(s.Columns) {
		for i := 0; i < len(c.Fields) && own.ByID(c.ID) != nil; i++ {
			f := &c.Fields[i]
			if to := own.ByID(f.ID); (to == nil && own.DroppedIn(f.ID) == 0) || (to != nil && !to.Had(f.Type)) {
				return fmt.Errorf("field %s of %s: got type %s, want one that schema version %d has", f.Name, c.Name, f.Type, own.Version)
			}
		}
	}
	same := len(own.Key) == len(s.Key)
	for i := 0; same && i < len(s.Key); i++ {
		same = own.Columns[own.Key[i]].ID == s.Columns[s.Key[i]].ID
	}
	if !same {
		return fmt.Errorf("primary key: got different columns, want those of schema version %d", own.Version)
	}
	return nil
}

// merger is the state of MergeInto.
type merger struct {
	*Writer
	order     *keyOrder
	group     *mergedGroup
	groupRows int
	rows      int // in all outputs
	taken     int // rows so far
}

// writeOutput writes the next share rows, and the remaining versions of the last key. Those add
// nothing to the filter, so its size is known in advance.
func (m *merger) writeOutput(out *Written, share int, spill *spillFile) error {
	m.parquet.begin(out.files[0], m.options.SHA256)
	m.keys.begin(share, spill)
	m.order.times.used.clear()

	for m.continues(share) {
		// The keys alone determine the order of a row group. A rank orders like the insert time
		// that it stands for, so it serves as both the time and its number.
		m.group.clear()
		for len(m.group.order) < m.groupRows && m.continues(share) {
			next := m.order.first()
			rank := next.rank()
			if err := m.keys.add(next.key, int64(rank), rank); err != nil {
				return err
			}
			m.order.times.used.add(rank)
			m.group.add(next.input, next.row)
			m.taken++

			if len(m.group.order)%keyBlockRows == 0 {
				m.options.Step.take()
			}
			if err := m.order.next(); err != nil {
				return err
			}
		}

		// With the order known, each column is copied with only one page of each input in memory.
		if err := m.parquet.writeColumns(m.group, len(m.group.order)); err != nil {
			return err
		}
	}

	if len(m.order.heap) == 0 && m.taken != m.rows {
		return fmt.Errorf("rowset: merge: got %d rows, want %d: LeftOut changed its result after the rows were counted", m.taken, m.rows)
	}

	out.Rows = m.keys.rows
	return m.finish(out, m.order.times)
}

// continues reports whether the next row belongs to the current output. Rows beyond the count do,
// so that they are noticed.
func (m *merger) continues(share int) bool {
	return len(m.order.heap) > 0 &&
		(m.keys.rows < share || m.taken >= m.rows || (m.keys.rows < 2*share && bytes.Equal(m.order.first().key, m.keys.last)))
}

// groupRowsOf returns the number of rows that makes a row group of about GroupBytes. It uses the
// inputs' average row size, because exact sizes would require reading all text twice.
func groupRowsOf(inputs []Input, o *Options) int {
	rows, bytes := int64(0), int64(0)
	for i := range inputs {
		p := inputs[i].parquet
		rows += int64(p.rows)
		for g := range p.groups {
			for _, leaf := range p.leaves {
				bytes += p.groups[g].decodedBytes(leaf)
			}
		}
	}
	return int(min(int64(o.GroupRows), max(1, o.GroupBytes/(bytes/rows+1))))
}

// Step lets a caller pace long-running work. It is called for each page and each key block, and may
// be nil.
type Step func()

func (s Step) take() {
	if s != nil {
		s()
	}
}

// mergeReadAhead returns how much of a column to read at once from each of n inputs.
func mergeReadAhead(n int) int64 { return min(readAhead, 4*readAhead/int64(n)) }

// MergeIntoBytes estimates the peak memory of MergeInto with default Options. It includes the
// Writer, the footers of the inputs, and a Verify of each output. It performs no I/O.
func MergeIntoBytes(inputs []Input, fileRows int) int64 {
	const (
		writerBytes = 4 << 20 // an output block and the compressors
		// columnBytes limits what grows with a column chunk: pages, a dictionary with its table, a Bloom
		// filter, and the cursors of Verify.
		columnBytes    = 6 << 20
		decoderBuffers = 2 * pageBytes // those of an input for the other types
		dictRatio      = 16            // a generous compression ratio
	)

	var total, rows, decoded, keyFileBytes, outputBytes, pageMax int64
	for i := range inputs {
		// An input has one cursor at a time, so only its most expensive chunk counts. A cursor
		// holds what it has read ahead, its decoder's buffers, a page and a dictionary.
		input := inputs[i].RowSet
		cursorMax := int64(0)
		for _, group := range input.parquet.groups {
			for _, leaf := range input.parquet.leaves {
				chunk := group.sizeOf(leaf)
				page := chunk.uncompressed / int64(chunk.pages)
				cursor := min(mergeReadAhead(len(inputs)), chunk.stored) + min(decoderBuffers, 3*chunk.decoded) + 2*page
				cursor += min(dictMax, chunk.uncompressed, dictRatio*int64(chunk.dictionary))
				cursorMax = max(cursorMax, cursor)
				pageMax = max(pageMax, page)
				decoded += chunk.decoded
			}
		}

		// Throughout the merge, an input also holds its footer, its key index, the buffers that
		// stream its key file, and the ranks of its insert times.
		sections := &input.footer.sections
		indexBytes := sections[sectionIndex].size
		total += cursorMax + input.footerBytes() + indexBytes + min(3*streamBytes, 3*input.keys.size)
		total += min(4*input.footer.distinctMax(), 4*plainRanks/int64(len(inputs))) + input.footer.distinctMax()*3/2
		total += 2 * indexBytes / int64(input.footer.blockCount()) * int64(min(keyBlockRows, input.Rows())) // a decoded block

		rows += int64(input.Rows())
		keyFileBytes += input.keys.size
		outputBytes += sections[sectionBloom].size + indexBytes + input.decodedFooterBytes() // the outputs have about as much
	}

	// Only one output is written at a time.
	if fileRows > 0 && int64(fileRows) < rows {
		outputBytes = int64(float64(outputBytes) * float64(fileRows) / float64(rows))
		rows = int64(fileRows)
	}

	// An output needs its filter and indexes, which Verify also holds, the order of a row group,
	// and its key blocks and numbers of insert times until they spill.
	total += outputBytes*9/4 + 8*min(2*rows, groupRows) + min(2*(keyFileBytes+4*rows), 4*spillBytes)
	return total + writerBytes + min(4*decoded, max(columnBytes, 6*pageMax))
}

// distinctMax returns the most distinct insert times for which their section is large enough.
func (f *keyFooter) distinctMax() int64 {
	width := uint(0)
	for 1<<width < f.rows && int64(packedBytes(f.rows, width+1)+1<<width) <= f.sections[sectionInsertTimes].size {
		width++
	}
	return int64(min(1<<width, f.rows))
}
