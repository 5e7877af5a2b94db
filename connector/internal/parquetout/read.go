package parquetout

// Read, which returns the rows of a file in the types of their table.

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"nyala/connector/export/place"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// Read returns some columns of a file that a Writer has written with any options, or that an earlier
// release has exported. It finds them by their ids, and converts them to their types in columns. A
// column that the file lacks has the default with which it was added, or null.
//
// The caller owns the batches. Errors wrap fs.ErrNotExist if the file is missing, and
// rowset.ErrCorrupt if it is damaged.
func Read(ctx context.Context, p place.Place, name string, columns []schema.Column) (query.Stream, error) {
	reader, size, err := p.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	file, err := rowset.OpenReader(p.URI(name), reader, size)
	if err != nil {
		return nil, err
	}

	r := &fileRows{ctx: ctx, uri: p.URI(name), file: file, columns: columns}
	scanned := slices.Clone(columns)
	for i := range scanned {
		c := &scanned[i]
		var stored *schema.Column
		if at := file.Schema().PositionOf(c.ID); at >= 0 {
			stored = &file.Schema().Columns[at]
		}
		r.hasText = append(r.hasText, stored != nil && hasTextUUID(c, stored))
		if stored != nil && standsFor(stored.Type, c.Type) {
			c.Type = stored.Type
		}
	}

	if r.scan, err = file.Scan(rowset.ScanOptions{Columns: scanned}); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return r, nil
}

// standsFor reports whether a file's type is another form of a table's type.
func standsFor(stored, t schema.Type) bool {
	isText := stored.Kind == schema.String && (t.Kind == schema.UUID || t.Kind == schema.JSON)
	return isText || (stored.Kind == schema.Int32 && t.Kind == schema.Decimal)
}

// hasTextUUID reports whether a file has the UUIDs of a column as text. It has either all of them in
// that form, or none.
func hasTextUUID(c, stored *schema.Column) bool {
	for i := range stored.Fields {
		at := slices.IndexFunc(c.Fields, func(f schema.Column) bool { return f.ID == stored.Fields[i].ID })
		if at >= 0 && hasTextUUID(&c.Fields[at], &stored.Fields[i]) {
			return true
		}
	}
	return c.Type.Kind == schema.UUID && stored.Type.Kind == schema.String
}

// fileRows is the stream of a file.
type fileRows struct {
	ctx     context.Context
	uri     string
	file    *rowset.File // nil once it is closed
	scan    *rowset.Scan
	columns []schema.Column
	hasText []bool // for each column, whether its UUIDs are stored as text
}

// Next implements query.Stream.
func (r *fileRows) Next() (*batch.Batch, error) {
	if r.ctx.Err() != nil {
		return nil, context.Cause(r.ctx)
	}
	scanned, err := r.scan.Next()
	if err != nil {
		return nil, err
	}

	b := &scanned.Batch
	for i := range r.columns {
		want, got := &r.columns[i], &b.Columns[i]
		switch {
		case r.hasText[i]:
			if *got, err = uuidColumn(want, got); err != nil {
				return nil, fmt.Errorf("parquet: %s: column %s: %w", r.uri, want.Name, err)
			}
		case want.Type.Kind == schema.JSON:
			got.Type = want.Type
		case want.Type.Kind == schema.Decimal && got.Type.Kind == schema.Int32:
			*got = *decimalsOf(got, want.Type)
		}
	}
	return b, nil
}

// decimalsOf undoes IcebergDecimals. The column may have been widened to 16 bytes since.
func decimalsOf(unscaled *batch.Column, t schema.Type) *batch.Column {
	decimals := *unscaled.As(schema.Type{Kind: schema.Int64})
	decimals.Type = schema.Type{Kind: schema.Decimal, Precision: schema.Decimal64DigitsMax, Scale: t.Scale}
	return decimals.As(t)
}

// Close implements query.Stream.
func (r *fileRows) Close() error {
	if r.file == nil {
		return nil
	}
	r.scan.Close()
	file := r.file
	r.file = nil
	return file.Close()
}
