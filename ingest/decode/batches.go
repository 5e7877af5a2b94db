package decode

// Batches: records that have a row for each element of an array (Options.Rows).

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"nyala/internal/recordformat"
	"nyala/store/batch"
	"nyala/store/schema"
)

const (
	// WholeValue as Options.Rows means that the value itself is the array.
	WholeValue = "."
	// EnclosingPrefix starts the path of a field of the record around the array.
	EnclosingPrefix = "$."
	// EachElement follows the name of an array in a path that leads through its elements.
	EachElement = "[]"
	// ElementsMax bounds a batch, because its rows for one tablet must share a log entry.
	ElementsMax = 100_000
	// rescuedBytesMax bounds the time for a batch. Rows that a filter removes count towards no other limit.
	rescuedBytesMax = 256 << 20
)

// ArraySplitter is a Format that can read batches.
type ArraySplitter interface {
	Format
	FieldLister
	// SplitArrays passes the elements of the arrays at Batches.Arrays to Batches.Add, each after those
	// inside it. It stops at the first reason. A null array has no elements.
	SplitArrays(value []byte, to *Batches) Reason
	// ReadElement is Value for an element of the value that was split last, also by another splitter
	// of the same format. All elements of one level go to the same splitter.
	ReadElement(e *Element) (batch.Op, Reason)
}

// Element is an element of one of a batch's arrays.
type Element struct {
	Bytes  []byte
	At     int  // its position in the value
	Type   any  // what a format with schemas needs to read it
	parent int  // index of the enclosing element in its level
	blank  bool // it is not in the record
}

// Batches is the Format for batches. Its Value reads the row that Record.Element selects.
//
// Level 0 is the value, level n has the elements of the nth array, and those of the last level are
// the rows. The first call splits the record. An enclosing element is read once, when its first row
// is. So each level costs one pass over the record.
type Batches struct {
	ArraySplitter // the format of the rows
	// Arrays has the path of each level's array, relative to an element of that level.
	Arrays [][]string
	splits bool    // false: a probe whose columns are the same for all elements
	levels []level // one more than Arrays
	pads   bool    // an envelope without elements gets a blank one; see padsBatches
	// takesStrays is pads without dropped or hashed fields, which could be anywhere in a stray value.
	takesStrays bool

	// These describe the current record. Release resets them.
	opened  bool
	reason  Reason // why none of its elements can be read
	fault   Fault  // for reason; while splitting, for the first element that lacks its array
	strays  bool   // Stray has accepted a value
	rowless int    // enclosing elements that have no elements inside
	rescued int    // bytes of rescued values that were copied into rows
}

// NewBatches creates the format for options with Rows. newFormat creates the format of one row.
func NewBatches(o Options, newFormat func(Options) (Format, error)) (*Batches, error) {
	b := &Batches{Arrays: o.RowsArrays(), splits: !o.Probe, pads: o.padsBatches()}
	b.levels = newLevels(b.Arrays)
	b.takesStrays = b.pads && o.HiddenFields() == nil

	// Each column is read at the level that has its field. A probe need not split the record,
	// unless one of its columns can differ between the elements.
	inner := map[int][]string{}
	rows := len(b.Arrays)
	for column, c := range o.Schema.Columns {
		if n, path := b.levelOf(o.Path(column)); n < rows {
			level := &b.levels[n]
			level.paths[column] = path
			level.columns = append(level.columns, column)
			b.splits = b.splits || n > 0
		} else if path != nil || ((o.Add[c.Name] == "index" || o.Add[c.Name] == "type") && !o.Unread[column]) {
			inner[column] = path
			b.splits = true
		}
	}

	for n := range rows {
		if err := b.addFormat(n, o, newFormat); err != nil {
			return nil, err
		}
	}

	// The format of the rows must not read the columns that an enclosing level fills.
	if slices.ContainsFunc(b.levels, func(l level) bool { return l.columns != nil }) {
		o.Paths = inner
	}
	rowFormat, err := newFormat(o)
	if err != nil {
		return nil, err
	}

	splitter, ok := rowFormat.(ArraySplitter)
	if !ok {
		return nil, errors.New("decode: rows: the format " + o.Format + " has no batches")
	}
	b.ArraySplitter = splitter
	return b, nil
}

// padsBatches reports whether the fields of an envelope without elements are stored, in a row of
// their own. That row must be valid without an element, and must not replace another.
func (o *Options) padsBatches() bool {
	columns := o.Schema.Columns
	return o.Rescue != "" && o.Rows != WholeValue && recordformat.Of(o.Format).PlainJSON() &&
		slices.ContainsFunc(o.Schema.Key, func(i int) bool { return o.Add[columns[i].Name] == "index" }) &&
		!slices.ContainsFunc(columns, func(c schema.Column) bool { return !c.Nullable && o.Add[c.Name] == "" })
}

var blankElement = Element{Bytes: []byte("{}"), blank: true}

// RowsArrays returns the value for Batches.Arrays. The only path is empty for WholeValue.
func (o *Options) RowsArrays() [][]string {
	arrays := [][]string{nil}
	if o.Rows == WholeValue {
		return arrays
	}
	names := SplitPath(o.Rows)
	for i, name := range names {
		last := &arrays[len(arrays)-1]
		if array, ok := strings.CutSuffix(name, EachElement); ok && i < len(names)-1 {
			*last = append(*last, array)
			arrays = append(arrays, nil)
		} else {
			*last = append(*last, name)
		}
	}
	return arrays
}

