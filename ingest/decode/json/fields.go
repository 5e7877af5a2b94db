package json

// The fields that columns take, as a tree, and the prediction of the next field.

import (
	"encoding/binary"
	"math"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// fieldTree is the fields of an object that lead to columns.
//
// Producers write the same keys in the same order again and again. So after each field the next one
// is predicted, and one comparison with its `"name":` replaces the search of the key's end and a
// look-up in a map. A wrong prediction costs that comparison and corrects the next one.
type fieldTree struct {
	fields   []field
	patterns []pattern // of fields; in a slice of their own, because most keys need nothing else
	index    map[string]int32
	refuses  bool // any other field makes a bad record
	notes    bool // any other field is listed
	// nextField[f] last followed field f; nextField[len(fields)] was the first one
	nextField []int32
}

// pattern is a key as it is mostly written, `"name":`. Up to 16 bytes are compared as two words,
// which may overlap.
type pattern struct {
	head, mask uint64      // the first eight bytes, or as many as there are
	tail       uint64      // the last eight bytes
	size       int         // 0: the name is written with escapes and has no pattern
	leaf       int32       // the column, if there is exactly one and no deeper path; else -1
	kind       schema.Kind // of that column
	text       string
}

func newPattern(text string) pattern {
	p := pattern{size: len(text), leaf: -1, text: text}
	var b [8]byte
	copy(b[:], text)
	p.head = binary.LittleEndian.Uint64(b[:])
	p.mask = 1<<(8*min(len(text), 8)) - 1
	if len(text) >= 8 {
		p.mask = math.MaxUint64
		p.tail = binary.LittleEndian.Uint64([]byte(text[len(text)-8:]))
	}
	return p
}

// at tells whether the pattern stands at i. The record must go on behind it.
func (p *pattern) at(s []byte, i int) bool {
	if i+8 >= len(s) || p.size > 16 || p.size == 0 {
		return p.size > 0 && len(s)-i > p.size && string(s[i:i+p.size]) == p.text
	}
	if binary.LittleEndian.Uint64(s[i:])&p.mask != p.head {
		return false
	}
	return p.size <= 8 || i+p.size < len(s) && binary.LittleEndian.Uint64(s[i+p.size-8:]) == p.tail
}

// field is one key of a fieldTree.
type field struct {
	name    string
	columns []int      // positions of the columns that take the value
	child   *fieldTree // not nil: paths lead deeper
	below   []*field   // all fields under child, at any depth
	dropped bool       // it is known, and no column takes it
}

// add makes column reachable under names.
func (n *fieldTree) add(names []string, column int) {
	if n.index == nil {
		n.index = map[string]int32{}
	}
	at, ok := n.index[names[0]]
	if !ok {
		at = int32(len(n.fields))
		n.index[names[0]] = at
		n.fields = append(n.fields, field{name: names[0]})
	}
	f := &n.fields[at]
	if len(names) == 1 {
		f.columns = append(f.columns, column)
		return
	}
	if f.child == nil {
		f.child = &fieldTree{}
	}
	f.child.add(names[1:], column)
}

// drop makes a field known that no column takes, if columns lead to its object.
func (n *fieldTree) drop(names []string) {
	switch at, known := n.index[names[0]]; {
	case !known && len(names) == 1:
		n.add(names, -1)
		n.fields[len(n.fields)-1] = field{name: names[0], dropped: true}
	case known && len(names) > 1 && n.fields[at].child != nil:
		n.fields[at].child.drop(names[1:])
	}
}

// finish derives the patterns and the rest from the fields.
func (n *fieldTree) finish(columns []schema.Column, refuses bool) {
	n.refuses = refuses
	n.nextField = make([]int32, len(n.fields)+1)
	for i := range n.fields {
		f := &n.fields[i]
		text := ""
		if plain(f.name) {
			text = `"` + f.name + `":`
		}
		p := newPattern(text)
		if f.child == nil && len(f.columns) == 1 {
			p.leaf = int32(f.columns[0])
			p.kind = columns[p.leaf].Type.Kind
		}
		n.patterns = append(n.patterns, p)
		if len(n.fields) > 0 {
			n.nextField[i] = int32((i + 1) % len(n.fields))
		}
		if f.child != nil {
			f.child.finish(columns, refuses)
			for j := range f.child.fields {
				c := &f.child.fields[j]
				f.below = append(append(f.below, c), c.below...)
			}
		}
	}
}

// plain tells whether JSON writes a name without escapes.
func plain(name string) bool {
	raw, escaped, _, fault := decode.RawString([]byte(`"`+name+`"`), 0)
	return fault == "" && !escaped && len(raw) == len(name)
}
