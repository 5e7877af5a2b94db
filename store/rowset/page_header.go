package rowset

// Encodes and decodes the header of a page. parquet-go's codec uses reflection, and takes as long as all
// else for a small page.

import (
	"encoding/binary"

	"github.com/parquet-go/parquet-go/format"
)

// pageHeader has the fields of Parquet's PageHeader that a reader needs.
type pageHeader struct {
	kind         format.PageType
	size, stored int // of the body: uncompressed, and in the file
	crc          uint32
	encoding     format.Encoding
	values       int
	nulls, rows  int // this and the rest only in a data page of version 2
	defBytes     int
	repBytes     int
	isCompressed bool
}

// The types of Thrift's compact protocol that page headers have.
const (
	thriftTrue   = 1
	thriftFalse  = 2
	thriftInt32  = 5
	thriftInt64  = 6
	thriftBinary = 8
	thriftStruct = 12
)

// appendDataHeader appends the header of a data page, with the same bytes as parquet-go's encoder.
func appendDataHeader(b []byte, h *pageHeader) []byte {
	const nextField = 1 << 4 // a field starts with the step from the previous id, and its type
	integers := func(values ...int) {
		for _, v := range values {
			b = binary.AppendVarint(append(b, nextField|thriftInt32), int64(int32(v)))
		}
	}
	integers(int(format.DataPageV2), h.size, h.stored)
	toDataHeader := byte(5 * nextField)
	if h.crc != 0 { // an optional field is left out if it is zero
		integers(int(h.crc))
		toDataHeader -= nextField
	}
	b = append(b, toDataHeader|thriftStruct)
	integers(h.values, h.nulls, h.rows, int(h.encoding), h.defBytes, h.repBytes)
	b = append(b, nextField|(thriftFalse-oneIf(h.isCompressed)))
	b = append(b, nextField|thriftStruct, 3*nextField|thriftInt64) // the statistics, with only their count of nulls
	return append(binary.AppendVarint(b, int64(h.nulls)), 0, 0, 0) // the ends of the three structs
}

// thriftFields has a struct's integers by field id. A bool is thriftTrue or thriftFalse.
type thriftFields [10]int

// parsePageHeader returns the header that starts b, and the bytes after it.
func parsePageHeader(b []byte) (h pageHeader, rest []byte, ok bool) {
	var levels [3]thriftFields // the header, its data or dictionary header, and their statistics
	rest, ok = parseStruct(b, levels[:])
	outer, inner := &levels[0], &levels[1]
	h = pageHeader{kind: format.PageType(outer[1]), size: outer[2], stored: outer[3], crc: uint32(outer[4]), values: inner[1]}
	if h.kind == format.DictionaryPage {
		h.encoding = format.Encoding(inner[2])
		return h, rest, ok && outer[7] == thriftStruct
	}
	if h.kind == format.DataPage {
		h.encoding = format.Encoding(inner[2])
		return h, rest, ok && outer[5] == thriftStruct
	}
	h.nulls = inner[2]
	h.rows = inner[3]
	h.encoding = format.Encoding(inner[4])
	h.defBytes = inner[5]
	h.repBytes = inner[6]
	h.isCompressed = inner[7] != thriftFalse
	return h, rest, ok && outer[8] == thriftStruct
}

// parseStruct decodes a struct into levels[0], and those inside it into the following levels.
func parseStruct(b []byte, levels []thriftFields) (rest []byte, ok bool) {
	for id := 0; len(b) > 0 && len(levels) > 0; {
		// A field starts with the step from the previous id, and its type. A zero byte ends the
		// struct. Any other step of 0 means that an id follows in full, which no page header needs.
		step, kind := int(b[0]>>4), int(b[0]&15)
		id += step
		b = b[1:]
		if step == 0 || id >= len(levels[0]) {
			return b, step == 0 && kind == 0
		}

		// A field that is not an integer is recorded as its type, which shows that it is present.
		levels[0][id] = kind
		switch kind {
		case thriftTrue, thriftFalse:
		case thriftInt32, thriftInt64:
			value, n := binary.Varint(b)
			if n <= 0 || value != int64(int32(value)) {
				return nil, false
			}
			levels[0][id] = int(value)
			b = b[n:]
		case thriftBinary:
			size, n := binary.Uvarint(b)
			if n <= 0 || size > uint64(len(b)-n) {
				return nil, false
			}
			b = b[n+int(size):]
		case thriftStruct:
			if b, ok = parseStruct(b, levels[1:]); !ok {
				return nil, false
			}
		default:
			return nil, false
		}
	}
	return nil, false
}
