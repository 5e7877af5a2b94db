// Package exported supports tests of exports. It has a model of a table, and an Iceberg reader that
// is independent of the writer's private state.
package exported

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/twmb/avro/ocf"

	"nyala/connector/export"
	"nyala/connector/export/place"
	"nyala/connector/iceberg"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Snapshots returns the snapshots of the version that the version hint names.
func Snapshots(ctx context.Context, p place.Place) ([]iceberg.Snapshot, error) {
	text, err := place.Read(ctx, p, "metadata/version-hint.text")
	if err == nil {
		text, err = place.Read(ctx, p, fmt.Sprintf("metadata/v%s.metadata.json", text))
	}
	var t iceberg.Table
	if err == nil {
		err = json.Unmarshal(text, &t)
	}
	return t.Snapshots, err
}

// Rows returns the sorted rows of a snapshot, in the format of Texts. Columns that a file lacks are
// null.
func Rows(ctx context.Context, p place.Place, s iceberg.Snapshot, columns []schema.Column) (rows []string, _ error) {
	columns = slices.Clone(columns)
	for i := range columns {
		columns[i].Default = nil
	}
	return RowsWithDefaults(ctx, p, s, columns)
}

// RowsWithDefaults is like Rows, but a column that a file lacks has its default, as in a live table.
func RowsWithDefaults(ctx context.Context, p place.Place, s iceberg.Snapshot, columns []schema.Column) (rows []string, _ error) {
	data, deletes, err := Files(ctx, p, s)
	if err != nil {
		return nil, err
	}
	path := schema.Column{ID: 2147483546, Type: schema.Type{Kind: schema.String}}
	dead, err := Texts(export.ReadFiles(ctx, p, deletes, []schema.Column{path, iceberg.PositionColumn()}))
	if err != nil {
		return nil, err
	}
	slices.Sort(dead)
	scheme, _, _ := strings.Cut(s.List, p.URI(""))
	for _, name := range data {
		all, err := Texts(export.ReadFiles(ctx, p, []string{name}, columns), columns...)
		if err != nil {
			return nil, err
		}
		for i, row := range all {
			if _, found := slices.BinarySearch(dead, fmt.Sprintf("%s|%d", scheme+p.URI(name), i)); !found {
				rows = append(rows, row)
			}
		}
	}
	slices.Sort(rows)
	return rows, nil
}

// Files returns the names of a snapshot's data files and delete files.
func Files(ctx context.Context, p place.Place, s iceberg.Snapshot) (data, deletes []string, _ error) {
	entries, err := Entries(ctx, p, s)
	for _, e := range entries {
		switch {
		case e.Removed:
		case e.Deletes:
			deletes = append(deletes, e.Name)
		default:
			data = append(data, e.Name)
		}
	}
	return data, deletes, err
}

func nameIn(p place.Place, uri string) string {
	return strings.TrimPrefix(strings.TrimPrefix(uri, "file://"), p.URI("")+"/")
}

func records(ctx context.Context, p place.Place, uri string, each func(map[string]any) error) error {
	body, err := place.Read(ctx, p, nameIn(p, uri))
	if err != nil {
		return err
	}
	r, err := ocf.NewReader(bytes.NewReader(body))
	for err == nil {
		var record map[string]any
		if err = r.Decode(&record); err == io.EOF {
			return nil
		} else if err == nil {
			err = each(record)
		}
	}
	return err
}

// Texts returns the rows of a stream, with | between the values. The nested ones among columns
// are written as JSON. Others are raw cells, in which text can be searched. It closes the stream.
func Texts(in query.Stream, columns ...schema.Column) (rows []string, _ error) {
	defer in.Close()
	err := read.Each(in, func(b *batch.Batch) error {
		for row := range b.Rows {
			var text []byte
			for i, c := range b.Columns {
				as := schema.Column{Type: c.Type}
				if c.Type.Nested() && i < len(columns) {
					as = columns[i]
				} else if c.Type.Nested() {
					as.Type.Kind = schema.String
				}
				text = as.AppendText(append(text, '|'), c.Value(row))
			}
			rows = append(rows, string(text[1:]))
		}
		return nil
	})
	return rows, err
}
