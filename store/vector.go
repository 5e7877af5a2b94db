package store

// A column's values for the rows of one entry, with random access.

import (
	"encoding/binary"

	"nyala/store/batch"
	"nyala/store/schema"
)

// vector is a list of values of one column. A schema.Value is seven times as large as an integer, so the
// commonest types avoid it. Each value is in one of three forms, which depends on the type alone.
type vector struct {
	column   *schema.Column
	position int // of column in the tablet's schema
	form     vectorForm

	integers  []int64
	isInteger []bool // otherwise the value is null
	cells     []cell // a zero cell is null
	values    []schema.Value
}

type vectorForm uint8

const (
	// asIntegers is for the 64-bit integral types, which most counters and all timestamps have.
	asIntegers vectorForm = iota
	// asCells is for types of variable length. Their rules only choose among values, so these stay where
	// they are: reading one may allocate memory, or even read a spillFile.
	asCells
	asValues
)

// reset makes v a list of n nulls, and keeps its memory.
func (v *vector) reset(position int, column *schema.Column, n int) {
	v.column, v.position = column, position
	switch t := column.Type; {
	case t.Integral() && t.Width() == 8:
		v.form, v.integers, v.isInteger = asIntegers, zeroed(v.integers, n), zeroed(v.isInteger, n)
	case t.Layout() == schema.Bytes:
		v.form, v.cells = asCells, zeroed(v.cells, n)
	default:
		v.form, v.values = asValues, zeroed(v.values, n)
		for i := range v.values {
			v.values[i].Null = true
		}
	}
}

// release drops v's references to rows.
func (v *vector) release() {
	clear(v.cells)
	clear(v.values)
	v.column, v.cells, v.values = nil, v.cells[:0], v.values[:0]
}

// zeroed returns n zero values, in the memory of s if that is large enough.
func zeroed[T any](s []T, n int) []T { return append(s[:0], make([]T, n)...) }

func (v *vector) at(i int) schema.Value {
	switch {
	case v.form == asIntegers:
		return schema.Value{Null: !v.isInteger[i], Int: v.integers[i]}
	case v.form == asValues:
		return v.values[i]
	case v.cells[i].rows == nil:
		return schema.Null
	}
	return v.cells[i].value(v.position, v.column)
}

// integer is at for an integral type. ok is false for null.
func (v *vector) integer(i int) (_ int64, ok bool) {
	if v.form == asIntegers {
		return v.integers[i], v.isInteger[i]
	}
	return v.values[i].Int, !v.values[i].Null
}

// set changes a value. The form must not be asCells.
func (v *vector) set(i int, value schema.Value) {
	if v.form == asIntegers {
		v.integers[i], v.isInteger[i] = value.Int, !value.Null
	} else {
		v.values[i] = value
	}
}

func (v *vector) setNull(i int) {
	switch v.form {
	case asIntegers:
		v.integers[i], v.isInteger[i] = 0, false
	case asCells:
		v.cells[i] = cell{}
	case asValues:
		v.values[i] = schema.Null
	}
}

// copy sets value i to value j of a vector of the same column.
func (v *vector) copy(i int, from *vector, j int) {
	switch v.form {
	case asIntegers:
		v.integers[i], v.isInteger[i] = from.integers[j], from.isInteger[j]
	case asCells:
		v.cells[i] = from.cells[j]
	case asValues:
		v.values[i] = from.values[j]
	}
}

// isBelow reports whether value i is an integer below a bound.
func (v *vector) isBelow(i int, bound int64) bool {
	n, ok := v.integer(i)
	return ok && n < bound
}

// load sets each value to what a row has in the column. It skips zero cells.
func (v *vector) load(rows []cell) {
	if v.form == asCells {
		copy(v.cells, rows)
		return
	}
	for i, from := range rows {
		if from.rows != nil {
			v.loadValue(i, from)
		}
	}
}

// loadValue is load for one row, and any form but asCells.
func (v *vector) loadValue(i int, from cell) {
	if k := from.rows.Find(v.position, v.column.ID); v.holdsIntegers(k) {
		v.integers[i], v.isInteger[i] = int64(binary.LittleEndian.Uint64(k.Values[8*from.row:])), !k.IsNull(from.row)
	} else {
		v.set(i, from.value(v.position, v.column))
	}
}

// holdsIntegers reports whether the values of k, which may be nil, can be copied to v.integers as they are.
func (v *vector) holdsIntegers(k *batch.Column) bool {
	return v.form == asIntegers && k != nil && k.Type == v.column.Type && k.Sparse == nil
}

// loadBatch is load for all rows of one batch.
func (v *vector) loadBatch(b *batch.Batch) {
	switch k := b.Find(v.position, v.column.ID); {
	case v.form == asCells:
		for row := range v.cells {
			v.cells[row] = cell{b, row}
		}
	case v.holdsIntegers(k):
		copy(v.integers, k.Int64s())
		for row := range v.isInteger {
			v.isInteger[row] = !k.IsNull(row)
		}
	default:
		for row := range b.Rows {
			v.loadValue(row, cell{b, row})
		}
	}
}

func (v *vector) appendTo(out *batch.ColumnBuilder, i int) {
	switch {
	case v.form == asIntegers && v.isInteger[i]:
		out.AppendInt64(v.integers[i])
	case v.form == asCells && v.cells[i].rows != nil:
		v.cells[i].appendTo(out, v.position, v.column)
	default:
		out.AppendValue(v.at(i))
	}
}
