package avro

// A row as JSON, in which package decode finds the values to rescue.

import "nyala/ingest/decode"

// RescueRow rescues what Read has left over of the complete row at an offset.
func (d *Decoder) RescueRow(p *Plan, s []byte, at int) (reason decode.Reason) {
	w := d.newWriter(s, d.rowText[:0])
	w.unlabelled, w.paths = true, p.PathTree
	if _, reason = w.value(p.t, at, 1, d.Hidden()); reason == "" {
		reason = d.RescueObject(p.PathTree, w.out)
	}
	if cap(w.out) <= rowTextMax {
		d.rowText = w.out
	}
	return reason
}

// rowTextMax bounds the memory that a decoder keeps between records.
const rowTextMax = 64 << 10

// misfit skips a value that columns have rejected, if it is rescued.
func (d *Decoder) misfit(reason decode.Reason, p *Plan, s []byte, at int, columns ...int) (next int, _ decode.Reason) {
	if d.Misfit(reason, columns...) {
		return d.skip(p.t, s, at, 1)
	}
	return 0, reason
}

// enter returns a field's label, and moves paths to it. A field that a column reads by an alias is
// written with that name.
func (w *textWriter) enter(f *Field, in *decode.PathTree) []byte {
	w.paths = nil
	if in == nil {
		return f.label
	}
	w.paths = in.Inside[f.Name]
	for _, alias := range w.d.aliasesOf(f) {
		if w.paths == nil && in.Inside[alias] != nil {
			w.paths = in.Inside[alias]
			return labelOf(alias)
		}
	}
	return f.label
}
