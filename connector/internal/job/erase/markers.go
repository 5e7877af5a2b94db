package erase

// Keeps the delete markers of other keys through a purge, which ends a tablet's history.

import (
	"context"
	"errors"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// renewMarkers writes the markers again, except those of keys with a selected row, and returns a time
// after the deletes and before the new markers. batch.Remember never deletes a row, so a repeated or
// late entry is harmless.
func (d *tabletDelete) renewMarkers(ctx context.Context) (int64, error) {
	s, err := d.settle(ctx, d.table, func(*catalog.Table) []catalog.TabletID { return []catalog.TabletID{d.id} })
	if err != nil {
		return 0, err
	}
	table, purged := s.Table.Schema, map[uint64]bool{}
	err = d.each(ctx, d.selection, d.id, s.Timestamp, true, func(b *batch.Batch, row int) error {
		purged[schema.HashBytes(keyOf(table, b, row))] = true
		return nil
	})
	if err != nil {
		return 0, err
	}
	markers, err := d.Reader.Markers(ctx, s, d.id)
	if err != nil {
		return 0, err
	}
	defer markers.Close()
	return s.Timestamp, read.Each(markers, func(b *batch.Batch) error {
		rows := batch.NewBuilder(table.Columns, b.Rows)
		for row := range b.Rows {
			if !purged[schema.HashBytes(keyOf(table, b, row))] {
				appendMarker(rows, table, b, row)
			}
		}
		return d.addMarkers(ctx, table, rows.View())
	})
}

func appendMarker(rows *batch.Builder, table *schema.Schema, b *batch.Batch, row int) {
	for i := range table.Columns {
		v := decode.EmptyValue(&table.Columns[i])
		if slices.Contains(table.Key, i) || table.Columns[i].IsVersion || table.Columns[i].IsCellVersions {
			v = b.Columns[i].Value(row)
		}
		rows.Columns[i].AppendValue(v)
	}
}

func (d *tabletDelete) addMarkers(ctx context.Context, table *schema.Schema, b batch.Batch) error {
	if b.Rows == 0 {
		return nil
	}
	header := batch.Header{Kind: batch.KindWrite, SchemaVersion: table.Version}
	w := &batch.Write{Header: header, Batches: []batch.Batch{b}, Op: batch.Remember}
	keys := batch.NewKeys(table)
	keys.Append(&b, 0, b.Rows)
	for _, row := range new(batch.Sorter).Sort(keys, nil) {
		w.Refs = append(w.Refs, batch.Ref{Row: row})
	}
	a, err := d.send(ctx, batch.AppendWrite(nil, w))
	if err == nil && a.Status != ingest.Applied {
		err = errors.New("the table's columns are being changed")
	}
	return err
}
