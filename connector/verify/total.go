package verify

// The total of one column of one row.

import (
	"bytes"
	"math"
	"math/bits"
	"slices"

	"nyala/store/schema"
)

// total is a stored value, and what the records make of it. It does not use schema.Column.Combine: a
// check must not share the arithmetic that it checks, and a sum may overflow in another order.
type total struct {
	stored schema.Value
	want   schema.Value // of the applied records; for the rule first, one of the possible values

	// Of a sum.
	terms     int64
	magnitude float64 // the sum of the terms' absolute values
	open      extent  // of the records in flight
	reach     extent  // of all records, whatever became of them

	// Of the other rules.
	offered bool     // a record that can have won has the stored value
	tied    bool     // the order of the stored value and another is not known
	sources []uint32 // those that have had their first value
	decided bool     // the row had its first value before the records

	timed *timedTotal // replaces all other fields if the column has By
}

// extent has the lowest and the highest sum of any subset of some numbers.
type extent struct{ low, high float64 }

func (e *extent) add(v float64) { e.low, e.high = e.low+min(v, 0), e.high+max(v, 0) }

// roundoff is twice the relative error of one addition of floats. So n terms that are added in two
// orders differ by at most n * roundoff * magnitude (Higham, Accuracy and Stability of Numerical
// Algorithms, section 4.2).
const roundoff = 0x1p-52

func newTotal(stored schema.Value) total {
	stored.Bytes = bytes.Clone(stored.Bytes)
	return total{stored: stored, want: schema.Null}
}

// reset forgets the records so far, because one has set or deleted the value.
func (t *total) reset() { *t = total{stored: t.stored, want: schema.Null, reach: t.reach} }

// measure notes how far a value can have moved a sum.
func (t *total) measure(c *totalColumn, given schema.Value) {
	if c.Merge == schema.MergeSum {
		t.reach.add(approximate(given))
	}
}

// start takes the value that the row had before the records.
func (t *total) start(c *totalColumn, earlier schema.Value, d *digest) {
	t.measure(c, earlier)
	if !earlier.Null {
		t.combine(c, earlier, d, false)
		t.decided = true
	}
}

// combine adds a record's value, which is not null. Replayed records are read in any order.
func (t *total) combine(c *totalColumn, given schema.Value, d *digest, replayed bool) {
	switch c.Merge {
	case schema.MergeSum:
		t.addTerm(given, d.open)
		return
	case schema.MergeFirst:
		if t.offered || t.decided || slices.Contains(t.sources, d.source) {
			return
		}
		if !d.open && !replayed {
			t.sources = append(t.sources, d.source)
		}
	default:
		t.tied = t.tied || tied(given, t.stored)
	}
	t.offered = t.offered || schema.Compare(c.Type, given, t.stored) == 0
	if !d.open && beats(c.Column, given, t.want) {
		given.Bytes = append(t.want.Bytes[:0], given.Bytes...)
		t.want = given
	}
}

func (t *total) addTerm(given schema.Value, open bool) {
	t.terms++
	t.magnitude += math.Abs(approximate(given))
	if open {
		t.open.add(approximate(given))
	} else {
		t.want = plus(t.want, given)
	}
}

// beats reports whether a merge of given would replace the other value.
func beats(c *schema.Column, given, other schema.Value) bool {
	if given.Null || other.Null {
		return !given.Null
	}
	order := schema.Compare(c.Type, given, other)
	return c.Merge == schema.MergeMin && order < 0 || c.Merge == schema.MergeMax && order > 0
}

// check reports whether the records can have left the stored value. If it is imprecise, a wrong value
// might have passed too.
func (t *total) check(c *totalColumn) (possible, imprecise bool) {
	if c.Merge == schema.MergeSum {
		return t.checkSum(c)
	}
	if t.timed != nil {
		return t.timed.check(c)
	}
	beaten := beats(c.Column, t.want, t.stored) && !tied(t.want, t.stored)
	return (t.offered || t.stored.Null) && !beaten, t.tied
}

// checkSum counts null as 0, which may have been the column's default.
func (t *total) checkSum(c *totalColumn) (possible, imprecise bool) {
	if !finite(t.magnitude) {
		return true, true
	}
	rounded := t.open.high - t.open.low
	if c.Type.Kind == schema.Float64 {
		rounded = t.magnitude
	}
	excess, slack := approximate(minus(t.stored, t.want)), float64(t.terms)*roundoff*rounded
	return t.open.low-slack <= excess && excess <= t.open.high+slack, false
}

func finite(v float64) bool { return math.Abs(v) <= math.MaxFloat64 }

// halves returns an integer or an unscaled decimal in two's complement.
func halves(v schema.Value) (high, low uint64) { return uint64(v.High + v.Int>>63), uint64(v.Int) }

// plus adds two numbers of any one type. It wraps at 128 bits, which does not affect a total that fits.
func plus(a, b schema.Value) schema.Value {
	aHigh, aLow := halves(a)
	bHigh, bLow := halves(b)
	low, carry := bits.Add64(aLow, bLow, 0)
	return schema.Value{Int: int64(low), High: int64(aHigh + bHigh + carry + low>>63), Float: a.Float + b.Float}
}

func minus(a, b schema.Value) schema.Value {
	complement := schema.Value{Int: ^b.Int, High: -b.High, Float: -b.Float}
	return plus(plus(a, complement), schema.Value{Int: 1})
}

// approximate converts a number of any type to a float. A decimal stays unscaled.
func approximate(v schema.Value) float64 { return float64(v.High)*0x1p64 + float64(v.Int) + v.Float }
