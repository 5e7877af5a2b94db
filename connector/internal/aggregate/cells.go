package aggregate

// Values of any type, in a form that is quick to compare.

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// A value of at most 8 bytes is handled as its code: an int64 with the same order. All NaNs have one
// code, which is above that of infinity. Wider values are handled as their bytes.

const negativeZeroCode = -1

func isWide(t schema.Type) bool { return t.Layout() == schema.Bytes || t.Layout() == schema.Fixed16 }

// flipNegative converts between the bits of a float64 and its code, in both directions.
func flipNegative(bits int64) int64 { return bits ^ int64(uint64(bits>>63)>>1) }

func floatCode(f float64) int64 {
	if math.IsNaN(f) {
		f = math.NaN()
	}
	return flipNegative(int64(math.Float64bits(f)))
}

// codesOf returns the codes of a column that is not wide. They alias the column or scratch. The code
// of a null is arbitrary.
func codesOf(c *batch.Column, scratch *[]int64) []int64 {
	if c.Type.Layout() == schema.Fixed8 && c.Type.Kind != schema.Float64 {
		return c.Int64s()
	}
	codes := resized(scratch, c.Rows)
	switch {
	case c.Type.Kind == schema.Float64:
		for i, f := range c.Float64s() {
			codes[i] = floatCode(f)
		}
	case c.Type.Kind == schema.Float32:
		for i, f := range c.Float32s() {
			codes[i] = floatCode(float64(f))
		}
	case c.Type.Layout() == schema.Fixed4:
		for i, v := range c.Int32s() {
			codes[i] = int64(v)
		}
	default:
		for i := range codes {
			codes[i] = c.Int(i)
		}
	}
	return codes
}

// equateZeros makes the codes of -0 and 0 equal, if the column has floats.
func equateZeros(c *batch.Column, codes []int64) {
	if !isFloat(c.Type) {
		return
	}
	for i, code := range codes {
		if code == negativeZeroCode {
			codes[i] = 0
		}
	}
}

// resized returns n elements of a scratch slice, with arbitrary values.
func resized[T any](scratch *[]T, n int) []T {
	*scratch = slices.Grow((*scratch)[:0], n)[:n]
	return *scratch
}

// extended returns s with zero values appended, up to a length of n.
func extended[T any](s []T, n int) []T { return append(s, make([]T, n-len(s))...) }

// wideAt returns the bytes of a row of a wide column.
func wideAt(c *batch.Column, row int) []byte {
	if c.Offsets != nil {
		return c.Bytes(row)
	}
	return c.Values[row*16 : row*16+16]
}

// cells is a list of non-null values of one type.
type cells struct {
	typ   schema.Type
	wide  bool
	codes []int64  // unless wide
	texts [][]byte // if wide
	text  int64    // the capacity of all texts
	spare []byte   // memory for the next calls of setTextOnce
}

func newCells(t schema.Type) cells { return cells{typ: t, wide: isWide(t)} }

func (c *cells) grow(n int) {
	if c.wide {
		c.texts = extended(c.texts, n)
	} else {
		c.codes = extended(c.codes, n)
	}
}

// setText copies a wide value.
func (c *cells) setText(i int32, v []byte) {
	c.text -= int64(cap(c.texts[i]))
	c.texts[i] = append(c.texts[i][:0], v...)
	c.text += int64(cap(c.texts[i]))
}

// textChunkBytes is the most memory that setTextOnce allocates ahead.
const textChunkBytes = 32 << 10

// setTextOnce is setText for a value that will not change. Short ones share an allocation.
func (c *cells) setTextOnce(i int32, v []byte) {
	if len(v) > textChunkBytes/16 {
		c.setText(i, v)
		return
	}
	if len(v) > len(c.spare) {
		c.spare = make([]byte, max(len(v), min(int(c.text), textChunkBytes), 256))
		c.text += int64(len(c.spare))
	}
	n := copy(c.spare, v)
	c.texts[i], c.spare = c.spare[:n:n], c.spare[n:]
}

func (c *cells) compareTexts(a, b []byte) int {
	if c.typ.Kind == schema.Decimal {
		return schema.CompareDecimal128(a, b)
	}
	if c.typ.Kind == schema.JSON {
		return compareJSON(a, b)
	}
	return bytes.Compare(a, b)
}

func (c *cells) compare(i, j int32) int {
	if c.wide {
		return c.compareTexts(c.texts[i], c.texts[j])
	}
	return cmp.Compare(c.codes[i], c.codes[j])
}

func (c *cells) value(i int32) schema.Value {
	switch {
	case c.typ.IsDecimal128():
		return schema.DecimalOfBytes(c.texts[i])
	case c.wide:
		return schema.Value{Bytes: c.texts[i]}
	case isFloat(c.typ):
		return schema.Value{Float: math.Float64frombits(uint64(flipNegative(c.codes[i])))}
	}
	return schema.Value{Int: c.codes[i]}
}
