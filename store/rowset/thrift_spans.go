package rowset

// Finds the encoded parts of a footer, which parquet-go can only decode all at once. The bytes are verified
// first. If they are malformed nevertheless, these functions panic, and parquetFile.load reports that.

import (
	"encoding/binary"
	"fmt"
)

// The types of Thrift's compact protocol that only footers have.
const (
	thriftInt8  = 3
	thriftInt16 = 4
	thriftList  = 9
)

// The ids of fields in Parquet's FileMetaData and RowGroup.
const (
	footerSchemaField    = 2
	footerRowGroupsField = 4
	groupColumnsField    = 1
)

// encodedThrift is a struct in Thrift's compact protocol. Its methods take and return offsets in it.
type encodedThrift []byte

// field returns where the value of a field starts, in the struct that starts at at. If there is no such
// field, it returns the end of the struct.
func (t encodedThrift) field(at, wanted int) int {
	for id := 0; t[at] != 0; {
		step, kind := int(t[at]>>4), t[at]&15
		id += step
		at++
		if step == 0 {
			id, at = t.uvarint(at)
			id /= 2 // zigzag
		}
		if id == wanted {
			return at
		}
		if kind != thriftTrue && kind != thriftFalse {
			at = t.skip(at, kind)
		}
	}
	return at + 1
}

// list returns the length of a list, and the start of its first element.
func (t encodedThrift) list(at int) (length, first int) {
	if length := int(t[at] >> 4); length < 15 {
		return length, at + 1
	}
	return t.uvarint(at + 1)
}

// skip returns the end of a value.
func (t encodedThrift) skip(at int, kind byte) int {
	switch kind {
	case thriftTrue, thriftFalse, thriftInt8:
		_ = t[at]
		return at + 1
	case thriftInt16, thriftInt32, thriftInt64:
		_, end := t.uvarint(at)
		return end
	case thriftBinary:
		length, first := t.uvarint(at)
		return first + len(t[first:][:length])
	case thriftList:
		length, end := t.list(at)
		for range length {
			end = t.skip(end, t[at]&15)
		}
		return end
	case thriftStruct:
		return t.field(at, -1)
	}
	panic(fmt.Sprintf("type %d at %d", kind, at))
}

func (t encodedThrift) uvarint(at int) (value, end int) {
	v, n := binary.Uvarint(t[at:])
	if n <= 0 {
		panic(fmt.Sprintf("no number at %d", at))
	}
	return int(v), at + n
}
