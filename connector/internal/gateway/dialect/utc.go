package dialect

// The use of utctime's macros, whose package comment explains why only some calls may use them.

import (
	"slices"
	"strings"

	"nyala/connector/internal/utctime"
)

// timeMacroCall is the rule for DuckDB's own functions of time.
func (a *adapter) timeMacroCall(c *call) *value {
	if !utctime.Replaces(c.name) || c.suffix != "" {
		return nil
	}
	return a.withTimeMacro(c, a.resultOf(c, c.name))
}

// withTimeMacro returns the call of a macro if that is safe, and else of the built-in function. It must
// treat equal expressions alike, because DuckDB matches those of SELECT and GROUP BY by their text.
func (a *adapter) withTimeMacro(c *call, t Type) *value {
	isCostly := slices.ContainsFunc(c.arguments, func(v *value) bool { return v.cost > 0 })
	skipsFiles := isTruncation(c.name) && (a.scope.isFilter || a.filtersByTruncation)

	v := c.as(c.name, t)
	if !isCostly && !skipsFiles {
		a.cost++
		v = c.as(utctime.Schema+"."+c.name, t)
	}
	v.isTruncation = isTruncation(c.name)
	return v
}

func (a *adapter) toDate(v *value) *value {
	if v.typ != Timestamptz || !v.isColumn {
		return v.castTo(Date)
	}
	return v.wrapped(utctime.DateCast, Date)
}

func isTruncation(function string) bool { return function == "date_trunc" || function == "datetrunc" }

// filtersByTruncation reports whether a WHERE or ON names the alias of a date_trunc, by which DuckDB may
// then skip files. An alias that is also the name of the truncated column means that column there.
func filtersByTruncation(statement items) bool {
	filtered := map[string]bool{}
	noteFilteredNames(statement, false, filtered)

	found := false
	statement.walk(func(level items, i int) {
		arguments := level.at(i + 1).inside
		if !isTruncation(level[i].name()) || len(arguments) == 0 {
			return
		}

		alias := level.at(i + 2)
		if alias.Is("as") {
			alias = level.at(i + 3)
		} else if level.at(i - 1).Is(":") {
			alias = level.at(i - 2)
		}
		isOtherName := !strings.EqualFold(alias.name(), arguments[len(arguments)-1].name())
		found = found || (filtered[strings.ToLower(alias.name())] && isOtherName)
	})
	return found
}

func noteFilteredNames(level items, isFilter bool, names map[string]bool) {
	for i, it := range level {
		switch {
		case it.Is("where"), it.Is("on") && !level.at(i-1).Is("distinct"):
			isFilter = true
		case lengthOfClauseKeyword(level, i) > 0:
			isFilter = false
		case isFilter && it.isName() && !notOperands[it.Value()]:
			names[strings.ToLower(it.name())] = true
		}
		noteFilteredNames(it.inside, isFilter, names)
	}
}
