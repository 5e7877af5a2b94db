package rowset

// Timestamps as INT96, and decimals as the fewest bytes, which are the only forms that Hive 2 reads.
//
// Only the bytes of a page's values or dictionary have these forms. All other code sees the usual
// physical type of the leaf.

import (
	"encoding/binary"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"nyala/store/schema"
)

// An INT96 has the nanoseconds of the day in 8 bytes, and the Julian day in 4. Both are little-endian.
const (
	int96Bytes   = 12
	julianEpoch  = 2_440_588 // the Julian day of 1970-01-01
	microsPerDay = 24 * 60 * 60 * 1_000_000
)

// decimalBytes returns the fewest bytes that hold a decimal: log2(10) bits for each digit, and a sign.
func decimalBytes(precision uint8) uint8 { return uint8((int(precision)*3322/1000 + 2 + 7) / 8) }

// storedType returns the physical type that a leaf has in its file.
func (n *node) storedType() format.Type {
	switch {
	case n.legacyWidth == 0:
		return physTypes[physicalOf(n.Type)]
	case n.Type.Kind == schema.Timestamp:
		return format.Int96
	}
	return format.FixedLenByteArray
}

// declareLegacy changes the schema element of a leaf that has a legacy form.
func (n *node) declareLegacy(e *format.SchemaElement) {
	if n.Type.Kind == schema.Timestamp { // INT96 has no annotation
		*e = format.SchemaElement{Name: e.Name, FieldID: e.FieldID, RepetitionType: e.RepetitionType}
	} else {
		e.TypeLength = thrift.New(int32(n.legacyWidth))
	}
	e.Type = thrift.New(n.storedType())
}

// bindLegacy finds the leaves of a portable file that have a legacy form.
func (p *parquetFile) bindLegacy(elements []format.SchemaElement) {
	byID := make(map[schema.ColumnID]*format.SchemaElement, len(elements))
	for i := range elements {
		byID[schema.ColumnID(elements[i].FieldID)] = &elements[i]
	}

	for _, leaf := range p.leaves {
		switch e, t := byID[leaf.ID], leaf.Type; {
		case e == nil:
		case t.Kind == schema.Timestamp && e.Type.V == format.Int96:
			leaf.legacyWidth = int96Bytes
		case t.Kind == schema.Decimal && e.TypeLength.V == int32(decimalBytes(t.Precision)):
			leaf.legacyWidth = decimalBytes(t.Precision)
		}
	}
}

// appendLegacy appends plain values of the leaf in its legacy form.
func (n *node) appendLegacy(dst, plain []byte) []byte {
	le := binary.LittleEndian
	width := int(n.legacyWidth)
	switch {
	case n.Type.Kind == schema.Timestamp:
		for ; len(plain) > 0; plain = plain[8:] {
			micros := int64(le.Uint64(plain))
			day, ofDay := micros/microsPerDay, micros%microsPerDay
			if ofDay < 0 {
				day--
				ofDay += microsPerDay
			}
			dst = le.AppendUint32(le.AppendUint64(dst, uint64(ofDay*1000)), uint32(day+julianEpoch))
		}
	case n.Type.IsDecimal128():
		for ; len(plain) > 0; plain = plain[16:] {
			dst = append(dst, plain[16-width:16]...)
		}
	default:
		for ; len(plain) > 0; plain = plain[8:] {
			dst = binary.BigEndian.AppendUint64(dst, le.Uint64(plain)<<(64-8*width))[:len(dst)+width]
		}
	}
	return dst
}

// appendFromLegacy is the inverse of appendLegacy, for count values.
func (n *node) appendFromLegacy(dst, stored []byte, count int) ([]byte, error) {
	le := binary.LittleEndian
	width := int(n.legacyWidth)
	if len(stored) != count*width {
		return nil, corrupt("got %d bytes of values, want %d", len(stored), count*width)
	}

	for ; len(stored) > 0; stored = stored[width:] {
		if n.Type.Kind == schema.Timestamp {
			day := int64(int32(le.Uint32(stored[8:]))) - julianEpoch
			dst = le.AppendUint64(dst, uint64(day*microsPerDay)+le.Uint64(stored)/1000)
			continue
		}

		var wide [16]byte
		for i := range 16 - width {
			wide[i] = byte(int8(stored[0]) >> 7) // the sign
		}
		copy(wide[16-width:], stored)
		if n.Type.IsDecimal128() {
			dst = append(dst, wide[:]...)
		} else {
			dst = le.AppendUint64(dst, binary.BigEndian.Uint64(wide[8:]))
		}
	}
	return dst, nil
}

// convertBounds converts the bounds of a chunk to the legacy form of its leaf, and drops those of its
// pages. An INT96 gets no bounds, because Parquet defines no order for it.
func (c *writtenChunk) convertBounds() {
	c.noIndex = true
	c.cix = format.ColumnIndex{}

	leaf := c.plan.leaf
	stats := &c.meta.Statistics
	if leaf.Type.Kind == schema.Timestamp {
		stats.MinValue, stats.MaxValue = nil, nil
		return
	}
	stats.MinValue = leaf.appendLegacy(nil, stats.MinValue)
	stats.MaxValue = leaf.appendLegacy(nil, stats.MaxValue)
}
