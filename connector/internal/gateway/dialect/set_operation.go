package dialect

// UNION, INTERSECT and EXCEPT, and the types that their columns have in common.

import (
	"fmt"
	"slices"
)

// These are the types of a column of SELECT that has a literal without a type, until a set operation
// or the client needs another.
const (
	nullType   Type = "NULL"
	quotedType Type = "QUOTED"
)

// operandQuery is one of the queries of a set operation.
type operandQuery struct {
	sql      string
	result   relation
	operator string // that follows it
}

// setOperation adapts queries with UNION and the like between them, and the ORDER BY and LIMIT after them.
func (a *adapter) setOperation(r *reader, defineItself func(relation)) (string, relation) {
	var operands []operandQuery
	var result relation
	var ending items

	for !r.isDone() {
		var part items
		part, r.rest = r.rest.cut(setOperations...)
		if r.isDone() {
			part, ending = part.cut("order", "limit", "offset", "fetch")
		}
		var o operandQuery
		o.sql, o.result = a.selection(part)

		if operands == nil {
			result = o.result
		} else {
			result = united(result, o.result)
		}
		if operands == nil && defineItself != nil {
			defineItself(result)
		}

		o.operator = spaced(r.take().Text, r.takeAll("all", "distinct"))
		if r.accept("by", "name") {
			o.operator += " BY NAME"
			result = relation{isOpen: true}
		}
		operands = append(operands, o)
	}

	var texts []string
	for _, o := range operands {
		texts = append(texts, a.converted(o, result), o.operator)
	}
	endingSQL, _ := a.selection(ending)
	return spaced(append(texts, endingSQL)...), result
}

func united(first, second relation) relation {
	first.columns = slices.Clone(first.columns)
	for i, c := range first.columns {
		other := second.typeAt(i)
		switch {
		case other == nullType || (other == quotedType && c.Type != nullType):
			continue
		case c.Type == nullType || c.Type == quotedType:
			first.columns[i].Type = other
		default:
			first.columns[i].Type = commonType(c.Type, other)
		}
	}
	return first
}

// converted casts the columns of a query where DuckDB would choose another common type. It would drop
// decimals to keep all digits of a sum, and turn numbers into text beside a quoted literal.
func (a *adapter) converted(o operandQuery, common relation) string {
	if o.result.isOpen || common.isOpen || len(o.result.columns) != len(common.columns) {
		return o.sql
	}

	texts := make([]string, len(o.result.columns))
	needsCast := false
	for i, c := range o.result.columns {
		v, to := &value{sql: fmt.Sprintf("#%d", i+1), typ: c.Type}, common.columns[i].Type
		precision, _ := to.digits()
		isMisread := (to.isDecimal() && precision == wideDigits) || to == Real
		isQuoted := c.Type == quotedType && a.isEdition2 && to != Text && to != Unknown

		if c.Type != to && c.Type != nullType && (isMisread || isQuoted) {
			needsCast = true
			if to == Real {
				v = v.toReal()
			}
			v = v.castTo(to)
		}
		texts[i] = v.sql + " AS " + QuoteName(c.Name)
	}

	if !needsCast {
		return o.sql
	}
	return "SELECT " + commas(texts) + " FROM (" + o.sql + ")"
}

// withoutLiterals gives the columns of literals the types that they have in DuckDB.
func (r relation) withoutLiterals() relation {
	r.columns = slices.Clone(r.columns)
	for i, c := range r.columns {
		switch c.Type {
		case nullType:
			r.columns[i].Type = Integer
		case quotedType:
			r.columns[i].Type = Text
		}
	}
	return r
}
