package export

// The check of free space before an export.

import (
	"context"
	"fmt"
	"slices"

	"nyala/connector/export/internal/sample"
	"nyala/connector/internal/cluster/diskspace"
	"nyala/connector/internal/parquetout"
	"nyala/connector/read/query"
)

func (r *run) checkSpace(ctx context.Context) error {
	if r.o.Rows < sample.RowsLeast {
		return nil
	}
	var tablets []uint64
	for _, t := range slices.Backward(r.s.Tablets) { // the newest ranges have the rows of an incremental export
		tablets = append(tablets, t.ID)
	}
	o := parquetout.Options{TextUUID: r.o.TextUUID, Decimals: parquetout.Int64Decimals}
	first, err := sample.Take(r.s.Schema, o, tablets, func(id uint64) (query.Stream, error) { return r.o.Open(ctx, id) })
	if err != nil {
		return fmt.Errorf("export: table %s: %w", r.s.Table, err)
	}
	rows, remedy := r.o.Rows, "free up space, or export to another destination"
	if r.o.Remote != nil { // one file at a time
		rows, remedy = min(rows, first.Rows*r.o.FileBytes/max(first.Plain, 1)), "free up space, or set TMPDIR"
	}
	return diskspace.OfDir(r.o.FS, r.o.Dir, 0).Check("the export", first.Bytes(rows), remedy)
}
