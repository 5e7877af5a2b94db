package csv

// Mapping the values of a line to columns.

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"nyala/ingest/decode"
	"nyala/internal/csvline"
	"nyala/store/schema"
)

// namesMax bounds the number of names in a header.
const namesMax = 4096

// layout maps the values of a line to columns, by name.
type layout struct {
	names   []string
	columns [][]int        // by value: the columns that take it
	dropped []bool         // by value: it is not stored
	least   int            // minimum number of values in a line
	known   bool           // at least one name matches a column
	unknown []decode.Field // values that map to no column
}

// nameOf returns the name of a column's value, or "" if the column reads none.
func nameOf(o decode.Options, column int) string {
	o.Unread, o.Counted = nil, nil // an unread column still has a position in the line
	return strings.Join(o.Path(column), ".")
}

// newLayout maps names to columns. Case matters only between names that differ in nothing else.
func newLayout(o *decode.Options, names []string) *layout {
	l := &layout{names: names, columns: make([][]int, len(names)), dropped: make([]bool, len(names)), least: len(names)}
	for column := range o.Schema.Columns {
		name := nameOf(*o, column)
		at := slices.Index(names, name)
		if at < 0 {
			at = slices.IndexFunc(names, func(n string) bool { return strings.EqualFold(n, name) })
		}
		if name == "" || at < 0 {
			continue
		}
		l.known = true
		if o.Path(column) != nil {
			l.columns[at] = append(l.columns[at], column)
		}
	}
	for at, name := range names {
		same := func(path string) bool { return strings.EqualFold(path, name) }
		if o.Dropped([]string{name}) || slices.ContainsFunc(o.Drop, same) || slices.ContainsFunc(o.Ignored, same) {
			l.columns[at], l.dropped[at] = nil, true
		} else if l.columns[at] == nil && name != "" {
			l.unknown = append(l.unknown, decode.Field{Name: name, Type: schema.Type{Kind: schema.String}, Optional: true})
		}
	}
	return l
}

// settingsLayout returns the layout of lines without a header. If it is derived from the table, a
// line may omit the columns that were added later, because its producer may predate them.
func settingsLayout(o *decode.Options) *layout {
	if len(o.CSV.Names) > 0 {
		return newLayout(o, o.CSV.Names)
	}
	var names []string
	least := 0
	for i, c := range o.Schema.Columns {
		if name := nameOf(*o, i); name != "" && !slices.Contains(names, name) {
			names = append(names, name)
			if c.Since == 0 {
				least = len(names)
			}
		}
	}
	l := newLayout(o, names)
	l.least = least
	return l
}

// isHeader reports whether a line has only the layout's names, and whether they are in order. A
// single name could also be a value.
func (l *layout) isHeader(first csvline.Line) (header, inOrder bool) {
	inOrder = true
	for first.Next() {
		name := first.Name()
		same := func(n string) bool { return len(n) == len(name) && bytes.EqualFold([]byte(n), name) }
		switch at := first.Values - 1; {
		case at < len(l.names) && same(l.names[at]), at >= len(l.names) && len(name) == 0:
		case slices.ContainsFunc(l.names, same):
			inOrder = false
		default:
			return false, false
		}
	}
	return first.Fault == "" && first.Filled >= max(2, l.least), inOrder
}

// headerLayout returns a header's layout. Most records have the same header as the previous one.
func (d *Decoder) headerLayout(header, end csvline.Line) (*layout, decode.Reason) {
	text := header.Data[header.Rest:end.Rest]
	switch {
	case d.header != nil && string(text) == d.headerText:
		return d.header, ""
	case end.Filled > namesMax || len(text) > scratchMax:
		return nil, d.reject(decode.TooLarge, 0, fmt.Sprintf("a header of %d names in %d bytes", end.Filled, len(text)),
			fmt.Sprintf("at most %d names in %d bytes", namesMax, scratchMax))
	case !utf8.Valid(text):
		return nil, d.reject(decode.BadUTF8, 0, "a header in another encoding", "")
	}
	names := make([]string, 0, end.Filled)
	seen := map[string]bool{}
	for header.Next() && header.Values <= end.Filled {
		name := string(header.Name())
		if name != "" && seen[name] {
			return nil, d.reject(decode.BadSyntax, header.At, "a header with a duplicate name", "each name once")
		}
		names = append(names, name)
		seen[name] = true
	}
	d.header = newLayout(&d.Options, names)
	d.headerText = string(text)
	return d.header, ""
}
