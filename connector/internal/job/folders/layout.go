package folders

// The columns and options with which a folder's files are written.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/export"
	"nyala/connector/internal/parquetout"
	"nyala/store/schema"
)

// layout describes the files of a folder. A folder keeps its layout until it is written from the table
// again, which may be never.
type layout struct {
	Schema uint32 `json:"schema"` // the table's schema version
	// FirstSchema is the version of the table's last rebuild, or 0. A rebuild gives all columns new ids.
	FirstSchema uint32          `json:"first_schema,omitempty"`
	Key         string          `json:"key"` // as keyTypes returns it
	Columns     []schema.Column `json:"columns"`
	fileOptions
}

// fileOptions are the settings of an export that affect the content of each file.
type fileOptions struct {
	Listed   string `json:"listed,omitempty"` // configs.Folders.Columns
	TextUUID bool   `json:"text_uuid,omitempty"`
	Int96    bool   `json:"int96,omitempty"`
	Snappy   bool   `json:"snappy,omitempty"`
}

// keyTypes describes a primary key, which decides the file of a row, by what only a rebuild can change.
// Its columns may be renamed and widened between two runs.
func keyTypes(s *schema.Schema) string {
	var types []string
	for _, position := range s.Key {
		types = append(types, s.Columns[position].Type.Widest().String())
	}
	return "(" + strings.Join(types, ", ") + ")"
}

// layoutOf returns the layout in which an export writes a snapshot.
func layoutOf(e configs.Export, s *export.Snapshot) (*layout, error) {
	l := &layout{Schema: s.Schema.Version, FirstSchema: s.FirstSchema, Key: keyTypes(s.Schema), Columns: s.Schema.Columns}
	l.fileOptions = fileOptions{Listed: e.Columns, TextUUID: e.TextUUID, Int96: e.Int96, Snappy: e.Snappy}
	if e.Columns == "" {
		return l, nil
	}

	l.Columns = nil
	for _, name := range e.ColumnNames() {
		position := s.Schema.Position(name)
		if position < 0 {
			return nil, fmt.Errorf("table %s has no column %s: correct the export's columns", s.Table, name)
		}
		l.Columns = append(l.Columns, s.Schema.Columns[position])
	}
	return l, nil
}

// outdates reports whether a reader that expects the layout l would misread the files of an older one.
// That is not so if a column was only dropped, or added with nulls, which would otherwise rewrite years
// of folders whenever a record has a new field.
func (l *layout) outdates(older *layout, s *export.Snapshot) bool {
	if l.fileOptions != older.fileOptions || l.FirstSchema != older.FirstSchema {
		return true
	}

	exported := &export.Snapshot{Schema: &schema.Schema{Columns: l.Columns, Dropped: s.Schema.Dropped}}
	if exported.DefaultsSince(older.Schema) || exported.Schema.ReusesNameSince(older.Schema) {
		return true
	}
	for before := range schema.Walk(older.Columns) {
		if now := exported.Schema.ByID(before.ID); now != nil && (now.Name != before.Name || now.Type != before.Type) {
			return true
		}
	}
	return false
}

// findColumns returns some columns of a snapshot as the files have them, or nil unless the files tell all
// their values.
func (l *layout) findColumns(columns []schema.Column, s *export.Snapshot) (found []schema.Column) {
	for _, c := range columns {
		hasID := slices.ContainsFunc(l.Columns, func(o schema.Column) bool { return o.ID == c.ID })
		namesake := slices.IndexFunc(l.Columns, func(o schema.Column) bool { return o.Name == c.Name })
		isAddedLater := l.FirstSchema == s.FirstSchema && c.Since > l.Schema

		switch {
		case hasID, isAddedLater && namesake < 0: // older rows have the default of an added column
			found = append(found, c)
		case namesake >= 0 && l.Columns[namesake].Type == c.Type && !c.Type.Nested():
			// It is from before a rebuild, or was dropped and added again. Readers know only its name.
			found = append(found, l.Columns[namesake])
		default:
			return nil
		}
	}
	return found
}

func (l *layout) writerOptions(groupBytes int64) parquetout.Options {
	return parquetout.Options{TextUUID: l.TextUUID, Int96: l.Int96, Snappy: l.Snappy, GroupBytes: groupBytes}
}

// followLayout makes the snapshot's layout the current one, and marks the folders that it outdates.
func (r *round) followLayout() error {
	x := r.index
	now, err := layoutOf(r.Export, r.snapshot)
	if err != nil {
		return err
	}

	before := x.Layouts[x.Current]
	if before != nil && before.Schema == now.Schema && before.fileOptions == now.fileOptions {
		return nil
	}
	r.isRebuilt = before != nil && before.FirstSchema != now.FirstSchema
	if r.isRebuilt && before.Key != now.Key {
		return fmt.Errorf("the table's primary key has changed from %s to %s: %s", before.Key, now.Key, startOver)
	}

	outdated := map[int]bool{}
	for id, older := range x.Layouts {
		outdated[id] = now.outdates(older, r.snapshot)
	}
	for _, f := range x.Folders {
		if outdated[f.Layout] {
			f.Outdated = true
			f.noteChange(r.snapshot.Timestamp)
		}
	}

	x.Current++
	x.Layouts[x.Current] = now
	r.mustSave = true
	return nil
}
