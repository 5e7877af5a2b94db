package rowset

// Shreds the cells of a nested column into the levels and values of its leaves.

import (
	"encoding/binary"
	"math"
	"slices"

	"nyala/store/schema"
)

// pageLevels is the number of levels after which a page of a nested column ends with its row.
const pageLevels = 16 << 10

// shredder turns cells into the spans of one leaf. It passes over the cells once for each leaf.
// Shredding all leaves in one pass would hold a row group of levels, and a list of empty structs has
// a level in every leaf for each byte of its cell.
type shredder struct {
	cell func(row int) []byte // nil for null
	path []*node
	kind physical
	out  span

	// resume keeps the passes from searching a wide struct from its start, which would take
	// quadratic time. By depth, it has the offset that the previous leaf reached in each struct of
	// resumeBytes or more. It is used only if every leaf gets the same cells.
	resume  [schema.DepthMax][]uint32
	resumes bool
	seen    [schema.DepthMax]int // how many of those structs this pass has seen
	from    int                  // the first row of the last take
	before  [schema.DepthMax]int // seen, as of that row
}

const resumeBytes = 32

// begin starts the pass of a leaf. The leaves of a column must be passed in order.
func (s *shredder) begin(leaf *node, cell func(row int) []byte, sameCells bool) {
	s.cell = cell
	s.path = leaf.path()
	s.kind = physicalOf(leaf.Type)
	s.resumes = sameCells
	for depth, n := range s.path[:len(s.path)-1] {
		if n.first == leaf.first {
			s.resume[depth] = s.resume[depth][:0]
		}
	}
}

// take is columns.take, except that n also limits the levels: a span ends with the row that reaches
// it. at must be 0, or the start or the end of the previous span.
func (s *shredder) take(at, n, limit int) span {
	if at == 0 {
		clear(s.seen[:])
	} else if at == s.from {
		s.seen = s.before
	}
	s.from = at
	s.before = s.seen
	o := &s.out
	*o = span{data: o.data[:0], off: append(o.off[:0], 0), rep: o.rep[:0], def: o.def[:0]}
	for ; o.rows < n && len(o.def) < min(max(n, dictStep), pageLevels) && len(o.data) < limit; o.rows++ {
		s.add(0, s.cell(at+o.rows), 0)
	}
	o.data = slices.Grow(o.data, slack)
	o.repeats = len(o.def) - o.rows
	return *o
}

// add appends the levels of an item of the node at depth. rep is the first one's repetition level.
func (s *shredder) add(depth int, item []byte, rep uint8) {
	switch n := s.path[depth]; {
	case item == nil:
		s.addNull(rep, n.def-1)
	case n.Type.Kind == schema.Struct:
		s.add(depth+1, s.field(depth, item), rep)
	case n.children == nil:
		s.addValue(n, schema.ItemValue(n.Type, item), rep)
	default:
		// A list or a map has an item for each element, or two for each entry. Only the first
		// element has the caller's repetition level, and the others repeat this node.
		levels := len(s.out.def)
		isKey := !s.path[depth+1].Nullable
		for len(item) > 0 {
			var key, value []byte
			if n.Type.Kind == schema.Map {
				key, item = schema.NextItem(item)
				if key == nil {
					break
				}
			}
			value, item = schema.NextItem(item)
			if isKey {
				value = key
			}
			s.add(depth+1, value, rep)
			rep = n.rep + 1
		}

		// An empty list or map still needs a level, whose definition level distinguishes it from a
		// null.
		if len(s.out.def) == levels {
			s.addNull(rep, n.def)
		}
	}
}

// field returns the field of a struct that leads to the leaf.
func (s *shredder) field(depth int, cell []byte) []byte {
	id := s.path[depth+1].ID
	at := new(uint32)
	if s.resumes && len(cell) >= resumeBytes {
		if s.seen[depth] == len(s.resume[depth]) {
			s.resume[depth] = append(s.resume[depth], 0)
		}
		at = &s.resume[depth][s.seen[depth]]
		s.seen[depth]++
	}
	for int(*at) < len(cell) {
		got, value, rest := schema.NextField(cell[*at:])
		if got == id {
			return value
		} else if got > id {
			break
		}
		*at = uint32(len(cell) - len(rest))
	}
	return nil
}

// addNull appends a level that has no value.
func (s *shredder) addNull(rep, def uint8) {
	o := &s.out
	o.rep, o.def = append(o.rep, int32(rep)), append(o.def, int32(def))
	o.nulls++
}

// addValue appends a level and its value, in the leaf's physical type.
func (s *shredder) addValue(leaf *node, value schema.Value, rep uint8) {
	// A malformed item is written as a null.
	if value.Null {
		s.addNull(rep, leaf.def-1)
		return
	}

	out := &s.out
	switch s.kind {
	case physBool:
		// Only values take up a bit, so the nulls do not count.
		i := len(out.def) - out.nulls
		if i&7 == 0 {
			out.data = append(out.data, 0)
		}
		out.data[i>>3] |= oneIf(value.Int != 0) << (i & 7)
	case physInt32:
		out.data = binary.LittleEndian.AppendUint32(out.data, uint32(value.Int))
	case physInt64:
		out.data = binary.LittleEndian.AppendUint64(out.data, uint64(value.Int))
	case physFloat:
		out.data = binary.LittleEndian.AppendUint32(out.data, math.Float32bits(float32(value.Float)))
	case physDouble:
		out.data = binary.LittleEndian.AppendUint64(out.data, math.Float64bits(value.Float))
	case physDecimal128:
		wide := value.Decimal128()
		out.data = append(out.data, wide[:]...)
	case physFixed16:
		out.data = append(out.data, value.Bytes...)
	case physBytes:
		out.data = append(out.data, value.Bytes...)
		out.off = append(out.off, uint32(len(out.data)))
	}

	out.rep, out.def = append(out.rep, int32(rep)), append(out.def, int32(leaf.def))
}
