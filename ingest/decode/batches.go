package decode

// Batches: records that have a row for each element of an array (Options.Rows).

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"nyala/store/batch"
	"nyala/store/schema"
)

const (
	// WholeValue as Options.Rows means that the value itself is the array.
	WholeValue = "."
	// EnclosingPrefix starts the path of a field of the record around the array.
	EnclosingPrefix = "$."
	// ElementsMax bounds a batch, because its rows for one tablet must share a log entry.
	ElementsMax = 100_000
)

// Splitter is a Format that can read batches.
type Splitter interface {
	Format
	FieldLister
	// Split passes each element of the array at Options.RowsPath to add, with its position in the
	// value. It stops at the first reason that add returns. A null array has no elements.
	Split(value []byte, add func(element []byte, at int) Reason) Reason
	// Element is Value for an element of the value that was split last.
	Element(element []byte) (batch.Op, Reason)
}

// Batches is the Format for batches. Its Value reads the element that Record.Element selects. The
// first call splits the record and reads the enclosing fields, and the others reuse that until
// Release, so the cost is linear in the record's size.
type Batches struct {
	Splitter
	splits    bool   // false: a probe whose columns are the same for all elements
	outer     Format // reads the enclosing columns into its own row; nil if there are none
	enclosing []int
	shared    *batch.Builder // that row

	// These describe the current record. Release resets them.
	opened   bool
	elements []element
	reason   Reason // why none of its elements can be read
	fault    Fault
}

type element struct {
	bytes []byte
	at    int
}

// NewBatches creates the format for options with Rows. newFormat creates the format of one row.
func NewBatches(o Options, newFormat func(Options) (Format, error)) (*Batches, error) {
	b, inner, outer := &Batches{splits: !o.Probe}, map[int][]string{}, map[int][]string{}
	for column, c := range o.Schema.Columns {
		if path := o.Path(column); len(path) > 1 && path[0]+"." == EnclosingPrefix {
			outer[column], b.enclosing = path[1:], append(b.enclosing, column)
		} else if path != nil || (o.Add[c.Name] == "index" || o.Add[c.Name] == "type") && !o.Unread[column] {
			inner[column], b.splits = path, true
		}
	}
	around := o.Part(outer)
	for _, path := range o.Drop {
		if path, ok := strings.CutPrefix(path, EnclosingPrefix); ok {
			around.Drop = append(around.Drop, path)
		}
	}
	if len(outer) > 0 {
		o.Paths = inner
	}
	f, err := newFormat(o)
	if err != nil {
		return nil, err
	}
	if b.Splitter, _ = f.(Splitter); b.Splitter == nil {
		return nil, errors.New("decode: rows: the format " + o.Format + " has no batches")
	}
	if len(outer) > 0 {
		b.shared = batch.NewBuilder(o.Schema.Columns, 1)
		b.outer, err = newFormat(around)
	}
	return b, err
}

// RowsPath returns the path of a batch's array. It is empty for WholeValue.
func (o *Options) RowsPath() []string {
	if o.Rows == WholeValue {
		return nil
	}
	return splitPath(o.Rows)
}

// NoArray rejects a value that has no array of rows at Options.Rows. got may be empty.
func (row *Row) NoArray(got string, at int) Reason {
	row.Fault.Got = got
	return row.Stop(Envelope, -1, at, fmt.Sprintf("an array of rows at %q, as the connector's rows says", row.Options.Rows))
}

// Value implements Format.
func (b *Batches) Value(value []byte) (op batch.Op, reason Reason) {
	row := b.AsRow()
	if !b.opened {
		b.opened, b.reason = true, b.open(value)
		b.fault = row.Fault
	}
	if b.reason != "" {
		row.Fault = b.fault
		return 0, b.reason
	}
	if op = row.Options.Op; b.splits {
		e := &b.elements[row.Record.Element]
		if op, reason = b.Element(e.bytes); reason != "" {
			row.Fault.At += e.at
			return 0, reason
		}
	}
	for _, column := range b.enclosing {
		if slices.Contains(row.deferred, column) {
			row.Columns[column].AppendValue(placeholder)
			row.Filled++
		} else if values := b.shared.Columns[column].View(); values.Rows > 0 {
			row.Columns[column].AppendValue(values.Value(0))
			row.Filled++
		} else if slices.Contains(b.outer.AsRow().nulls, column) {
			row.Null(column)
		}
	}
	return op, ""
}

func (b *Batches) open(value []byte) Reason {
	if b.splits {
		if reason := b.Split(value, b.add); reason != "" {
			b.elements = nil
			return reason
		} else if len(b.elements) == 0 {
			return NoRow
		}
	}
	if b.outer == nil {
		return ""
	}
	row, outer := b.AsRow(), b.outer.AsRow()
	outer.Columns, outer.Record, outer.Filled, outer.Expanded, outer.nulls = b.shared.Columns, row.Record, 0, 0, outer.nulls[:0]
	outer.ClearFault()
	_, reason := b.outer.Value(value)
	row.Fault, outer.Columns, outer.Record = outer.Fault, nil, nil
	return reason
}

func (b *Batches) add(bytes []byte, at int) Reason {
	if row := b.AsRow(); len(b.elements) == ElementsMax {
		row.Fault.Got = fmt.Sprintf("more than %d elements", ElementsMax)
		return row.Stop(TooLarge, -1, at, "smaller batches from the producer")
	}
	b.elements = append(b.elements, element{bytes, at})
	return ""
}

// Common returns the text columns whose value is the same for all elements of a record.
func (b *Batches) Common() []int {
	row, columns := b.AsRow(), slices.Clone(b.enclosing)
	for _, a := range row.added {
		if a.part == fromKey || a.part == fromHeader || a.part == fromSettings {
			columns = append(columns, a.column)
		}
	}
	return slices.DeleteFunc(columns, func(column int) bool {
		c := &row.Options.Schema.Columns[column]
		return c.IsVersion || c.Type.Kind != schema.String && c.Type.Kind != schema.Binary && c.Type.Kind != schema.JSON
	})
}

// placeholder is not empty, and is valid in any text column.
var placeholder = schema.Value{Bytes: []byte("0")}

// Defer gives a common column a placeholder in the remaining elements of the current record. The
// caller replaces it in the rows that it keeps.
func (b *Batches) Defer(column int) { b.AsRow().deferred = append(b.AsRow().deferred, column) }

// Len returns the number of elements in the current record. It is 0 if that cannot be split.
func (b *Batches) Len() int { return len(b.elements) }

// Release ends the current record, which would otherwise pin its entire fetch.
func (b *Batches) Release() {
	const keptElements, keptBytes = 2048, 64 << 10 // each partition has its own format
	clear(b.elements)
	b.AsRow().deferred = nil
	if b.opened, b.elements = false, b.elements[:0]; cap(b.elements) > keptElements {
		b.elements = nil
	}
	if b.shared != nil && b.shared.Bytes() > keptBytes {
		b.shared = batch.NewBuilder(b.AsRow().Options.Schema.Columns, 1)
	} else if b.shared != nil {
		b.shared.Reset()
	}
}
