package schema

// Cells: the encoding of nested values. It is stored in logs, and must never change.
//
// A nested value is one cell of layout Bytes, so batches, the log and the MemRowSet need not know
// its type. A cell is canonical: equal values have equal bytes. It stays valid when a field is
// added, widened, renamed or dropped, and may therefore contain fields that its column no longer
// has.
//
//	item    uvarint 0 for null; otherwise uvarint length+1, and that many bytes of a value
//	list    an item for each element
//	map     two items for each entry, sorted by key: the key, which is unique, and the value
//	struct  for each field that is not null, sorted by id: uvarint id, item
//	float   8 bytes of a little-endian float64, also for a float32
//	bool, integer, decimal, date, timestamp
//	        the shortest big-endian two's complement; zero has no bytes
//	others  their bytes
//
// The readers never panic. They treat the malformed rest of a cell as absent.

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
)

// NextItem splits the first item from a list or map. value is nil for null.
func NextItem(cell []byte) (value, rest []byte) {
	size, n := binary.Uvarint(cell)
	switch {
	case n <= 0 || size > uint64(len(cell)-n)+1:
		return nil, nil
	case size == 0:
		return nil, cell[n:]
	}
	end := n + int(size) - 1
	return cell[n:end:end], cell[end:]
}

// NextField splits the first field from a struct.
func NextField(cell []byte) (id ColumnID, value, rest []byte) {
	v, n := binary.Uvarint(cell)
	if n <= 0 {
		return 0, nil, nil
	}
	value, rest = NextItem(cell[n:])
	return ColumnID(v), value, rest
}

// FieldOf returns the value of a struct's field, or nil for null. rest starts after that field, so
// a caller that reads fields in order passes over the cell once.
func FieldOf(cell []byte, id ColumnID) (value, rest []byte) {
	for len(cell) > 0 {
		got, value, rest := NextField(cell)
		if got == id {
			return value, rest
		} else if got > id {
			break
		}
		cell = rest
	}
	return nil, cell
}

// AppendNullItem appends a null element or map value.
func AppendNullItem(dst []byte) []byte { return append(dst, 0) }

// AppendItem appends an item that is not null.
func AppendItem(dst, value []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(value))+1), value...)
}

// AppendFieldID starts a struct's field. An item that is not null must follow.
func AppendFieldID(dst []byte, id ColumnID) []byte { return binary.AppendUvarint(dst, uint64(id)) }

// BeginItem starts an item whose length is not known yet. Append its value, and call EndItem.
func BeginItem(dst []byte) (_ []byte, start int) { return append(dst, 0), len(dst) }

// EndItem completes the item that BeginItem started.
func EndItem(dst []byte, start int) []byte {
	size := len(dst) - start
	if size < 0x80 {
		dst[start] = byte(size)
		return dst
	}
	var b [binary.MaxVarintLen64]byte
	return slices.Replace(dst, start, start+1, binary.AppendUvarint(b[:0], uint64(size))...)
}

// AppendLeaf appends the value v, which is not null, as it is stored in an item.
func AppendLeaf(dst []byte, t Type, v Value) []byte {
	switch {
	case t.Kind == Float32 || t.Kind == Float64:
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v.Float))
	case v.High != 0:
		b := v.Decimal128()
		i := 0
		for b[i] == byte(int8(b[i+1])>>7) { // the value needs more than 8 bytes, so this ends
			i++
		}
		return append(dst, b[i:]...)
	case !t.Integral() && t.Kind != Decimal:
		return append(dst, v.Bytes...)
	case v.Int == 0:
		return dst
	}
	for shift := bits.Len64(uint64(v.Int^v.Int>>63)) &^ 7; shift >= 0; shift -= 8 {
		dst = append(dst, byte(v.Int>>shift))
	}
	return dst
}

