package rowset

// Decimals of up to 9 digits as INT32, which Iceberg requires of its data files.

import (
	"encoding/binary"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Such a column is an int32 column to this package, also in the footer's nyala.schema. Only the
// Parquet schema, which other readers use, declares the decimal.
var int32Type, int64Type = schema.Type{Kind: schema.Int32}, schema.Type{Kind: schema.Int64}

func isSmallDecimal(t schema.Type) bool { return t.Kind == schema.Decimal && t.Precision <= 9 }

// narrowDecimals converts the small decimals of a batch to int32. Cells are the same for both.
func narrowDecimals(b *batch.Batch) *batch.Batch {
	out := &batch.Batch{Rows: b.Rows, Columns: slices.Clone(b.Columns)}
	for i, c := range out.Columns {
		if isSmallDecimal(c.Type) {
			c.Type = int64Type
			out.Columns[i] = *c.As(int32Type)
		}
	}
	return out
}

// widenDecimalStats converts the statistics of small decimals to the int64 form that other files
// use.
func widenDecimalStats(stats []ColumnStats, declared []schema.Column) {
	for c := range schema.Walk(declared) {
		i := slices.IndexFunc(stats, func(s ColumnStats) bool { return s.ID == c.ID })
		if i < 0 || !isSmallDecimal(c.Type) {
			continue
		}
		stats[i].Type = c.Type
		for _, bound := range []*[]byte{&stats[i].Lower, &stats[i].Upper} {
			if len(*bound) > 0 {
				*bound = binary.LittleEndian.AppendUint64(nil, uint64(int32(binary.LittleEndian.Uint32(*bound))))
			}
		}
	}
}
