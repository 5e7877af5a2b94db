package store

// Finds the pieces that lie wholly inside the bounds of a scan, such as a window of time.

import (
	"bytes"
	"math"
	"slices"

	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/internal/keyrange"
	"nyala/store/internal/mem"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// SplitBounds separates the predicates that bound a time, an integer of the key or the first key
// column. The rows of a file are often in the order of such a column, so a bound cuts few pieces.
func SplitBounds(table *schema.Schema, where []rowset.Predicate) (bounds, others []rowset.Predicate) {
	for _, p := range where {
		if isBound(table, &p) {
			bounds = append(bounds, p)
		} else {
			others = append(others, p)
		}
	}
	return bounds, others
}

func isBound(table *schema.Schema, p *rowset.Predicate) bool {
	position := table.PositionOf(p.Column)
	isComparison := p.Op == rowset.Less || p.Op == rowset.LessEqual || p.Op == rowset.Greater || p.Op == rowset.GreaterEqual
	if position < 0 || !isComparison || !isKeyPredicate(&table.Columns[position], p) {
		return false
	}
	kind := table.Columns[position].Type.Kind
	isTime := kind == schema.Timestamp || kind == schema.Date
	isKeyInteger := (kind == schema.Int32 || kind == schema.Int64) && slices.Contains(table.Key, position)
	return isTime || isKeyInteger || position == table.Key[0]
}

// pieceBounds are the bounds of a PieceScan. The index of the keys decides those of the first key
// column, and statistics the others.
type pieceBounds struct {
	keys      rowset.KeySet
	intervals []columnInterval
	filter    *rowset.Filter // all bounds; nil if there are none
	selection []uint64       // scratch
}

// columnInterval is the values of an integer column that one bound accepts.
type columnInterval struct {
	column    *schema.Column
	low, high int64
}

func newPieceBounds(table *schema.Schema, bounds []rowset.Predicate) (_ *pieceBounds, err error) {
	b := &pieceBounds{}
	if len(bounds) == 0 {
		return b, nil
	}
	firstKey := &table.Columns[table.Key[0]]
	var narrowed Scanner
	narrowed.bindRange(firstKey, [][]byte{nil}, bounds)
	b.keys = narrowed.keys

	for _, p := range bounds {
		if p.Column != firstKey.ID {
			b.intervals = append(b.intervals, intervalOf(&table.Columns[table.PositionOf(p.Column)], &p))
		} else if isAboveAllKeys(firstKey, &p) {
			b.keys.To = []byte{}
		}
	}
	b.filter, err = rowset.NewFilter(bounds, table.Columns)
	return b, err
}

// isAboveAllKeys reports whether a bound accepts only what follows the greatest possible key. A range
// of keys cannot start there.
func isAboveAllKeys(c *schema.Column, p *rowset.Predicate) bool {
	return p.Op == rowset.Greater && rowset.AfterPrefix(schema.AppendKeyValue(nil, c.Type, p.Values[0])) == nil
}

func intervalOf(c *schema.Column, p *rowset.Predicate) columnInterval {
	in := columnInterval{column: c, low: math.MinInt64, high: math.MaxInt64}
	switch value := p.Values[0].Int; {
	case p.Op == rowset.GreaterEqual:
		in.low = value
	case p.Op == rowset.LessEqual:
		in.high = value
	case p.Op == rowset.Greater && value < math.MaxInt64:
		in.low = value + 1
	case p.Op == rowset.Less && value > math.MinInt64:
		in.high = value - 1
	default:
		in.low, in.high = math.MaxInt64, math.MinInt64
	}
	return in
}

// excludes reports whether the manifest shows that no row of a file is inside the bounds.
func (b *pieceBounds) excludes(d *disk.RowSet) bool {
	return slices.ContainsFunc(b.intervals, func(in columnInterval) bool {
		least, greatest := keyrange.OfColumn(d.Summary, in.column.ID)
		return greatest < in.low || least > in.high
	})
}

// rowsInside returns rows of a file that satisfy all bounds. It reads nothing if the manifest decides.
func (b *pieceBounds) rowsInside(d *disk.RowSet) (rows rowset.Spans, err error) {
	rows = rows.Add(0, int(d.Rows))
	hasAllKeys := bytes.Compare(b.keys.From, d.Summary.Least) <= 0 && b.keys.Contains(d.Summary.Greatest)
	if !hasAllKeys {
		if rows, err = d.Locate(&b.keys); err != nil {
			return nil, err
		}
	}

	for _, in := range b.intervals {
		least, greatest := keyrange.OfColumn(d.Summary, in.column.ID)
		if !in.column.Nullable && in.low <= least && greatest <= in.high {
			continue
		}
		file, err := d.Load()
		if err != nil {
			return nil, err
		}
		within, err := file.Within(in.column, in.low, in.high)
		if err != nil {
			return nil, err
		}
		rows = rows.Intersect(within)
	}
	return rows, nil
}

// holdFor reports whether all rows of some batches satisfy the bounds. Batches have no statistics,
// but this is far cheaper than to aggregate them.
func (b *pieceBounds) holdFor(batches []mem.Batch) bool {
	for i := 0; b.filter != nil && i < len(batches); i++ {
		rows := batches[i].Rows
		b.selection = batch.SelectAll(b.selection, rows.Rows)
		b.filter.Apply(rows, b.selection)
		if batch.CountBits(b.selection) < rows.Rows {
			return false
		}
	}
	return true
}
