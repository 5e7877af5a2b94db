package store

// Applies the merge rules of columns, as a part of completing rows.

import (
	"bytes"

	"nyala/store/batch"
	"nyala/store/schema"
)

// combinedColumn is a column with a merge rule, or the one by which rows expire. Other columns are
// completed after all rows of an entry are resolved. These cannot wait, because an overflow or an expired
// time decides what becomes of the stored row.
type combinedColumn struct {
	*schema.Column
	position int
	given    vector
	results  vector          // until a row is resolved, the value of its stored row
	times    *combinedColumn // the column in By, or nil
}

func (c *completion) isCombined(position int) bool {
	return c.schema.Columns[position].Merge != "" || (c.expiry != nil && c.expiry.position == position)
}

// loadCombined prepares the combined columns. Those with By come first, because they need the stored
// time before the row's own has changed it.
func (c *completion) loadCombined() {
	for i := range c.schema.Columns {
		if c.isCombined(i) {
			c.combined[i] = c.newCombinedColumn(i)
			c.ruled = append(c.ruled, c.combined[i])
		}
	}
	timed := 0
	for i, k := range c.ruled {
		if k.By != "" {
			k.times = c.combined[c.schema.Position(k.By)]
			c.ruled[timed], c.ruled[i] = k, c.ruled[timed]
			timed++
		}
	}
}

// newCombinedColumn loads the stored values in one loop, so that their cache misses overlap.
func (c *completion) newCombinedColumn(position int) *combinedColumn {
	k := combinedColumns.Get().(*combinedColumn)
	k.Column = &c.schema.Columns[position]
	k.position = position
	k.times = nil
	k.given.reset(c, position)
	k.results.reset(c, position)
	k.given.loadGiven()
	k.results.loadStored()
	return k
}

// combine computes a row's values in the columns that have merge rules. It returns the id of a sum
// that would overflow, or 0 if the row takes effect.
func (c *completion) combine(row int) (overflow schema.ColumnID) {
	merges := c.entry.Op(row) == batch.Merge
	r := &c.replaced[row]
	late := c.expiry != nil && c.expiry.Late
	for _, k := range c.ruled {
		if !r.exists && k.times == nil && k.results.form != asValues { // no rule changes or rejects such a value
			k.results.copy(row, &k.given, row)
			continue
		}
		if !r.exists {
			k.results.setNull(row)
		} else if r.inEntry != 0 {
			k.results.copy(row, &k.results, int(r.inEntry-1))
		}
		switch {
		case merges && k.times != nil:
			if c.winsByTime(row, k) {
				k.results.copy(row, &k.given, row)
			}
		case r.exists && (c.keeps(row, k.position) || (late && c.keepsTime(row, k))):
		case !merges || k.Merge == "":
			k.results.copy(row, &k.given, row)
		case !k.merge(row):
			c.overflowed = true
			return k.ID
		}
	}
	r.applied = true
	return 0
}

// winsByTime reports whether a merged row has the first or last value of a column with By. It has if its
// time wins, even if it lacks the value. Otherwise a row that arrives later could not know whether the
// stored value belongs to the stored time.
func (c *completion) winsByTime(row int, k *combinedColumn) bool {
	given, hasTime := k.times.given.integer(row)
	if !hasTime || !c.replaced[row].exists {
		return hasTime
	}
	holder := c.holderOf(row)
	if e := c.expiry; e != nil && e.position == k.times.position && e.backdates(row, k.times.given.at(row), k.times.results.at(holder)) {
		return false // the stored time stays
	}
	switch stored, ok := k.times.results.integer(holder); {
	case !ok:
		return true
	case given == stored:
		return k.WinsTie(k.results.at(row), k.given.at(row))
	default:
		return given < stored == (k.Merge == schema.MergeFirst)
	}
}

// holderOf returns where the results have the values of the row that a row replaces, until that row is
// resolved.
func (c *completion) holderOf(row int) int {
	if earlier := c.replaced[row].inEntry; earlier != 0 {
		return int(earlier - 1)
	}
	return row
}

// merge combines a row's given value into its result. ok is false for an overflow.
func (k *combinedColumn) merge(row int) (ok bool) {
	if k.results.form != asIntegers {
		return k.mergeValues(row)
	}
	switch result, given := &k.results.integers[row], k.given.integers[row]; {
	case !k.given.isSet[row]:
		return true
	case !k.results.isSet[row]:
		*result, k.results.isSet[row] = given, true
		return true
	default:
		*result, ok = k.CombineIntegers(*result, given)
		return ok
	}
}

// mergeValues is merge for the other forms.
func (k *combinedColumn) mergeValues(row int) (ok bool) {
	stored := k.results.at(row)
	v, ok := k.Combine(stored, k.given.at(row))
	if k.results.form != asCells {
		k.results.set(row, v)
	} else if v.Null != stored.Null || !bytes.Equal(v.Bytes, stored.Bytes) {
		k.results.copy(row, &k.given, row)
	}
	return ok
}

// reportReturned reports the rows that the entry's clauses return. For a row without effect, that is
// the stored one.
func (c *completion) reportReturned(x *scratch) {
	for _, clause := range c.entry.Clauses {
		row := int(clause.Row)
		if !clause.Returning || x.isDuplicate(c.entry, row) || x.verdicts.rejects(row) {
			continue
		}
		var values []schema.Value
		for i := range c.schema.Columns {
			if c.replaced[row].applied {
				values = append(values, c.value(row, i))
			} else if c.replaced[row].exists {
				values = append(values, c.replacedValue(row, i))
			}
		}
		x.verdicts.report(c.entry.Offset(row), c.schema, values)
	}
}
