package rowset

// Merges several DiskRowSets into one, for a compaction.

import (
	"context"
	"fmt"
	"slices"

	"nyala/store/schema"
	"nyala/store/vfs"
)

// Input is a DiskRowSet to merge, with the rows to drop from it.
type Input struct {
	*RowSet
	// LeftOut reports whether a row is dropped. The merging goroutine calls it several times per
	// row, and the result must not change. If it is nil, all rows are kept.
	LeftOut func(row uint32) bool
}

func (i *Input) drops(row int) bool { return i.LeftOut != nil && i.LeftOut(uint32(row)) }

// left returns the number of rows that are kept.
func (i *Input) left() int {
	n := i.Rows()
	for row := range i.Rows() {
		if i.drops(row) {
			n--
		}
	}
	return n
}

// Merge writes the rows of the inputs to base.parquet and base.keys, sorted by key and insert time,
// with the Writer's schema. Columns that an older input lacks get their default or null. Merge
// returns nil and no error if no rows remain.
//
// Given the same row group boundaries, the output is identical to that of Write. A merge holds only
// a few pages of rows: it iterates over the keys of a row group, records where each row is, and
// then copies the group column by column, with one page per input. Gathering complete rows would
// need a page of every column of every input, plus a row group.
func (w *Writer) Merge(ctx context.Context, fsys vfs.FS, base string, inputs []Input) (*Written, error) {
	rows := 0
	for i := range inputs {
		if err := w.check(inputs[i].Schema()); err != nil {
			return nil, fmt.Errorf("rowset: merge %s into %s: %w", inputs[i].base, base, err)
		}
		rows += inputs[i].left()
	}
	if rows == 0 {
		return nil, nil
	}
	defer w.keys.release()
	return create(fsys, base, rows, func(out *Written) error { return w.merge(ctx, out, inputs) })
}

// check verifies that the Writer's schema can hold rows of schema s, and loses only dropped columns.
func (w *Writer) check(s *schema.Schema) error {
	own := w.parquet.schema
	for i := range s.Columns {
		c := &s.Columns[i]
		if own.DroppedIn(c.ID) != 0 {
			continue
		}
		if p := own.PositionOf(c.ID); p < 0 || !own.Columns[p].Had(c.Type) || c.Nullable && !own.Columns[p].Nullable {
			return fmt.Errorf("column %s: got type %s (nullable: %t), want one that schema version %d has",
				c.Name, c.Type, c.Nullable, own.Version)
		}
	}
	for c := range schema.Walk(s.Columns) {
		for i := 0; i < len(c.Fields) && own.ByID(c.ID) != nil; i++ {
			f := &c.Fields[i]
			if to := own.ByID(f.ID); to == nil && own.DroppedIn(f.ID) == 0 || to != nil && !to.Had(f.Type) {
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

func (w *Writer) merge(ctx context.Context, out *Written, inputs []Input) error {
	order, err := newKeyOrder(ctx, inputs)
	if err != nil {
		return err
	}
	defer order.close()
	group, err := newMergedGroup(ctx, inputs, w.options.Step)
	if err != nil {
		return err
	}
	defer group.close()
	most := min(out.Rows, groupRowsOf(inputs, &w.options))
	group.order = make([]Ref, 0, most)
	w.parquet.begin(out.files[0], w.options.SHA256)
	w.keys.begin(out.Rows)
	w.keys.blocks = slices.Grow(w.keys.blocks, int(blockBytes(inputs)))
	for len(order.heap) > 0 {
		group.clear()
		for len(order.heap) > 0 && len(group.order) < most {
			c := order.first()
			if err := w.keys.add(c.key, c.insertTime); err != nil {
				return err
			}
			group.add(c.input, c.row)
			if len(group.order)%keyBlockRows == 0 {
				w.options.Step.take()
			}
			if err := order.next(); err != nil {
				return err
			}
		}
		if err := w.parquet.writeColumns(group, len(group.order)); err != nil {
			return err
		}
	}
	if w.keys.rows != out.Rows {
		return fmt.Errorf("rowset: merge: got %d rows, want %d: LeftOut changed its result after the rows were counted",
			w.keys.rows, out.Rows)
	}
	return w.finish(out)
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

// blockBytes returns the compressed size of all keys of the inputs.
func blockBytes(inputs []Input) (n int64) {
	for i := range inputs {
		n += inputs[i].keys.Load().sections[sectionBlocks].size
	}
	return n
}

// Step lets a caller pace long-running work. It is called for each page and each key block, and may
// be nil.
type Step func()

func (s Step) take() {
	if s != nil {
		s()
	}
}

const (
	// mergeFixedBytes estimates the fixed memory of a merge: encoders, a dictionary with its table
	// and buffered pages, one Bloom filter, and the row positions of a group.
	mergeFixedBytes = 32 << 20
	// mergeRowBytes is the memory per row beyond the size of the inputs' key files: its insert
	// time, and a key that compresses less well once merged.
	mergeRowBytes = 4 + 4
)

// MergeBytes estimates the peak memory of merging the inputs: the key file being built, the insert
// times of evicted inputs, and the pages of one column.
func MergeBytes(inputs []Input) int64 {
	total := int64(mergeFixedBytes)
	for i := range inputs {
		p, k := inputs[i].parquet, inputs[i].keys.Load()
		most := int64(0)
		for g := range p.groups {
			for _, leaf := range p.leaves {
				most = max(most, p.groups[g].cursorBytes(leaf))
			}
		}
		total += most + 2*k.size + mergeRowBytes*int64(k.rows)
	}
	return total
}
