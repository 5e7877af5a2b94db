package decode

// Keys that are encoded differently from values: binary numbers and plain text.

import (
	"encoding/binary"
	"fmt"
	"math"

	"nyala/internal/recordformat"
	"nyala/store/schema"
)

// KeyFormat is the encoding of record keys. Empty means that it is detected from each key's bytes.
// The name of a format with schemas, such as avro, means that each key names its schema.
type KeyFormat string

// The formats of keys that are a single value.
const (
	BinaryKeys KeyFormat = "binary" // as written by Kafka's number and byte array serializers
	TextKeys   KeyFormat = "text"   // never JSON, and never with a schema
)

// Bare reports whether a key is a single value without framing.
func (f KeyFormat) Bare() bool { return f == BinaryKeys || f == TextKeys }

// LongKeyBytes is the size of a key from Kafka's LongSerializer. Below 2^56 it starts with a zero
// byte, like a key with a schema id.
const LongKeyBytes = 8

// BareKey appends a key in a bare KeyFormat to a column.
func (row *Row) BareKey(column int, key []byte) Reason {
	switch kind := row.Columns[column].Type.Kind; {
	case row.Options.KeyFormat == TextKeys, kind == schema.Binary:
		return row.BareText(column, key)
	case kind == schema.UUID:
		if len(key) == 16 {
			return row.Bytes(column, key)
		}
		return row.Refuse(BadType, "the 16 bytes of a UUID, as key_format is binary")
	case kind == schema.Float32 || kind == schema.Float64:
		switch len(key) {
		case 4:
			return row.Float(column, float64(math.Float32frombits(binary.BigEndian.Uint32(key))), 32)
		case 8:
			return row.Float(column, math.Float64frombits(binary.BigEndian.Uint64(key)), 64)
		}
	case len(key) == 2 || len(key) == 4 || len(key) == LongKeyBytes:
		v, _ := smallInteger(key)
		return row.Int(column, v)
	}
	return row.Refuse(BadType, "a big-endian number of 2, 4 or 8 bytes, as key_format is binary")
}

// KeyColumnBy lets another format with the same options fill a column from the record's key.
func (row *Row) KeyColumnBy(f Format, column int, key []byte) Reason {
	other := f.AsRow()
	other.Columns = row.Columns
	other.Above = row.Above
	other.Fault = row.Fault
	reason := other.KeyColumn(column, key)
	row.Fault = other.Fault
	other.Columns = nil
	row.nulls = append(row.nulls, other.nulls...)
	other.nulls = other.nulls[:0]
	return reason
}

// adviseKeyFormat suggests the setting that would decode a rejected key, if the key looks like a
// binary number.
func (row *Row) adviseKeyFormat(key []byte) {
	number := (len(key) == 4 || len(key) == LongKeyBytes) && (key[0] < ' ' || key[0] == 0xff)
	if number && row.Options.KeyFormat == "" && !recordformat.Of(row.Options.Format).InlineSchemas {
		row.Fault.advice = "; if keys are written by Kafka's LongSerializer or IntegerSerializer, set key_format: binary"
	}
}

// mayBeLong reports whether a key that starts with a schema id could also be a LongSerializer
// number. Decoded with that schema, it would identify another row.
func (p *Plans[T]) mayBeLong(key []byte, f *Frame) bool {
	return p.singleKey && len(key) == LongKeyBytes && !f.InHeader
}

// takesSingleKey reports whether the key fills a single column and the settings do not specify its
// format.
func (row *Row) takesSingleKey() bool {
	added := 0
	for _, source := range row.Options.Add {
		if source == "key" {
			added++
		}
	}
	return row.Options.KeyFormat == "" && (added == 1 || len(row.KeyColumns()) == 1)
}

// unknownKeySchema rejects a key for which mayBeLong holds, and whose id names no schema of the
// topic's keys.
func (p *Plans[T]) unknownKeySchema(id SchemaID) Reason {
	p.row.Fault.Got = fmt.Sprintf("a key of 8 bytes that seems to name schema %s", id)
	return p.row.Stop(UnknownSchema, -1, 0, "a schema that the registry has for this topic's keys; "+
		"if it is under another subject, set key_format to avro or protobuf")
}
