package dialect

// Intervals. DuckDB takes 1 month, 30 days and 720 hours for equal. If a statement has both ts + 1 month
// and ts + 30 days, it computes only one of them. So each unit gets a form of its own here.

import (
	"regexp"
	"strings"
)

// intervalUnit is the one part of an interval that is not zero.
type intervalUnit int

const (
	mixedUnits intervalUnit = iota // or unknown ones
	monthUnit
	dayUnit
	timeUnit
)

var oneUnitPattern = regexp.MustCompile(`^[-+]?\d+ *(?i:(mon|y|q|dec|cent|millenn)|(d|w)|[a-z])[a-zA-Z]*$`)

func unitOfText(text string) intervalUnit {
	parts := oneUnitPattern.FindStringSubmatch(text)
	switch {
	case parts == nil:
		return mixedUnits
	case parts[1] != "":
		return monthUnit
	case parts[2] != "":
		return dayUnit
	}
	return timeUnit
}

var intervalUnits = setOf("year years month months day days hour hours minute minutes second seconds week weeks quarter quarters " +
	"millisecond milliseconds microsecond microseconds decade decades century centuries millennium millennia")

// intervalLiteral reads INTERVAL '1 day', and DuckDB's INTERVAL 1 DAY and INTERVAL (n) DAY.
func (a *adapter) intervalLiteral(r *reader) *value {
	r.take()
	first := r.peek(0)
	amount := a.operand(r)

	if unit := r.peek(0); unit.Kind == Word && intervalUnits[unit.Value()] {
		r.take()
		if first.Kind != String {
			amount = a.coerce(amount, Integer).grouped()
		}
		return &value{sql: "(INTERVAL " + amount.sql + " " + unit.Text + ")", typ: Interval, unit: unitOfText("1 " + unit.Text)}
	}
	return a.cast(amount, typeName{name: "interval", typ: Interval})
}

// addInterval applies + or - to a date or timestamp.
func (a *adapter) addInterval(moment *value, operator string, span *value) *value {
	t := commonType(moment.typ, Timestamp)
	signed := span.grouped()
	if operator == "-" {
		signed = span.with("(-"+signed.sql+")", Interval)
	}

	switch {
	case span.unit == monthUnit:
		return infix(signed, "+", moment.grouped(), t).grouped()
	case span.unit == timeUnit:
		return infix(moment.grouped(), "-", signed.with("(-"+signed.sql+")", Interval), t).grouped()
	case span.unit == mixedUnits && t == Timestamptz:
		// For a negative interval, DuckDB adds the hours first, and the months last.
		return a.macro("add_in_order", t, moment, signed)
	}
	return infix(moment.grouped(), "+", signed, t).grouped()
}

func multiplyInterval(span, factor *value) *value {
	span, factor = span.grouped(), factor.grouped()
	product := infix(factor, "*", span, Interval).grouped()
	switch span.unit {
	case monthUnit:
		product = infix(span, "*", factor, Interval).grouped()
	case timeUnit:
		product.sql = "(-(" + factor.sql + " * -" + span.sql + "))"
	}

	if factor.typ.isInteger() {
		product.unit = span.unit
	}
	return product
}

// sumOfIntervals adds the parts separately, because DuckDB cannot add up intervals.
func (a *adapter) sumOfIntervals(c *call) *value {
	if strings.EqualFold(c.distinct, "distinct") {
		return a.reject("sum(DISTINCT ...) of intervals is not supported: add up extract(epoch from ...)")
	}

	a.cost += unrepeatable
	var sums []string
	for _, part := range []string{"months_of", "day", "micros_of"} {
		sums = append(sums, c.write("sum", part+"("+c.first().sql+")"))
	}
	return &value{sql: "interval_of(" + commas(sums) + ")", typ: Interval}
}
