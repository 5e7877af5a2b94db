package rowset

// Compares the rows of two DiskRowSets, regardless of their encoding.

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// SameRows reports whether two RowSets have the same rows, insert times and row numbers. Equal rows
// produce equal files only within a release, because compression may change.
func SameRows(fsys vfs.FS, base, other string) (bool, error) {
	a, err := openFooters(fsys, base)
	if err != nil {
		return false, err
	}
	defer a.Close()

	b, err := openFooters(fsys, other)
	if err != nil {
		return false, err
	}
	defer b.Close()

	// The comparisons that need little I/O come first. Those below rely on equal shapes.
	if a.Rows() != b.Rows() || !a.Schema().Equal(b.Schema()) || len(a.parquet.groups) != len(b.parquet.groups) {
		return false, nil
	}
	if same, err := sameInsertTimes(a, b); !same || err != nil {
		return false, err
	}

	tools, err := newPageTools()
	if err != nil {
		return false, err
	}
	defer tools.close()

	// Pages may end at different rows, so the values are compared, and not the pages. A nested
	// column is compared by its cells.
	for i, column := range a.parquet.columns {
		if column.children != nil {
			left, right := a.parquet.assembleAll(&column, tools), b.parquet.assembleAll(&b.parquet.columns[i], tools)
			if same, err := left.same(right, a.Rows()); !same || err != nil {
				return false, err
			}
			continue
		}

		left, right := newCursor(a.parquet, column.first, tools, 1), newCursor(b.parquet, column.first, tools, 1)
		for g := range a.parquet.groups {
			left.enter(g)
			right.enter(g)
			if same, err := left.same(right); !same || err != nil {
				return false, err
			}
		}
	}
	return true, nil
}

// sameInsertTimes verifies the key files of equally many rows, and compares their insert times.
func sameInsertTimes(a, b *RowSet) (bool, error) {
	var readers [2]*timeReader
	var times [2][]int64
	var err error
	for i, k := range []*keysFile{a.keys, b.keys} {
		if err = k.verifySums(nil); err == nil {
			readers[i], err = k.readTimes(streaming)
		}
		if err != nil {
			return false, k.named(err)
		}
		defer readers[i].free()
	}
	for row := 0; row < a.Rows(); row += scanBatchRows {
		for i, r := range readers {
			if times[i], err = r.appendTimes(times[i][:0], row, min(row+scanBatchRows, a.Rows())); err != nil {
				return false, r.keys.named(err)
			}
		}
		if !slices.Equal(times[0], times[1]) {
			return false, nil
		}
	}
	return true, nil
}

// same compares the cells with those of another file.
func (a *assembler) same(o *assembler, rows int) (bool, error) {
	var cells [2][]byte
	var nulls [2]bool
	var errs [2]error
	for row := range rows {
		cells[0], nulls[0], errs[0] = a.appendCell(cells[0][:0], row, 0)
		cells[1], nulls[1], errs[1] = o.appendCell(cells[1][:0], row, 0)
		if err := errors.Join(errs[:]...); err != nil || nulls[0] != nulls[1] || !bytes.Equal(cells[0], cells[1]) {
			return false, err
		}
	}
	return true, nil
}

// same compares the current column chunk with that of another file.
func (c *cursor) same(o *cursor) (bool, error) {
	rows := c.file.groups[c.group].rows
	if rows != o.file.groups[o.group].rows {
		return false, nil
	}
	for row := 0; row < rows; {
		i, k := c.chunk.find(row), o.chunk.find(row)
		p, err := c.page(i, rows)
		if err != nil {
			return false, err
		}
		q, err := o.page(k, rows)
		if err != nil {
			return false, err
		}
		first, second := row-int(c.chunk.pages[i].FirstRowIndex), row-int(o.chunk.pages[k].FirstRowIndex)
		n := min(p.rows-first, q.rows-second)
		if n <= 0 {
			return false, fmt.Errorf("rowset: %s and %s: row %d is missing from its page", c.file.name, o.file.name, row)
		}
		for r := range n {
			if !sameValue(p.value(c.dict, first+r), q.value(o.dict, second+r)) {
				return false, nil
			}
		}
		row += n
	}
	return true, nil
}

// value returns a row of a page as a schema.Value.
func (p *page) value(dict *batch.Column, row int) schema.Value {
	if p.ids == nil || p.col.IsNull(row) {
		return p.col.Value(row)
	}
	return dict.Value(int(p.ids[row]))
}

// sameValue compares two values of one type bit by bit.
func sameValue(a, b schema.Value) bool {
	return a.Null == b.Null && a.Int == b.Int && a.High == b.High && math.Float64bits(a.Float) == math.Float64bits(b.Float) &&
		bytes.Equal(a.Bytes, b.Bytes)
}
