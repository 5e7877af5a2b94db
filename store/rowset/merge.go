package rowset

// DiskRowSets become one.

import (
	"context"
	"fmt"
	"slices"

	"nyala/store/schema"
	"nyala/store/vfs"
)

// Input is a DiskRowSet that is merged, and which of its rows are left out.
type Input struct {
	*RowSet
	// LeftOut is called by the goroutine that merges, more than once for a row; the answer for a row
	// never changes. nil: no row is left out.
	LeftOut func(row uint32) bool
}

func (i *Input) leavesOut(row int) bool { return i.LeftOut != nil && i.LeftOut(uint32(row)) }

// left is the number of rows that are not left out.
func (i *Input) left() int {
	n := i.Rows()
	for row := range i.Rows() {
		if i.leavesOut(row) {
			n--
		}
	}
	return n
}

// Merge writes base.parquet and base.keys with the rows of the inputs, in the order of (key,
// birth), and in the columns of the Writer's schema: rows of an older one have the default, or
// null, in columns that came later. It returns nil and no error if no row is left.
//
// The bytes are those that Write writes of the same rows, if row groups are cut alike. A merge
// holds no rows but those of a few pages: it goes over the keys of a row group, notes where each
// row is, and then copies the group column by column, from a page of each input. To gather whole
// rows would take a page of every column of every input, and a row group besides.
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

// check makes sure that rows of schema s lose nothing in the Writer's schema.
func (w *Writer) check(s *schema.Schema) error {
	own := w.parquet.schema
	for i := range s.Columns {
		c := &s.Columns[i]
		if p := own.PositionOf(c.ID); p < 0 || !holds(&own.Columns[p], c.Type) || c.Nullable && !own.Columns[p].Nullable {
			return fmt.Errorf("column %s: got type %s (nullable: %t), want one that schema version %d has", c.Name, c.Type, c.Nullable, own.Version)
		}
	}
	same := len(own.Key) == len(s.Key)
	for i := 0; same && i < len(s.Key); i++ {
		same = own.Columns[own.Key[i]].ID == s.Columns[s.Key[i]].ID
	}
	if !same {
		return fmt.Errorf("primary key: got other columns, want those of schema version %d", own.Version)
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
			if err := w.keys.add(c.key, c.birth); err != nil {
				return err
			}
			if group.add(c.input, c.row); len(group.order)%keyBlockRows == 0 {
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
		return fmt.Errorf("rowset: merge: got %d rows, want %d: others were left out than when they were counted", w.keys.rows, out.Rows)
	}
	return w.finish(out)
}

// groupRowsOf is the number of rows of a row group: so many that it has about GroupBytes. It
// follows from the rows of the inputs alone. The size of each row would be known only by reading
// all texts twice.
func groupRowsOf(inputs []Input, o *Options) int {
	rows, bytes := int64(0), int64(0)
	for i := range inputs {
		p := inputs[i].parquet
		rows += int64(p.rows)
		for g := range p.groups {
			for column := range p.schema.Columns {
				bytes += p.groups[g].decodedBytes(column)
			}
		}
	}
	return int(min(int64(o.GroupRows), max(1, o.GroupBytes/(bytes/rows+1))))
}

// blockBytes is the size of all keys of the inputs as they are compressed there.
func blockBytes(inputs []Input) (n int64) {
	for i := range inputs {
		n += inputs[i].keys.Load().sections[sectionBlocks].size
	}
	return n
}

// Step is called by long work at each page and each block of keys, so that it may wait. It may be nil.
type Step func()

func (s Step) take() {
	if s != nil {
		s()
	}
}

const (
	// mergeFixedBytes is about what a merge holds whatever is merged: encoders, a dictionary and its
	// table, pages that wait for it, where the rows of a group are.
	mergeFixedBytes = 32 << 20
	// mergeRowBytes is what it holds of a row beside what the inputs' keys files have: its birth, and
	// a key that is compressed less well among others.
	mergeRowBytes = 4 + 4
)

// MergeBytes is about the most memory that a merge of the inputs takes: for the keys file in the
// making, the births of inputs that are evicted, and pages of one column.
func MergeBytes(inputs []Input) int64 {
	total := int64(mergeFixedBytes)
	for i := range inputs {
		p, k := inputs[i].parquet, inputs[i].keys.Load()
		most := int64(0)
		for g := range p.groups {
			for column := range p.groups[g].chunks {
				most = max(most, p.groups[g].cursorBytes(column))
			}
		}
		total += most + 2*k.size + mergeRowBytes*int64(k.rows)
	}
	return total
}
