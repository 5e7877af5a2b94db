package iceberg

// Column bounds, which engines use to skip files.

import (
	"encoding/binary"
	"math"

	"nyala/store/rowset"
	"nyala/store/schema"
)

// Bounds is a manifest's statistics for one column of a file. Lower and Upper use Iceberg's
// single-value binary encoding. An empty Upper means that there are no bounds.
type Bounds struct {
	ID           schema.ColumnID
	Nulls        int64
	Lower, Upper []byte
}

// BoundsOf returns the bounds of a file in the types of s, which may be wider than the file's.
//
// UUIDs get no bounds. Parquet orders them as bytes and Java as signed numbers, so an engine could
// skip a file that contains a matching row.
func BoundsOf(s *schema.Schema, stats []rowset.ColumnStats) []Bounds {
	out := make([]Bounds, 0, len(stats))
	for _, c := range stats {
		column := s.ByID(c.ID)
		if column == nil {
			continue
		}
		b, kind := Bounds{ID: c.ID, Nulls: c.Nulls}, column.Type.Kind
		if len(c.Upper) > 0 && kind != schema.UUID {
			b.Lower, b.Upper = singleValue(kind, c.Lower), singleValue(kind, c.Upper)
		}
		out = append(out, b)
	}
	return out
}

// singleValue converts a value from Parquet's plain encoding.
func singleValue(to schema.Kind, plain []byte) []byte {
	le := binary.LittleEndian
	switch {
	case to == schema.Int64 && len(plain) == 4:
		return le.AppendUint64(nil, uint64(int32(le.Uint32(plain))))
	case to == schema.Float64 && len(plain) == 4:
		return le.AppendUint64(nil, math.Float64bits(float64(math.Float32frombits(le.Uint32(plain)))))
	case to == schema.Decimal: // big-endian, in the fewest bytes that preserve the sign
		if len(plain) == 8 {
			plain = binary.BigEndian.AppendUint64(nil, le.Uint64(plain))
		}
		for len(plain) > 1 && int8(plain[0]) == int8(plain[1])>>7 {
			plain = plain[1:]
		}
	}
	return plain
}
