package decode

// Detects texts such as "007" and "7" in an integer key, which become the same row.

import "slices"

// keyWidths has the lengths of the texts that an integer key has taken.
//
// Rejecting leading zeros would be simpler. But a producer that pads all its ids to one width gets the
// right rows, and earlier releases accept it. Only texts of different widths can collide.
type keyWidths struct {
	isKey    bool
	shortest int // of all texts; 0 before the first
	padded   int // the longest with a leading zero
}

// newKeyWidths returns one element for each column, or nil if leading zeros are rejected anyway.
func newKeyWidths(o *Options) (all []keyWidths) {
	if o.Lossless() {
		return nil
	}
	for i, c := range o.Schema.Columns {
		all = append(all, keyWidths{isKey: isInteger(c.Type.Kind) && slices.Contains(o.Schema.Key, i)})
	}
	return all
}

// noteWidth sets MixedKey if a text and an earlier one can spell the same number in two ways. It then
// starts again, so that one stray key is reported only once.
func (row *Row) noteWidth(column int, text []byte) {
	w := &row.keyWidths[column]
	if w.shortest == 0 || len(text) < w.shortest {
		w.shortest = len(text)
	}
	if text[0] == '0' && len(text) > 1 {
		w.padded = max(w.padded, len(text))
	}
	if w.shortest < w.padded {
		row.MixedKey = row.Options.Schema.Columns[column].Name
		w.shortest, w.padded = 0, 0
	}
}
