package decode

// Options: how records become rows of a table.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Options say how records become rows of a table.
type Options struct {
	Schema *schema.Schema
	// column: path in the record; a column without one takes its own name
	Fields map[string]string
	// column: topic, partition, offset, timestamp, key, headers.NAME, or a value behind ConstantPrefix
	Add           map[string]string
	Rules         Rules // 0 means NewestRules
	Edition       int   // of the connector; 0 means 1. Edition 2 needs ThirdRules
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

	CSV    CSV
	Drop   []string     // paths of fields that are neither stored nor unknown
	Unread map[int]bool // positions of columns that take nothing of the record; package transform sets it

	Format    string // as the configuration names it; empty means json
	KeyFormat KeyFormat
	Given     Given   // schemas of records that name none
	Schemas   Schemas // of records that name theirs; nil: they wait
	// the table follows the records: the format ignores unknown fields, and lists them
	Evolve bool
}

// CSV says how records of CSV are written.
type CSV struct {
	Separator string   `json:"separator,omitempty"` // one byte; empty means a comma
	Header    bool     `json:"header,omitempty"`    // each record begins with a line of names
	Names     []string `json:"names,omitempty"`     // of the values of records without one; nil: the table's
	NullText  string   `json:"null_text,omitempty"` // stands for null, if it has no quotes
}

// DroppedPaths are the paths of Drop, as Path gives those of columns.
func (o *Options) DroppedPaths() (paths [][]string) {
	for _, path := range o.Drop {
		paths = append(paths, splitPath(path))
	}
	return paths
}

// Dropped tells whether a field is dropped, or is within one that is. It is too slow to be asked for
// each record.
func (o *Options) Dropped(path []string) bool {
	return slices.ContainsFunc(o.DroppedPaths(), func(dropped []string) bool {
		return len(dropped) <= len(path) && slices.Equal(dropped, path[:len(dropped)])
	})
}

// Path is where a column's value is in the record, from the outermost name to the innermost. It is
// nil for a column that takes something else of the record, as Options.Add says, or nothing.
func (o *Options) Path(column int) []string {
	name := o.Schema.Columns[column].Name
	if _, ok := o.Add[name]; ok || o.Unread[column] {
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
