package decode

// The levels of a batch, and the fields around its rows.

import (
	"slices"
	"strings"

	"nyala/store/batch"
)

// level is one level of Batches. That of the rows has only elements.
type level struct {
	prefix  []string         // starts the paths of its fields: $, and the way to its array
	paths   map[int][]string // by column, after the prefix
	columns []int
	format  Format         // reads the columns into its own row; nil if nothing is read
	shared  *batch.Builder // that row

	// These describe the current record. release resets them.
	elements []Element // none in level 0
	current  int       // the element that shared holds, or -1
	reason   Reason    // why that cannot be read; the format has the fault
}

// Enclosing describes the level of a batch that a format reads, if that is not the level of the rows.
type Enclosing struct {
	Prefix []string // starts the paths of its fields in the settings
	Array  []string // the path of the next level's array
	// Scalars limits schema evolution to scalars, for settings that data format 6 could have too.
	// Their author did not expect columns such as Canal's old, which has a copy of dropped and hashed
	// fields, and would be repeated in each row.
	Scalars bool
	hidden  Drops // the dropped and hashed fields of the rows, for the same reason
	strays  bool  // see Batches.Stray
}

func newLevels(arrays [][]string) []level {
	levels := make([]level, len(arrays)+1)
	prefix := []string{strings.TrimSuffix(EnclosingPrefix, ".")}
	for n, path := range arrays {
		levels[n] = level{prefix: prefix, paths: map[int][]string{}, current: -1}
		prefix = slices.Concat(prefix, path)
		prefix[len(prefix)-1] += EachElement
	}
	return levels
}

// levelOf returns the level of a path in the settings, and the path within it.
func (b *Batches) levelOf(path []string) (n int, within []string) {
	for n := len(b.Arrays) - 1; n >= 0; n-- {
		if prefix := b.levels[n].prefix; len(path) > len(prefix) && slices.Equal(path[:len(prefix)], prefix) {
			return n, path[len(prefix):]
		}
	}
	return len(b.Arrays), path
}

// FromRoot returns the names on the way from a record's value to a field of the settings. Arrays
// have no step for their elements.
func (o *Options) FromRoot(field string) []string {
	if o.Rows == "" {
		return SplitPath(field)
	}
	b := Batches{Arrays: o.RowsArrays()}
	b.levels = newLevels(b.Arrays)
	n, within := b.levelOf(SplitPath(field))
	return append(slices.Concat(b.Arrays[:n]...), within...)
}

// pathsAt returns those paths of the settings that belong to a level, relative to it.
func (b *Batches) pathsAt(n int, paths []string) (within []string) {
	for _, path := range paths {
		if at, names := b.levelOf(SplitPath(path)); at == n {
			within = append(within, JoinPath(names))
		}
	}
	return within
}

// addFormat creates the format of an enclosing level, if it needs one. It rejects no unknown field.
func (b *Batches) addFormat(n int, o Options, newFormat func(Options) (Format, error)) (err error) {
	l := &b.levels[n]
	part := o.Part(l.paths)
	part.Drop = b.pathsAt(n, o.Drop)
	for _, path := range o.HashedFields {
		if at, within := b.levelOf(path); at == n {
			part.HashedFields = append(part.HashedFields, within)
		}
	}
	if (o.Evolve || (o.Rescue != "" && !o.Probe)) && o.Rows != WholeValue {
		part.Evolve = o.Evolve
		part.Rescue = o.Rescue
		hidden := o.HiddenDrops()
		part.Enclosing = Enclosing{
			Prefix:  l.prefix,
			Array:   b.Arrays[n],
			Scalars: len(b.Arrays) == 1 && (o.Rescue == "" || hidden != nil),
			hidden:  hidden,
			strays:  b.takesStrays,
		}
		part.Ignored = append(b.pathsAt(n, o.Ignored), JoinPath(b.Arrays[n]))
	} else if l.columns == nil {
		return nil
	}
	l.shared = batch.NewBuilder(o.Schema.Columns, 1)
	l.format, err = newFormat(part)
	return err
}

// Enclosing returns the formats that read the enclosing levels, outermost first.
func (b *Batches) Enclosing() (formats []Format) {
	for _, l := range b.levels {
		if l.format != nil {
			formats = append(formats, l.format)
		}
	}
	return formats
}

// enter reads an element of level n and those around it, unless they are the current ones.
func (b *Batches) enter(n, element int, value []byte) (reason Reason) {
	level := &b.levels[n]
	row := b.AsRow()
	if n > 0 {
		reason = b.enter(n-1, level.elements[element].parent, value)
	}
	if level.format == nil {
		return reason
	}

	// An element is read once for all rows inside it, into the level's own row. That row bypasses
	// Decode, so it is reset here.
	own := level.format.AsRow()
	if level.current != element {
		row.deferred = slices.DeleteFunc(row.deferred, func(column int) bool { return level.paths[column] != nil })
		level.shared.Reset()
		own.Columns = level.shared.Columns
		own.Record = row.Record
		own.Filled = 0
		own.Expanded = 0
		own.nulls = own.nulls[:0]
		own.ClearFault()
		own.ResetRescue()
		own.nesting.resetGrowth()
		if b.strays {
			own.Unmapped()
		}

		level.current = element
		if n == 0 {
			_, level.reason = level.format.Value(value)
		} else {
			_, level.reason = level.format.(ArraySplitter).ReadElement(&level.elements[element])
			own.Fault.At += level.elements[element].At
		}
		if own.rescue != nil && level.reason == "" {
			level.reason = own.checkMisfits()
		}
		own.Columns, own.Record = nil, nil
	}

	// The outermost fault is reported, for each row inside the element.
	if reason == "" && level.reason != "" {
		reason, row.Fault = level.reason, own.Fault
	}
	return reason
}

// fill copies the level's columns into a row, and its rescued values, whose size it returns.
func (l *level) fill(row *Row) (rescued int) {
	if l.format != nil && l.format.AsRow().rescue != nil {
		rescued = row.rescue.adopt(l.format.AsRow().rescue)
	}
	for _, column := range l.columns {
		if slices.Contains(row.deferred, column) {
			row.Columns[column].AppendValue(placeholder)
			row.Filled++
		} else if values := l.shared.Columns[column].View(); values.Rows > 0 {
			row.Columns[column].AppendValue(values.Value(0))
			row.Filled++
		} else if slices.Contains(l.format.AsRow().nulls, column) {
			row.Null(column)
		}
	}
	return rescued
}

func (l *level) release() {
	const keptElements, keptBytes = 1024, 64 << 10 // each partition has its own format
	clear(l.elements)
	l.current = -1
	l.elements = l.elements[:0]
	if cap(l.elements) > keptElements {
		l.elements = nil
	}
	if l.shared != nil && l.shared.Capacity() > keptBytes+128*len(l.shared.Columns) {
		l.shared = batch.NewBuilder(l.format.AsRow().Options.Schema.Columns, 1)
	}
}
