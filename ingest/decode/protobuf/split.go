package protobuf

// Batches: a repeated field of messages.

import (
	"nyala/ingest/decode"
	"nyala/store/batch"
)

// SplitArrays implements decode.ArraySplitter.
func (d *Decoder) SplitArrays(data []byte, to *decode.Batches) decode.Reason {
	d.last = nil
	if d.Options.Given.LengthPrefixed && d.Options.Rows == decode.WholeValue {
		return d.splitPrefixed(data, to)
	}
	r, body, reason := d.openValue(data)
	if reason != "" {
		return reason
	}
	return d.split(r, body, len(data)-len(body), 0, to)
}

// split splits the array of a level in a message, whose body is at a position in the value.
func (d *Decoder) split(r *root, body []byte, at, level int, to *decode.Batches) decode.Reason {
	m := r.message
	path := to.Arrays[level]
	depth := d.depth
	used := d.used
	for i, name := range path {
		f := m.byName(name)
		last := i == len(path)-1
		if f == nil || f.message == nil || f.repeated != last {
			break
		}
		slots, reason := d.scan(m, body, false)
		if reason == "" && last {
			d.depth, d.used = depth, used // releases all slots
			return d.splitField(r, valuesOf(f, body, &slots[f.slot]), at, level+1, to)
		}
		var inner value
		if reason == "" {
			inner, reason = d.single(f, body, &slots[f.slot])
		}
		if reason != "" {
			return d.finish(reason, at)
		}
		m = f.message
		body = inner.b
		at = at + int(slots[f.slot].from)
	}
	return d.NoArray("a message "+m.name+" without repeated messages there", at)
}

// splitField adds the values of a field of r to a level.
func (d *Decoder) splitField(r *root, all values, at, level int, to *decode.Batches) (reason decode.Reason) {
	if r.element == nil {
		r.element = &root{binding: &binding{message: all.field.message}, unbound: true}
	}
	for reason == "" && all.next() {
		e := decode.Element{Bytes: all.b, At: at + all.at - len(all.b), Type: r.element}
		if level < len(to.Arrays) {
			reason = d.split(r.element, e.Bytes, e.At, level, to)
		}
		if reason == "" {
			reason = to.Add(level, e)
		}
	}
	return reason
}

// ReadElement implements decode.ArraySplitter.
func (d *Decoder) ReadElement(e *decode.Element) (batch.Op, decode.Reason) {
	d.last = e.Type.(*root)
	if d.last.unbound {
		d.last.binding = d.bindValue(d.last.message)
		d.last.unbound = false
	}
	d.begin(e.Bytes)
	return d.readRow(d.last, e.Bytes, e.Bytes)
}
