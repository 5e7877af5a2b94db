package json

// The decoder: the walk through a record's objects.

import (
	"fmt"
	"slices"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Decoder decodes JSON records, one object each.
//
// It reads the text once, from front to back, and appends each value to its column. It builds no
// tree: encoding/json takes ten times as long, and every parser that builds a tree at least twice.
type Decoder struct {
	decode.Row
	table []schema.Column // the table's columns
	root  fieldTree       // the fields of a value
	key   fieldTree       // the fields of a tombstone's key
	// the key's fields in a value that says it was deleted; nil without Options.Changes
	deleted *fieldTree
	wanted  int  // number of columns that root fills
	careful bool // never uses run; only tests set it

	scratch []byte // text without escapes, of the record at hand
	name    []byte // a field name without escapes

	unknown bool           // the value at hand has a field to list
	listed  []decode.Field // of the value decoded last
}

// scratchMax bounds the memory that a decoder keeps between records. There is a decoder for each
// partition.
const scratchMax = 64 << 10

// New makes a decoder. The error names everything that is wrong with the options.
func New(o decode.Options) (*Decoder, error) {
	d := &Decoder{table: o.Schema.Columns}
	if err := d.Init(o); err != nil {
		return nil, err
	}
	d.Wants, d.KeyColumn = wants, d.keyColumn
	d.compile()
	return d, nil
}

// wants says what is wanted where a fault does not say so.
var wants = map[decode.Reason]string{
	decode.BadSyntax: "valid JSON",
	decode.NoValue:   "a JSON object",
}

// compile makes the trees of the fields that columns take.
func (d *Decoder) compile() {
	if d.Options.Changes && d.Options.Rules != decode.FirstRules {
		d.deleted = &fieldTree{}
	}
	for i, c := range d.table {
		names := d.Options.Path(i)
		if names == nil {
			continue
		}
		d.root.add(names, i)
		d.wanted++
		if slices.Contains(d.Options.Schema.Key, i) {
			if d.deleted != nil {
				d.deleted.add(names, i)
			}
			d.key.add([]string{c.Name}, i)
			if len(names) > 1 || names[0] != c.Name {
				d.key.add(names, i)
			}
		}
	}
	for _, path := range d.Options.DroppedPaths() {
		d.root.drop(path)
		d.key.drop(path)
	}
	for name, source := range d.Options.Add {
		if source == "key" && d.Options.Edition2() {
			d.key.drop([]string{name}) // keyColumn takes it
		}
	}
	d.root.finish(d.table, d.Options.RefuseUnknownFields)
	if d.Options.Evolve {
		d.root.noteUnknown()
	}
	d.key.finish(d.table, d.Options.RefuseUnknownFields)
	if d.deleted != nil {
		d.deleted.finish(d.table, false)
	}
}

// Value implements decode.Format.
func (d *Decoder) Value(value []byte) (batch.Op, decode.Reason) {
	d.listed = nil
	op, reason := d.value(value)
	d.dropLargeScratch()
	return op, reason
}

// Key implements decode.Format.
func (d *Decoder) Key(key []byte) decode.Reason {
	reason := d.tombstone(key)
	d.dropLargeScratch()
	return reason
}

func (d *Decoder) dropLargeScratch() {
	if cap(d.scratch) > scratchMax {
		d.scratch = nil
	}
}

// value decodes a record's whole value.
func (d *Decoder) value(s []byte) (op batch.Op, reason decode.Reason) {
	i := decode.Space(s, 0)
	if i < len(s) && s[i] == '{' {
		op, reason = d.document(s, i)
	} else if d.Options.Rules == decode.FirstRules {
		return 0, d.Stop(decode.BadSyntax, -1, i, "a JSON object")
	} else {
		op, reason = d.unwrap(s)
	}
	if reason == decode.BadSyntax && d.Options.Rules != decode.FirstRules {
		if got, want := otherFormat(s); got != "" {
			d.Fault = decode.Fault{Column: -1, Got: got, Want: want}
		}
	}
	return op, reason
}

// document decodes the object at i. Nothing may follow it.
func (d *Decoder) document(s []byte, i int) (op batch.Op, reason decode.Reason) {
	n, op := &d.root, d.Options.Op
	if d.deleted != nil && saysDeleted(s, i) {
		n, op = d.deleted, batch.Delete
	}
	next, reason := d.object(s, i, n, 1)
	if n.notes && (d.unknown || reason == decode.OutOfRange) {
		d.unknown, d.listed = false, append(d.list(s, i, n), d.listed...)
	}
	if d.Filled == 0 && d.wanted > 0 && d.Options.Rules != decode.FirstRules && (reason == "" || reason == decode.UnknownField) {
		if got, want := envelope(s, i, n); got != "" {
			d.Fault.Got = got
			return op, d.Stop(decode.Envelope, -1, i, want)
		}
	}
	if reason != "" {
		return op, reason
	}
	if next = decode.Space(s, next); next != len(s) && (d.Options.Rules == decode.FirstRules || !onlyEnd(s[next:])) {
		return op, d.Stop(decode.BadSyntax, -1, next, "nothing behind the object")
	}
	return op, ""
}

// object decodes the object at i into the columns of n. depth counts the object itself.
func (d *Decoder) object(s []byte, i int, n *fieldTree, depth int) (next int, reason decode.Reason) {
	i++
	if i < len(s) && s[i] <= ' ' {
		i = decode.Space(s, i)
	}
	if i < len(s) && s[i] == '}' {
		return i + 1, ""
	}
	last := len(n.fields) // position of the field before; len(n.fields) stands for none
	for {
		var end runEnd
		if i, last, end = d.run(s, i, n, last); end == behindObject {
			return i, ""
		}
		if end == atKey {
			if i < len(s) && s[i] <= ' ' {
				i = decode.Space(s, i) // run takes one space at most behind a comma
			}
			if i, last, reason = d.pair(s, i, n, last, depth); reason != "" {
				return 0, reason
			}
		}
		if i < len(s) && s[i] <= ' ' {
			i = decode.Space(s, i)
		}
		if i >= len(s) {
			return 0, d.Stop(decode.BadSyntax, -1, i, ", or }")
		}
		if s[i] == '}' {
			return i + 1, ""
		}
		if s[i] != ',' {
			return 0, d.Stop(decode.BadSyntax, -1, i, ", or }")
		}
		if i++; i < len(s) && s[i] <= ' ' {
			i = decode.Space(s, i)
		}
	}
}

// pair decodes the key at i and its value into the columns of n. last is the position of the field
// before. The result is the position of this field, or last if no column takes it.
func (d *Decoder) pair(s []byte, i int, n *fieldTree, last, depth int) (next, field int, reason decode.Reason) {
	f := -1
	if len(n.fields) > 0 {
		f = int(n.nextField[last])
		if p := &n.patterns[f]; p.at(s, i) {
			i += p.size
		} else {
			if f, i, reason = d.fieldName(s, i, n); reason != "" {
				return 0, 0, reason
			}
			if f >= 0 {
				n.nextField[last] = int32(f)
			}
		}
	} else if f, i, reason = d.fieldName(s, i, n); reason != "" {
		return 0, 0, reason
	}
	if i < len(s) && s[i] <= ' ' {
		i = decode.Space(s, i)
	}
	if f < 0 {
		next, fault := decode.SkipValue(s, i, depth)
		if d.Options.Rules != decode.FirstRules && (fault != "" || next < len(s) && s[next] > ' ' && s[next] != ',' && s[next] != '}') {
			next, fault = skipUnwanted(s, i, depth)
		}
		if fault != "" {
			return 0, 0, d.Stop(fault, -1, i, "")
		}
		if n.notes && s[i] != 'n' {
			d.unknown = true
		}
		return next, last, ""
	}
	if leaf := n.patterns[f].leaf; leaf >= 0 && d.Columns[leaf].Rows() == d.Above && i < len(s) && s[i] != 'n' {
		// The usual case: one column, which has no value yet, and a value that is not null.
		next, reason = d.cell(s, i, int(leaf), depth)
	} else {
		next, reason = d.field(s, i, &n.fields[f], depth)
	}
	return next, f, reason
}

// fieldName reads a name and the colon behind it. f is -1 if no column takes the field.
func (d *Decoder) fieldName(s []byte, i int, n *fieldTree) (f, next int, reason decode.Reason) {
	if i >= len(s) || s[i] != '"' {
		return 0, 0, d.Stop(decode.BadSyntax, -1, i, "a field name")
	}
	at := i
	name, escaped, i, fault := decode.RawString(s, i)
	if fault != "" {
		return 0, 0, d.Stop(fault, -1, at, "")
	}
	if escaped {
		var ok bool
		if d.name, ok = decode.AppendUnescaped(d.name[:0], name); !ok && d.Options.Rules == decode.FirstRules {
			return 0, 0, d.Stop(decode.BadUTF8, -1, at, "")
		}
		if name = d.name; !ok {
			name = nil // half a surrogate is in no column's name
			if n.notes {
				d.listed = unnamed
			}
		}
	}
	f = -1
	if x, ok := n.index[string(name)]; ok {
		f = int(x)
	} else if n.refuses && (d.deleted == nil || string(name) != deletedField) {
		d.Fault.Got = fmt.Sprintf("an unknown field with a name of %d bytes", len(name))
		return 0, 0, d.Stop(decode.UnknownField, -1, at, "only fields that a column takes")
	}
	if i < len(s) && s[i] != ':' {
		i = decode.Space(s, i)
	}
	if i >= len(s) || s[i] != ':' {
		return 0, 0, d.Stop(decode.BadSyntax, -1, i, ": behind a field name")
	}
	return f, i + 1, ""
}

// field decodes the value at i for the columns of f.
func (d *Decoder) field(s []byte, i int, f *field, depth int) (next int, reason decode.Reason) {
	if f.dropped {
		if next, reason = skipUnwanted(s, i, depth); reason != "" {
			d.Stop(reason, -1, i, "")
		}
		return next, reason
	}
	d.clearField(f)
	if i < len(s) && s[i] == 'n' {
		if decode.LiteralLength(s, i) == 0 {
			return 0, d.Stop(decode.BadSyntax, -1, i, "")
		}
		d.Null(f.columns...)
		for _, b := range f.below {
			d.Null(b.columns...)
		}
		return i + 4, ""
	}
	if f.child == nil && len(f.columns) == 1 {
		return d.cell(s, i, f.columns[0], depth)
	}
	for _, c := range f.columns {
		if next, reason = d.cell(s, i, c, depth); reason != "" {
			return 0, reason
		}
	}
	if f.child != nil {
		if i >= len(s) || s[i] != '{' {
			if d.Options.Rules != decode.FirstRules {
				if next, reason = d.objectInString(s, i, f, depth); next > 0 || reason != "" {
					return next, reason
				}
			}
			return 0, d.Stop(decode.BadType, firstColumn(f), i, "an object on the way to it")
		}
		if depth >= decode.DepthMax {
			return 0, d.Stop(decode.TooDeep, -1, i, "")
		}
		return d.object(s, i, f.child, depth+1)
	}
	return next, ""
}

func firstColumn(f *field) int {
	for _, b := range f.below {
		if len(b.columns) > 0 {
			return b.columns[0]
		}
	}
	return -1
}

// clearField removes the values that f, or a field below it, gave before: if a field comes twice,
// the last one counts, whole.
func (d *Decoder) clearField(f *field) {
	d.ClearColumns(f.columns)
	for _, b := range f.below {
		d.ClearColumns(b.columns)
	}
}
