package store

// A column's values for the rows of one entry, with random access.

import (
	"encoding/binary"

	"nyala/store/batch"
	"nyala/store/schema"
)

// vector is a list of values of one type. Those of 64-bit integral types, which most counters have, are
// not stored as schema.Value, which is seven times as large.
type vector struct {
	integers  []int64
	isInteger []bool         // the value is in integers
	others    []schema.Value // nil for those types, whose only other value is null

	// spilled replaces the values that are in a spillFile, because copies of all may not fit in memory.
	spilled map[int]spilledCell
}

type spilledCell struct {
	column *batch.Column
	row    int
}

// reset gives v a type and a length, and keeps the memory of its integers.
func (v *vector) reset(t schema.Type, n int) {
	v.isInteger, v.others, v.spilled = zeroed(v.isInteger, n), nil, nil
	if t.Integral() && t.Width() == 8 {
		v.integers = zeroed(v.integers, n)
	} else {
		v.others = make([]schema.Value, n)
	}
}

// zeroed returns n zero values, in the memory of s if that is large enough.
func zeroed[T any](s []T, n int) []T { return append(s[:0], make([]T, n)...) }

func (v *vector) at(i int) schema.Value {
	if v.others != nil {
		if c, ok := v.spilled[i]; ok {
			return c.column.Value(c.row)
		}
		return v.others[i]
	}
	return schema.Value{Null: !v.isInteger[i], Int: v.integers[i]}
}

func (v *vector) set(i int, value schema.Value) {
	if v.others != nil {
		v.others[i] = value
		delete(v.spilled, i)
	} else {
		v.integers[i], v.isInteger[i] = value.Int, !value.Null
	}
}

// copy sets value i to value j of a vector of the same type.
func (v *vector) copy(i int, from *vector, j int) {
	if v.others != nil {
		v.set(i, from.others[j])
		if c, ok := from.spilled[j]; ok {
			v.setSpilled(i, c)
		}
	} else {
		v.integers[i], v.isInteger[i] = from.integers[j], from.isInteger[j]
	}
}

func (v *vector) setSpilled(i int, c spilledCell) {
	if v.spilled == nil {
		v.spilled = map[int]spilledCell{}
	}
	v.spilled[i] = c
}

// isBelow reports whether value i is an integer below a bound.
func (v *vector) isBelow(i int, bound int64) bool {
	if v.others != nil {
		return !v.others[i].Null && v.others[i].Int < bound
	}
	return v.isInteger[i] && v.integers[i] < bound
}

// load sets each value to what a row has in a column. It skips zero cells.
func (v *vector) load(position int, column *schema.Column, rowOf func(i int) cell) {
	for i := range v.isInteger {
		from := rowOf(i)
		if from.rows == nil {
			continue
		}
		if k := from.rows.Find(position, column.ID); v.others == nil && k != nil && k.Type == column.Type && k.Sparse == nil {
			v.integers[i], v.isInteger[i] = int64(binary.LittleEndian.Uint64(k.Values[8*from.row:])), !k.IsNull(from.row)
		} else if k != nil && k.Sparse.IsSpilled() && !k.IsNull(from.row) {
			v.setSpilled(i, spilledCell{k, from.row})
		} else {
			v.set(i, from.value(position, column))
		}
	}
}

// loadBatch is load for all rows of one batch.
func (v *vector) loadBatch(position int, column *schema.Column, b *batch.Batch) {
	k := b.Find(position, column.ID)
	if v.others != nil || k == nil || k.Type != column.Type || k.Sparse != nil {
		v.load(position, column, func(row int) cell { return cell{b, row} })
		return
	}
	copy(v.integers, k.Int64s())
	for row := range v.isInteger {
		v.isInteger[row] = !k.IsNull(row)
	}
}

func (v *vector) appendTo(k *batch.ColumnBuilder, i int) {
	if v.isInteger[i] {
		k.AppendInt64(v.integers[i])
	} else {
		k.AppendValue(v.at(i))
	}
}
