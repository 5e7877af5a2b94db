package rowset

// The formats of a DiskRowSet, and the sizes of their pages.

import "fmt"

// Format determines the bytes that a Writer produces for given rows. Readers accept every Format.
type Format uint8

// The formats. The later ones store a uuid of the key only once, and compress
// a page only if that pays off.
const (
	FirstFormat       Format = iota // as releases up to 0.4.0 write it, with large pages
	LargePages                      // for scans
	SmallPages                      // for reads by key
	LargeDictionaries               // LargePages, with dictionaries for more columns of floats
)

// Valid reports whether this release knows f.
func (f Format) Valid() bool { return f <= LargeDictionaries }

// String implements fmt.Stringer.
func (f Format) String() string {
	if !f.Valid() {
		return fmt.Sprintf("format %d", uint8(f))
	}
	return [...]string{"first format", "large pages", "small pages", "large dictionaries"}[f]
}

// Basic returns the format that has the pages of f, without the dictionaries that only a compaction
// should spend its time on.
func (f Format) Basic() Format {
	if f == LargeDictionaries {
		return LargePages
	}
	return f
}

const (
	// A small page takes about smallPageBytes in the file. Its values have up to smallPageGrowth times
	// as much, because a get must decompress all of them.
	smallPageBytes  = 8 << 10
	smallPageGrowth = 4
	smallDictRows   = 4096 // rows per small page of dictionary ids

	// A page stays uncompressed unless zstd saves 1/savingMin of it. So do the pages of the next
	// incompressibleBytes, without an attempt.
	savingMin           = 16
	incompressibleBytes = 1 << 20
)

// nextPage returns the most rows and bytes of values for a page without a dictionary, which starts at
// this row of the chunk.
func (w *parquetWriter) nextPage(c *writtenChunk, at int) (rows, bytes int) {
	bytes = c.plan.pageBytes
	if w.format == SmallPages {
		bytes = smallPageBytes * min(max(c.ratio, 1), smallPageGrowth)
	}
	switch c.plan.kind {
	case physBool:
		rows = min(8*bytes, bitPageRows)
	case physBytes:
		rows = bytes / 4
	default:
		rows = bytes / c.plan.kind.width()
	}
	if w.sharesKeys(c) {
		rows -= (int(w.rows) + at) % keyBlockRows
	}
	return rows, bytes
}

// compressPage returns the body of a data page as it is stored.
func (w *parquetWriter) compressPage(c *writtenChunk, body []byte) (_ []byte, compressed bool) {
	if w.level == levelNone || len(body) == 0 {
		return body, false
	}
	if c.untried >= len(body) {
		c.untried -= len(body)
		return body, false
	}
	limit := len(body)
	if w.sharesKeys(c) && !c.hold {
		limit /= 2 // the key file would need its own copy
	} else if w.format != FirstFormat {
		limit -= limit / savingMin
	}
	if z := w.compress(body, c.literal); len(z) < limit {
		return z, true
	}
	if w.format != FirstFormat {
		c.untried = min(incompressibleBytes, 32*len(body)) // a nearly empty page says little
	}
	return body, false
}

// dictLimit returns the size at which a dictionary is full. Keys are sorted, so their first rows say
// little about the rest: they may be the versions of one hot key.
func (w *parquetWriter) dictLimit(p *columnPlan) int {
	if p.inKey && (w.format == SmallPages || (w.format.Basic() == LargePages && len(w.schema.Key) == 1)) {
		return 2 * smallPageBytes
	}
	return dictMax
}

// largeDictValues is the most values in a dictionary that only LargeDictionaries keeps. A get must
// decode all of them.
const largeDictValues = 1 << 16

// largeDictLimit returns how many values the dictionary of a chunk of n rows may have, although its
// first page does not pay for it. That is 0 for most chunks.
//
// Prices and measurements often have tens of thousands of values, which a row group repeats several
// times. zstd finds these repeats too, but then takes ten times as long as ids do to read. Integers
// gain nothing, because their deltas are read as fast as ids.
func (w *parquetWriter) largeDictLimit(p *columnPlan, n int) int {
	isFloat := p.kind == physFloat || p.kind == physDouble
	if w.format != LargeDictionaries || !isFloat || p.leaf.parent != nil {
		return 0
	}
	return min(largeDictValues, n/4)
}
