package decode

// Options: how records become rows of a table.

import (
	"fmt"
	"strings"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Options say how records become rows of a table.
type Options struct {
	Schema *schema.Schema
	// column: path in the record; a column without one takes its own name
	Fields map[string]string
	// column: topic, partition, offset, timestamp, key or headers.NAME
	Add           map[string]string
	Rules         Rules // 0 means NewestRules
	TimestampUnit Unit
	// of times that name none, such as Europe/Berlin; empty: they are bad records
	TimeZone string
	// column: where it differs from TimestampUnit and TimeZone
	Times               map[string]TimeForm
	EmptyAsNull         bool     // an empty string is null where the column is nullable
	RefuseUnknownFields bool     // a field that no column takes makes a bad record
	Op                  batch.Op // of every row: Upsert or Insert
	// upserts, and a record without a value deletes the row that its key names
	Changes bool

	Format  string  // as the configuration names it; empty means json
	Given   Given   // schemas of records that name none
	Schemas Schemas // of records that name theirs; nil: they wait
	// the table follows the records: the format ignores unknown fields, and lists them
	Evolve bool
}

// Path is where a column's value is in the record, from the outermost name to the innermost. It is
// nil for a column that takes something else of the record, as Options.Add says.
func (o *Options) Path(column int) []string {
	name := o.Schema.Columns[column].Name
	if _, ok := o.Add[name]; ok {
		return nil
	}
	if path, ok := o.Fields[name]; ok {
		return splitPath(path)
	}
	if path := o.Schema.Columns[column].Field; path != "" {
		return splitPath(path)
	}
	return []string{name}
}

// splitPath cuts a path at its dots; a dot behind a backslash belongs to a name.
func splitPath(path string) []string {
	var names []string
	var name strings.Builder
	for i := 0; i < len(path); i++ {
		switch {
		case path[i] == '\\' && i+1 < len(path) && (path[i+1] == '.' || path[i+1] == '\\'):
			i++
			name.WriteByte(path[i])
		case path[i] == '.':
			names = append(names, name.String())
			name.Reset()
		default:
			name.WriteByte(path[i])
		}
	}
	return append(names, name.String())
}

// checkPath returns what is wrong with a path.
func checkPath(path string) error {
	for _, name := range splitPath(path) {
		if name == "" {
			return fmt.Errorf("path %q has an empty name", path)
		}
	}
	return nil
}
