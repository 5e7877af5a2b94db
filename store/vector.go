package store

// A column's values for the rows of one entry, with random access.

import (
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// vector is a list of values of one column. A schema.Value is seven times as large as an integer, so the
// commonest types avoid it. Each value is in one of three forms, which depends on the type alone.
type vector struct {
	column   *schema.Column
	position int // of column in the tablet's schema
	form     vectorForm

	integers []int64 // as cells, a row of the entry, or its complement (^row) for that row's stored one
	isSet    []bool  // by integer; otherwise the value is null
	values   []schema.Value

	entry  *batch.Batch
	stored []cell // by row of the entry
}

type vectorForm uint8

const (
	// asIntegers is for the 64-bit integral types, which most counters and all timestamps have.
	asIntegers vectorForm = iota
	// asCells is for types of variable length. Their rules only choose among values, so these stay where
	// they are: reading one may allocate memory, or even read a spill.File.
	asCells
	asValues
)

// reset makes v a list with a null for each row of a completion, and keeps its memory.
func (v *vector) reset(c *completion, position int) {
	v.column, v.position = &c.schema.Columns[position], position
	v.entry = &c.entry.Batch
	v.stored = c.stored
	switch t, n := v.column.Type, v.entry.Rows; {
	case t.Integral() && t.Width() == 8:
		v.form = asIntegers
		v.integers, v.isSet = zeroed(v.integers, n), zeroed(v.isSet, n)
	case t.Layout() == schema.Bytes:
		v.form = asCells
		v.integers, v.isSet = zeroed(v.integers, n), zeroed(v.isSet, n)
	default:
		v.form = asValues
		v.values = zeroed(v.values, n)
		for i := range v.values {
			v.values[i].Null = true
		}
	}
}

// release drops v's references to rows.
func (v *vector) release() {
	clear(v.values)
	v.column = nil
	v.entry = nil
	v.stored = nil
	v.values = v.values[:0]
}

// zeroed returns n zero values, in the memory of s if that is large enough.
func zeroed[T any](s []T, n int) []T { return append(s[:0], make([]T, n)...) }

func (v *vector) at(i int) schema.Value {
	switch {
	case v.form == asValues:
		return v.values[i]
	case !v.isSet[i]:
		return schema.Null
	case v.form == asIntegers:
		return schema.Value{Int: v.integers[i]}
	}
	return v.cell(i).value(v.position, v.column)
}

// cell locates a value that is set. The form must be asCells.
func (v *vector) cell(i int) cell {
	row := int(v.integers[i])
	if row < 0 {
		return v.stored[^row]
	}
	return cell{v.entry, row}
}

// integer is at for an integral type. ok is false for null.
func (v *vector) integer(i int) (_ int64, ok bool) {
	if v.form == asIntegers {
		return v.integers[i], v.isSet[i]
	}
	return v.values[i].Int, !v.values[i].Null
}

// set changes a value. The form must not be asCells.
func (v *vector) set(i int, value schema.Value) {
	if v.form == asValues {
		v.values[i] = value
	} else {
		v.integers[i], v.isSet[i] = value.Int, !value.Null
	}
}

func (v *vector) setNull(i int) {
	if v.form == asValues {
		v.values[i] = schema.Null
	} else {
		v.isSet[i] = false
	}
}

// copy sets value i to value j of a vector of the same column.
func (v *vector) copy(i int, from *vector, j int) {
	if v.form == asValues {
		v.values[i] = from.values[j]
	} else {
		v.integers[i], v.isSet[i] = from.integers[j], from.isSet[j]
	}
}

// isBelow reports whether value i is an integer below a bound.
func (v *vector) isBelow(i int, bound int64) bool {
	n, ok := v.integer(i)
	return ok && n < bound
}

// loadStored sets each value to that of the stored row, if there is one.
func (v *vector) loadStored() {
	var last *batch.Batch // entries are sorted, so neighbours often have their stored rows in one batch
	var column *batch.Column
	var integers []int64 // of column; nil if its values need a conversion
	for i, from := range v.stored {
		if from.rows == nil {
			continue
		}
		if v.form == asCells {
			v.integers[i], v.isSet[i] = int64(^i), true
			continue
		}
		if from.rows != last {
			last = from.rows
			column = from.rows.Find(v.position, v.column.ID)
			integers = nil
			if v.holdsIntegers(column) {
				integers = column.Int64s()
			}
		}
		if integers != nil {
			v.integers[i], v.isSet[i] = integers[from.row], !column.IsNull(from.row)
		} else {
			v.set(i, from.value(v.position, v.column))
		}
	}
}

// holdsIntegers reports whether the values of k, which may be nil, can be copied to v.integers as they are.
func (v *vector) holdsIntegers(k *batch.Column) bool {
	return v.form == asIntegers && k != nil && k.Type == v.column.Type && k.Sparse == nil
}

// loadGiven sets each value to that of the entry.
func (v *vector) loadGiven() {
	switch k := v.entry.Find(v.position, v.column.ID); {
	case v.form == asCells:
		for row := range v.integers {
			v.integers[row], v.isSet[row] = int64(row), true
		}
	case v.holdsIntegers(k):
		copy(v.integers, k.Int64s())
		isSet := v.isSet
		hasNulls := k.Nulls > 0
		for row := range isSet {
			isSet[row] = !hasNulls || !k.IsNull(row)
		}
	default:
		for row := range v.entry.Rows {
			v.set(row, cell{v.entry, row}.value(v.position, v.column))
		}
	}
}

// appendTo appends the values [first, end). It may stop once those of out exceed limit bytes.
func (v *vector) appendTo(out *batch.ColumnBuilder, first, end, limit int) {
	if v.form == asIntegers && !slices.Contains(v.isSet[first:end], false) {
		out.AppendFixed(batch.BytesOf(v.integers[first:end]))
		return
	}
	for i := first; i < end && len(out.Scratch()) <= limit; i++ {
		switch {
		case v.form == asValues:
			out.AppendValue(v.values[i])
		case !v.isSet[i]:
			out.AppendNull()
		case v.form == asIntegers:
			out.AppendInt64(v.integers[i])
		default:
			v.cell(i).appendTo(out, v.position, v.column)
		}
	}
}
