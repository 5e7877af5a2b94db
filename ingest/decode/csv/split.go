package csv

// Batches: several lines in one record.

import (
	"nyala/ingest/decode"
	"nyala/store/batch"
)

// Split implements decode.Splitter.
//
// Deprecated: use [Decoder.SplitArrays] and [Decoder.ReadElement].
func (d *Decoder) Split(value []byte, add func([]byte, int) decode.Reason) decode.Reason {
	return decode.SplitOneArray(d, value, add)
}

// Element implements decode.Splitter.
func (d *Decoder) Element(b []byte) (batch.Op, decode.Reason) { return decode.ReadOneElement(d, b) }

// SplitArrays implements decode.ArraySplitter.
func (d *Decoder) SplitArrays(data []byte, to *decode.Batches) decode.Reason {
	row, reason := d.firstRow(data)
	for found := true; found && reason == ""; {
		end := row.End()
		if end.Fault != "" {
			return d.checkShape(d.last, end)
		}
		reason = to.Add(1, decode.Element{Bytes: data[row.Rest:end.Rest], At: row.Rest})
		row, found = d.line(data, end.Rest)
	}
	return reason
}

// ReadElement implements decode.ArraySplitter.
func (d *Decoder) ReadElement(e *decode.Element) (batch.Op, decode.Reason) {
	row, _ := d.line(e.Bytes, 0)
	return d.Options.Op, d.fill(d.last, row)
}