// NoArray rejects a value that has no array of rows at Options.Rows. got may be empty.
func (row *Row) NoArray(got string, at int) Reason {
	row.Fault.Got = got
	return row.Stop(Envelope, -1, at, fmt.Sprintf("an array of rows at %q, as the connector's rows says", row.Options.Rows))
}

// Lacks is NoArray for an object at a level that lacks the next field on the way to its array.
// Producers omit empty arrays, so an element may lack it unless the record then has no rows.
func (b *Batches) Lacks(level int, got string, at int) Reason {
	row := b.AsRow()
	if b.pads {
		return ""
	} else if level == 0 {
		return row.NoArray(got, at)
	}
	if b.fault.Got == "" {
		row.NoArray(got, at)
		b.fault = row.Fault
		row.ClearFault()
	}
	return ""
}

// Stray reports whether a value is rescued that is where an object or the array of a level should be.
// The splitter then skips it.
func (b *Batches) Stray() bool {
	b.strays = b.takesStrays
	return b.strays
}

// Add adds an element to a level after the first.
func (b *Batches) Add(level int, e Element) Reason {
	l := &b.levels[level]
	row := b.AsRow()
	if len(l.elements) == ElementsMax || b.rowless > ElementsMax {
		row.Fault.Got = fmt.Sprintf("more than %d elements", ElementsMax)
		return row.Stop(TooLarge, -1, e.At, "smaller batches from the producer")
	}
	if level < len(b.Arrays) {
		if inside := b.levels[level+1].elements; len(inside) == 0 || inside[len(inside)-1].parent != len(l.elements) {
			if !b.pads || string(e.Bytes) == "null" {
				b.rowless++
				return ""
			} else if reason := b.Add(level+1, blankElement); reason != "" {
				return reason
			}
		}
	}
	e.parent = len(b.levels[level-1].elements)
	l.elements = append(l.elements, e)
	return ""
}

// Value implements Format.
func (b *Batches) Value(value []byte) (op batch.Op, reason Reason) {
	row := b.AsRow()

	// The record is split once. Its fault is saved, because Decode clears the row's for each
	// element.
	if !b.opened {
		b.opened, b.reason = true, b.open(value)
		b.fault = row.Fault
	}
	if b.reason != "" {
		row.Fault = b.fault
		return 0, b.reason
	}

	// A format reports positions within its element, but an error needs them within the record.
	blank := false
	rescuedBefore := b.rescued
	op = row.Options.Op
	if !b.splits {
		reason = b.enter(0, 0, value)
	} else {
		element := &b.levels[len(b.Arrays)].elements[row.Record.Element]
		blank = element.blank
		if reason = b.enter(len(b.Arrays)-1, element.parent, value); reason == "" {
			if op, reason = b.ReadElement(element); reason != "" {
				row.Fault.At += element.At
			}
		}
	}
	if reason != "" {
		return 0, reason
	}

	// The enclosing fields are copied into every row, so the work can far exceed the record's size.
	if b.rescued > rescuedBytesMax {
		row.Fault.Got = fmt.Sprintf("rescued values around the rows that repeat to more than %d bytes", rescuedBytesMax)
		return 0, row.Stop(TooLarge, -1, 0, "smaller batches, or those fields in drop_fields")
	}
	for n := range b.Arrays {
		b.rescued += b.levels[n].fill(row)
	}

	// A blank element exists only to store the enclosing fields, and there were none.
	if blank && row.Filled == 0 && b.rescued == rescuedBefore {
		return 0, NoRow
	}
	return op, ""
}

func (b *Batches) open(value []byte) Reason {
	if !b.splits {
		return ""
	}
	switch reason := b.SplitArrays(value, b); {
	case reason != "":
		b.levels[len(b.Arrays)].elements = nil
		return reason
	case b.Len() > 0:
		return ""
	case b.pads:
		return b.Add(1, blankElement)
	case b.fault.Got != "":
		b.AsRow().Fault = b.fault
		return Envelope
	}
	return NoRow
}

// Common returns the text columns whose value is the same for all rows of a record, or of an
// enclosing element.
func (b *Batches) Common() []int {
	row := b.AsRow()
	var columns []int
	for _, l := range b.levels {
		columns = append(columns, l.columns...)
	}
	for _, a := range row.added {
		if a.part == fromKey || a.part == fromHeader || a.part == fromSettings {
			columns = append(columns, a.column)
		}
	}
	return slices.DeleteFunc(columns, func(column int) bool {
		c := &row.Options.Schema.Columns[column]
		return c.IsVersion || c.Type.Layout() != schema.Bytes
	})
}

// placeholder is not empty, and is valid in any text column.
var placeholder = schema.Value{Bytes: []byte("0")}

// Defer gives a common column a placeholder in the remaining rows that share its value. The
// caller replaces it in the rows that it keeps.
func (b *Batches) Defer(column int) { b.AsRow().deferred = append(b.AsRow().deferred, column) }

// Deferred reports whether Defer still applies to a column.
func (b *Batches) Deferred(column int) bool { return slices.Contains(b.AsRow().deferred, column) }

// Len returns the number of rows in the current record. It is 0 if that cannot be split.
func (b *Batches) Len() int { return len(b.levels[len(b.Arrays)].elements) }

// Rowless returns the number of enclosing elements in the current record that have no rows.
func (b *Batches) Rowless() int { return b.rowless }

// Release ends the current record, which would otherwise pin its entire fetch.
func (b *Batches) Release() {
	b.opened = false
	b.strays = false
	b.fault = Fault{}
	b.rowless = 0
	b.rescued = 0
	b.AsRow().deferred = nil
	for n := range b.levels {
		b.levels[n].release()
	}
}
