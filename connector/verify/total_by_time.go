package verify

// The first or last value by time: the total of a column with schema.Column.By.

import (
	"bytes"
	"cmp"

	"nyala/store/batch"
	"nyala/store/schema"
)

// timedValue is a column's value together with that of its time column.
type timedValue struct{ time, value schema.Value }

// givenValue is what a row or a record has in a column with a merge rule. A kept value is null.
type givenValue struct {
	schema.Value
	kept bool
}

// timedTotal is a stored value, and what the records make of it. Like total, it does not share the code
// that it checks.
type timedTotal struct {
	stored, want timedValue // want is of the applied records
	offered      bool       // a record in flight has the stored time and value
	tied         bool       // a record has the stored time, and a value whose order with the stored one is not known
}

var noTimedValue = timedValue{schema.Null, schema.Null}

// take applies a record, or the row as it was before the records.
func (t *timedTotal) take(c *totalColumn, time, value givenValue, d *digest) {
	given := timedValue{time.Value, value.Value}
	switch {
	case d.op == batch.Delete:
		t.want = noTimedValue
	case d.op != batch.Merge:
		if !time.kept {
			t.want.time = given.time
		}
		if !value.kept {
			t.want.value = cloned(given.value)
		}
	case given.time.Null:
	case d.open:
		t.offered = t.offered || c.sameTimed(given, t.stored)
	case c.winsByTime(given, t.want):
		t.want = timedValue{given.time, cloned(given.value)}
	}
	t.tied = t.tied || given.time.Int == t.stored.time.Int && tied(given.value, t.stored.value)
}

// check is total.check. The time is checked as a column of its own.
func (t *timedTotal) check(c *totalColumn) (possible, imprecise bool) {
	isWanted := schema.Compare(c.Type, t.want.value, t.stored.value) == 0
	return isWanted || t.tied || t.offered && !c.winsByTime(t.want, t.stored), t.tied
}

func (c *totalColumn) sameTimed(a, b timedValue) bool {
	return a.time.Null == b.time.Null && a.time.Int == b.time.Int && schema.Compare(c.Type, a.value, b.value) == 0
}

// winsByTime reports whether a merge of given would replace the other value.
func (c *totalColumn) winsByTime(given, other timedValue) bool {
	if given.time.Null || other.time.Null {
		return !given.time.Null
	}
	if given.time.Int == other.time.Int && (given.value.Null || other.value.Null) {
		return !given.value.Null
	}
	order := cmp.Or(cmp.Compare(given.time.Int, other.time.Int), schema.Compare(c.Type, given.value, other.value))
	return c.Merge == schema.MergeFirst && order < 0 || c.Merge == schema.MergeLast && order > 0
}

func cloned(v schema.Value) schema.Value {
	v.Bytes = bytes.Clone(v.Bytes)
	return v
}
