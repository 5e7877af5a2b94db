package rowset

// Assembles the cells of a nested column from the levels and values of its leaves.

import (
	"encoding/binary"
	"math"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// assembler builds the values of a node of a file, or the part of them that a reader wants. It is
// fastest for ascending rows.
type assembler struct {
	*node
	wanted []assembler // the children to assemble
	// leaves are those of the wanted children. If there are none, it is one leaf whose levels show
	// where the node is null.
	leaves []*leafReader
}

// newAssembler returns an assembler of the nodes inside a column that wants accepts. A map gets empty
// keys or null values in place of the unwanted ones. open returns the cursor of a leaf.
func newAssembler(n *node, wants func(schema.ColumnID) bool, open func(leaf int) *cursor) *assembler {
	a := &assembler{node: n}
	for i := range n.children {
		if wants(n.children[i].ID) {
			child := newAssembler(&n.children[i], wants, open)
			a.wanted = append(a.wanted, *child)
			a.leaves = append(a.leaves, child.leaves...)
		}
	}
	if a.leaves == nil {
		c := open(n.first)
		a.leaves = []*leafReader{{cursor: c, defMax: c.leaf().def}}
	}
	return a
}

// wantedIn returns the nodes that a scan reads of a column. See ScanOptions.Fields.
func wantedIn(c *schema.Column, fields []schema.ColumnID) func(schema.ColumnID) bool {
	wanted := map[schema.ColumnID]bool{}
	var visit func(c *schema.Column, all bool) bool
	visit = func(c *schema.Column, all bool) bool {
		all = all || slices.Contains(fields, c.ID)
		some := all
		for i := range c.Fields {
			if visit(&c.Fields[i], all) {
				some = true
			}
		}
		wanted[c.ID] = some
		if some && c.Type.Kind == schema.Map {
			wanted[c.Fields[0].ID] = true
		}
		return some
	}
	if !visit(c, false) {
		visit(c, true)
	}
	return func(id schema.ColumnID) bool { return wanted[id] }
}

// appendCell appends the cell of a row of the file, unless it is null. Pages that start before row
// until may be read ahead.
func (a *assembler) appendCell(dst []byte, row, until int) (_ []byte, null bool, err error) {
	for _, l := range a.leaves {
		if err := l.seek(row, until); err != nil {
			return dst, false, err
		}
	}
	null = a.isNull()
	if null {
		a.skip()
	} else {
		dst = a.appendValue(dst)
	}
	for _, l := range a.leaves {
		atNextRow := l.row == row+1 && l.rep == 0
		exhausted := l.left < 0
		if !atNextRow || l.value > l.values || (l.row == l.end) != exhausted || (exhausted && l.value != l.values) {
			return dst, false, corrupt("%s: row %d: got levels that do not match the page or the other leaves", l.cursor.chunkName(), row)
		}
	}
	return dst, null, nil
}

// column returns the cells of the given rows, up to the one that reaches limit bytes.
func (a *assembler) column(rows []uint32, until, limit int) (batch.Column, error) {
	out := &batch.NewBuilder([]schema.Column{*a.Column}, len(rows)).Columns[0]
	for _, row := range rows {
		switch cell, null, err := a.appendCell(out.Scratch(), int(row), until); {
		case err != nil:
			return batch.Column{}, err
		case null:
			out.AppendNull()
		default:
			out.AppendScratch(cell)
		}
		if len(out.Scratch()) >= limit {
			break
		}
	}
	return out.View(), nil
}

func (a *assembler) isNull() bool { return a.leaves[0].def < a.def }

// skip passes over the node's current value.
func (a *assembler) skip() {
	for _, l := range a.leaves {
		for l.advance(); l.rep > a.rep; {
			l.advance()
		}
	}
}

// appendValue appends the node's current value, which is not null, and passes over it.
func (a *assembler) appendValue(dst []byte) []byte {
	first := a.leaves[0]
	switch kind := a.Type.Kind; {
	case a.children == nil:
		// Damaged levels may claim more values than the page has. appendCell reports that.
		if first.value < first.values {
			dst = schema.AppendLeaf(dst, a.Type, first.page.value(first.cursor.dict, first.value))
		}
		first.advance()
	case a.wanted == nil, kind != schema.Struct && first.def == a.def:
		// Nothing inside the value is wanted, or it is an empty list or map.
		a.skip()
	case kind == schema.Struct:
		// The cell of a struct omits its null fields.
		for i := range a.wanted {
			if field := &a.wanted[i]; field.isNull() {
				field.skip()
			} else {
				dst = field.appendItem(schema.AppendFieldID(dst, field.ID))
			}
		}
	default:
		// A list or a map continues until a repetition level starts a new value of this node or of
		// one above it. An entry of a map always has two items, so an unwanted key is empty, and an
		// unwanted value is null. Only keys are not nullable.
		for more := true; more; more = first.rep > a.rep {
			if kind == schema.Map && a.wanted[0].Nullable {
				dst = schema.AppendItem(dst, nil)
			}
			for i := range a.wanted {
				dst = a.wanted[i].appendItem(dst)
			}
			if !a.wanted[len(a.wanted)-1].Nullable {
				dst = schema.AppendNullItem(dst)
			}
		}
	}
	return dst
}

func (a *assembler) appendItem(dst []byte) []byte {
	if a.isNull() {
		a.skip()
		return schema.AppendNullItem(dst)
	}
	dst, start := schema.BeginItem(dst)
	return schema.EndItem(a.appendValue(dst), start)
}

// leafReader is a position in the levels and values of a leaf.
type leafReader struct {
	cursor        *cursor
	defMax        uint8
	page          *page
	reps, defs    levelReader
	rep, def      uint8 // the current levels; 0 after the page's last
	left          int   // the page's levels after the current ones
	value, values int   // the index of the current or next value, and the page's number of them
	row, end      int   // the current row, and the one after the page, within the file
}

// seek moves to the start of a row.
func (l *leafReader) seek(row, until int) (err error) {
	if row < l.row || row >= l.end {
		c := l.cursor
		first := c.enterRow(row)
		if l.page, err = c.page(c.chunk.find(row-first), until-first); err != nil {
			return err
		}
		p := l.page
		l.reps = levelReader{data: p.rep, width: levelWidth(c.leaf().rep)}
		l.defs = levelReader{data: p.def, width: levelWidth(l.defMax)}
		l.def, l.left = 0, p.levels
		l.value, l.values = 0, p.col.Rows
		l.row = first + p.first - 1
		l.end = first + p.first + p.rows
		l.advance()
	}
	for l.row < row {
		l.advance()
	}
	return nil
}

func (l *leafReader) advance() {
	if l.def == l.defMax {
		l.value++
	}
	l.left--
	if l.left < 0 {
		l.rep, l.def = 0, 0
	} else {
		l.rep, l.def = l.reps.next(), l.defs.next()
	}
	if l.rep == 0 {
		l.row++
	}
}

// levelWidth returns the number of bits of levels up to highest.
func levelWidth(highest uint8) uint { return widthOf(uint64(highest)) }

// levelReader decodes levels in the RLE/bit-packing hybrid, one at a time. Decoding them up front
// would expand a page of a few bytes to the length of a list, in every leaf. After the end of its
// data, it returns zeros.
type levelReader struct {
	data         []byte
	width, shift uint // shift is width, or 0 within a run
	bits         uint64
	left         uint64 // levels in bits
	groups       uint64 // bit-packed groups of eight at the start of data
}

func (r *levelReader) next() uint8 {
	if r.left == 0 {
		r.fill()
	}
	level := r.bits & (1<<r.width - 1)
	r.bits = r.bits >> r.shift
	r.left--
	return uint8(level)
}

func (r *levelReader) fill() {
	if r.groups == 0 {
		header, n := binary.Uvarint(r.data)
		switch {
		case n <= 0 || n == len(r.data) || header < 2:
			r.bits, r.left = 0, math.MaxUint64
			return
		case header&1 == 0:
			r.bits, r.left, r.shift = uint64(r.data[n]), header>>1, 0
			r.data = r.data[n+1:]
			return
		}
		r.groups = header >> 1
		r.data = r.data[n:]
	}
	var group [8]byte
	r.data = r.data[copy(group[:r.width], r.data):]
	r.bits, r.left, r.shift = binary.LittleEndian.Uint64(group[:]), 8, r.width
	r.groups--
}
