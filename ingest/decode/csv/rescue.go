package csv

// A line as JSON, in which package decode finds the values to rescue.

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"nyala/ingest/decode"
	"nyala/internal/csvline"
)

// rescue rescues what the columns have not taken of a line. A value is named like the path of its
// column, which may differ in case, and by its position if it has no name.
func (d *Decoder) rescue(l *layout, row csvline.Line) decode.Reason {
	text := []byte{'{'}
	paths := &decode.PathTree{}
	for row.Next() && row.Values <= len(l.columns) {
		name := l.names[row.Values-1]
		columns := l.columns[row.Values-1]
		if l.dropped[row.Values-1] || slices.ContainsFunc(columns, d.isHashed) || d.namesHashed(name) {
			continue
		} else if len(columns) > 0 {
			name = nameOf(d.Options, columns[0])
		} else if name == "" {
			name = strconv.Itoa(row.Values)
		}
		for _, column := range columns {
			paths.Add([]string{name}, column)
		}
		text = append(decode.AppendQuoted(text, []byte(name)), ':')
		switch value := row.Content(&d.scratch); {
		case !row.Quoted && string(bytes.Trim(value, " \t")) == d.Options.CSV.NullText:
			text = append(text, "null,"...)
		case !utf8.Valid(value):
			text = append(decode.AppendBase64(text, value), ',')
		default:
			text = append(decode.AppendQuoted(text, value), ',')
		}
	}
	return d.RescueObject(paths, append(bytes.TrimSuffix(text, []byte(",")), '}'))
}

func (d *Decoder) isHashed(column int) bool {
	return slices.Contains(d.Options.Hashed, d.Options.Schema.Columns[column].Name)
}

// namesHashed reports whether a header repeats the path of a hashed column in another letter case.
func (d *Decoder) namesHashed(name string) bool {
	return slices.ContainsFunc(d.Options.HashedFields, func(path []string) bool {
		return len(path) > 1 && strings.EqualFold(strings.Join(path, "."), name) // package decode finds the others
	})
}
