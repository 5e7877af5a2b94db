package avro

// Batches: an array of records.

import (
	"slices"

	"nyala/ingest/decode"
	"nyala/store/batch"
)

// arrayAt identifies an array of a batch. A recursive type can be at several levels.
type arrayAt struct {
	t     *Type
	level int
}

// SplitArrays implements decode.ArraySplitter.
func (d *Decoder) SplitArrays(s []byte, to *decode.Batches) decode.Reason {
	d.fields = nil
	p, frame, reason := d.values.For(s)
	if reason != "" {
		return reason
	}
	next, reason := splitter{d, p, s, to}.splitAt(p.t, to.Arrays[0], 0, frame.At)
	if reason == "" && next != len(s) {
		return d.Stop(decode.BadSyntax, -1, next, "nothing after the last field"+wasItThisSchema)
	}
	return reason
}

// splitter splits the value s.
type splitter struct {
	*Decoder
	plan *valuePlan
	s    []byte
	to   *decode.Batches
}

// splitAt splits the array of a level, at a path in a value of type t. It returns the position after
// the value.
func (d splitter) splitAt(t *Type, path []string, level, at int) (next int, reason decode.Reason) {
	if t, at, reason = d.Branch(t, d.s, at); reason != "" || t.Kind == Null {
		return at, reason
	}
	if len(path) == 0 {
		return d.splitArray(t, level+1, at)
	}
	if !t.hasField(path[0]) {
		got := "an Avro " + kinds[t.Kind].name + " without that field"
		if t.Kind != Record {
			return 0, d.NoArray(got, at)
		}
		reason = d.to.Lacks(level, got, at)
	}
	for i := 0; i < len(t.Fields) && reason == ""; i++ {
		if f := &t.Fields[i]; f.Name == path[0] || slices.Contains(f.aliases, path[0]) {
			at, reason = d.splitAt(f.Type, path[1:], level, at)
		} else {
			at, reason = d.Skip(f.Type, d.s, at)
		}
	}
	return at, reason
}

// splitArray adds the items of an array to a level.
func (d splitter) splitArray(t *Type, level, at int) (int, decode.Reason) {
	if t.Kind != Array {
		return 0, d.NoArray("an Avro "+kinds[t.Kind].name, at)
	}
	items := d.plan.elements[arrayAt{t: t, level: level}]
	if items == nil {
		if len(rowTypes(t.items)) == 0 {
			return 0, d.NoArray("an Avro array of "+kinds[t.items.Kind].name, at)
		}
		items = &valuePlan{t: t.items}
		d.plan.elements[arrayAt{t: t, level: level}] = items
	}
	return d.eachItem(t, d.s, at, func(_ []byte, at int) (next int, reason decode.Reason) {
		if level < len(d.to.Arrays) {
			next, reason = d.splitAt(t.items, d.to.Arrays[level], level, at)
		} else {
			next, reason = d.Skip(t.items, d.s, at)
		}
		if reason == "" {
			reason = d.to.Add(level, decode.Element{Bytes: d.s[at:next], At: at, Type: items})
		}
		return next, reason
	})
}

// ReadElement implements decode.ArraySplitter.
func (d *Decoder) ReadElement(e *decode.Element) (batch.Op, decode.Reason) {
	p := e.Type.(*valuePlan)
	if p.records == nil {
		p.records = d.planRows(p.t)
	}
	return d.readRow(p, e.Bytes, 0)
}