// ItemValue returns the value of an item of type t. A nested value is its cell. Bytes alias item.
func ItemValue(t Type, item []byte) (v Value) {
	switch {
	case item == nil:
		return Null
	case t.Layout() == Bytes, t.Kind == UUID && len(item) == 16:
		return Value{Bytes: item}
	case t.Kind == Float32 || t.Kind == Float64:
		if len(item) == 8 {
			return Value{Float: math.Float64frombits(binary.LittleEndian.Uint64(item))}
		}
	case t.Kind == UUID:
	case len(item) <= 8:
		for i, b := range item {
			v.Int = v.Int<<8 | int64(b)
			if i == 0 {
				v.Int = int64(int8(b))
			}
		}
		return v
	case t.Kind == Decimal && len(item) <= 16:
		return DecimalOfBytes(item)
	}
	return Null
}

// Fits reports whether a value that was read with ItemValue is within the type t. A cell that was
// written after a field was widened may not fit that field's earlier type.
func (t Type) Fits(v Value) bool {
	switch t.Kind {
	case Int8, Int16, Int32, Date:
		shift := 64 - 8*t.Width()
		return v.Int<<shift>>shift == v.Int
	case Float32:
		return float64(float32(v.Float)) == v.Float || math.IsNaN(v.Float)
	case Decimal:
		return v.Null || t.FitsDecimal(v)
	case Bool, Int64, Float64, String, Binary, UUID, Timestamp, JSON, List, Map, Struct:
	}
	return true
}

// Fits reports whether every value in a cell is within the type of its field.
func (c *Column) Fits(cell []byte) bool {
	fits := true
	c.EachItem(cell, func(f *Column, item []byte) {
		fits = fits && f.Type.Fits(ItemValue(f.Type, item)) && f.Fits(item)
	})
	return fits
}

// SlotBytes estimates the size of a value in JSON or Arrow, without its text and the members of its
// lists and maps. Unlike a cell, these formats have a slot for each field that is null.
func (c *Column) SlotBytes() int {
	n := 8
	for i := 0; i < len(c.Fields) && c.Type.Kind == Struct; i++ {
		n += len(c.Fields[i].Name) + c.Fields[i].SlotBytes()
	}
	return n
}

// MemberBytes returns the sum of SlotBytes over the members of all lists and maps in a cell.
func (c *Column) MemberBytes(cell []byte) (n int) {
	members := 0
	c.EachItem(cell, func(f *Column, item []byte) {
		members++
		if len(item) > 0 {
			n += f.MemberBytes(item)
		}
	})
	if in := c.Element(); in != nil && members > 0 {
		n += members / len(c.Fields) * in.SlotBytes()
	}
	return n
}

// AppendCell appends a cell without the fields that its column no longer has. If leaf is not nil, it
// appends the value of each leaf.
func (c *Column) AppendCell(dst, cell []byte, leaf func(dst []byte, t Type, item []byte) []byte) []byte {
	if !c.Type.Nested() && leaf != nil {
		return leaf(dst, c.Type, cell)
	} else if !c.Type.Nested() {
		return append(dst, cell...)
	}
	c.EachItem(cell, func(f *Column, item []byte) {
		if c.Type.Kind == Struct && item != nil {
			dst = AppendFieldID(dst, f.ID)
		}
		if item != nil {
			out, start := BeginItem(dst)
			dst = EndItem(f.AppendCell(out, item, leaf), start)
		} else if c.Type.Kind != Struct {
			dst = AppendNullItem(dst)
		}
	})
	return dst
}

// EachItem calls visit for the elements of a list, the keys and values of a map in turn, or all
// fields of a struct. item is nil for null. It does nothing for other columns.
func (c *Column) EachItem(cell []byte, visit func(child *Column, item []byte)) {
	var item []byte
	if c.Type.Kind == Struct {
		for i := range c.Fields {
			item, cell = FieldOf(cell, c.Fields[i].ID)
			visit(&c.Fields[i], item)
		}
		return
	}
	for len(cell) > 0 && len(c.Fields) > 0 {
		for i := range c.Fields {
			item, cell = NextItem(cell)
			if item == nil && !c.Fields[i].Nullable {
				return
			}
			visit(&c.Fields[i], item)
		}
	}
}
