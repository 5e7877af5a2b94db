package dialect

// The use of utctime's macros, whose package comment explains why only some calls may use them.

import (
	"slices"
	"strings"

	"nyala/connector/internal/utctime"
)

// plainTokensMax bounds the arguments that are examined, which keeps the time linear.
const plainTokensMax = 48

// extractUnits are the words after EXTRACT that mean the same as a string.
var extractUnits = []string{"epoch", "minute", "hour", "day", "dow", "isodow", "doy", "week", "month", "quarter", "year", "isoyear"}

var (
	comparisons = []string{"<", "<=", ">", ">=", "=", "<>", "!="}
	// operandKeywords are words that an operand follows, so a parenthesis after them does not belong to a call.
	operandKeywords = []string{"select", "where", "having", "qualify", "on", "from", "and", "or", "not", "between", "when", "then", "else"}
	// beforeOperand are the tokens after which a word is a column, and not the end of CASE, a type or an interval.
	beforeOperand = slices.Concat(operandKeywords, comparisons, []string{"distinct", "by", "case", "(", "[", ",", ":", "+", "-", "||"})
)

// useTimeMacros runs after the other rules, and leaves the tokens that they have changed. It must treat
// equal expressions alike, because DuckDB matches those of SELECT and GROUP BY by their text.
func (a *adapter) useTimeMacros() {
	inFilter := a.filters()
	filtersByAlias := a.filtersByTruncation(inFilter)
	for i, t := range a.in {
		switch name := t.name(); {
		case name == "" || a.out[i].Text != t.Text || a.in.At(i-1).Is("."):
			continue
		case name == "date":
			a.useDateMacro(i)
		case isTruncation(t) && (inFilter[i] || filtersByAlias):
			continue // DuckDB skips files by the built-in function
		case utctime.Replaces(name) && a.isPlainCall(i):
			a.replaceWord(i, utctime.Schema+"."+name)
		case t.Is("extract") && a.isPlainCall(i):
			a.useExtractMacro(i)
		}
	}
}

func isTruncation(t Token) bool { return t.name() == "date_trunc" || t.name() == "datetrunc" }

// filters reports for each token whether it is in a WHERE clause or the condition of a join.
func (a *adapter) filters() []bool {
	inFilter, inside := make([]bool, len(a.in)), false
	for i, t := range a.in {
		switch {
		case t.Is("where"), t.Is("on") && !a.in.At(i-1).Is("distinct"):
			inside = true
		case t.isAny(clauses...):
			inside = false
		case t.Is(")") && a.around[i].opener >= 0:
			inside = inFilter[a.around[i].opener]
		}
		inFilter[i] = inside
	}
	return inFilter
}

// filtersByTruncation reports whether a filter names the alias of a date_trunc. An alias that is also the
// name of the truncated column means that column there.
func (a *adapter) filtersByTruncation(inFilter []bool) bool {
	filtered := map[string]bool{}
	for i, t := range a.in {
		if inFilter[i] && t.isName() {
			filtered[strings.ToLower(t.name())] = true
		}
	}
	for i, t := range a.in {
		if !isTruncation(t) || inFilter[i] || !a.isPlainCall(i) {
			continue
		}
		end := a.around[i+1].closer
		alias := a.in.At(end + 1)
		if alias.Is("as") {
			alias = a.in.At(end + 2)
		} else if a.in.At(i - 1).Is(":") {
			alias = a.in.At(i - 2)
		}
		if filtered[strings.ToLower(alias.name())] && !strings.EqualFold(alias.name(), a.in[end-1].name()) {
			return true
		}
	}
	return false
}

// isPlainCall reports whether a name starts a call whose arguments may be repeated, because they have
// no subquery and no other call.
func (a *adapter) isPlainCall(i int) bool {
	if !a.in.At(i + 1).Is("(") {
		return false
	}
	end := a.around[i+1].closer
	if end < 0 || end-i > plainTokensMax || a.namesColumns(i, end) {
		return false
	}
	for k := i + 2; k < end; k++ {
		isCall := a.in[k].isName() && a.in[k+1].Is("(") && !a.in[k].isAny("cast", "from")
		isSubquery := a.in[k].Is("select") || a.in[k].isAny("from", "table") && a.in[k-1].Is("(")
		if isCall || isSubquery || a.in[k].isAny(":=", "=>") {
			return false
		}
	}
	return true
}

// namesColumns reports whether what looks like a call is the name of a table and its columns, as in
// WITH month(m) AS (...).
func (a *adapter) namesColumns(i, end int) bool {
	isDefinition := a.in.At(end+1).Is("as") && a.in.At(end+2).isAny("(", "materialized", "not")
	return isDefinition || a.around[i].inFrom || a.in.At(i-1).isAny("as", "with", "recursive")
}

func (a *adapter) useExtractMacro(i int) {
	unit := a.in[i+2]
	if slices.Contains(extractUnits, unit.Value()) && a.in.At(i+3).Is("from") {
		a.out[i].Text = utctime.Schema + ".date_part"
		if unit.Kind != String {
			a.out[i+2].Text = Quote(unit.Value())
		}
		a.out[i+3] = Token{Kind: Symbol, Text: ","}
	}
}

// useDateMacro replaces date(column), column::date and CAST(column AS date), whose type is at i.
func (a *adapter) useDateMacro(i int) {
	previous, opener := a.in.At(i-1), a.around[i].opener
	switch {
	case a.in.At(i+1).isAny("[", "array"):
		return
	case a.isPlainCall(i) && a.isColumn(i+2, a.around[i+1].closer):
		a.replaceWord(i, utctime.DateCast)
	case previous.Is("::"):
		start := a.around[i].operand
		if a.isColumn(start, i-1) && a.in.At(start-1).isAny(beforeOperand...) {
			a.castByCall(i, utctime.DateCast)
		}
	case previous.Is("as") && a.in.At(opener-1).Is("cast") && a.isColumn(opener+1, i-1):
		a.castByCall(i, utctime.DateCast)
	}
}

// isColumn reports whether the tokens from start until end are names with dots between them, possibly
// in parentheses.
func (a *adapter) isColumn(start, end int) bool {
	if end <= start || end-start > plainTokensMax {
		return false
	}
	if a.in[start].Is("(") && a.in[end-1].Is(")") {
		return a.isColumn(start+1, end-1)
	}
	isName := a.in[start].isName() && !a.in[start].Is("null")
	return isName && (start+1 == end || a.in[start+1].Is(".") && a.isColumn(start+2, end))
}
