package sqlshell

// Finds the JSON values that a script compares or sorts without a cast. It follows a value through
// parentheses, CASE, a few functions and an alias, but does not parse SQL.

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"nyala/connector/internal/gateway/dialect"
)

// lookup is a place in a script that reads a JSON value.
type lookup struct {
	text      string
	isCertain bool // otherwise the name may mean something else, or the result may be right
}

func (l lookup) advice() string {
	return fmt.Sprintf("%s is JSON, which DuckDB compares as text or as a rounded number: write (%[1]s)::double for a number, "+
		"or (%[1]s->>'$') for text", l.text)
}

var (
	sqlKeywords  = strings.Fields("select distinct where having qualify on by and or not when then else")
	textTypes    = strings.Fields("varchar text string json")
	orderingOps  = strings.Fields("< <= > >= between like ilike")
	equalityOps  = strings.Fields("= == != <>")
	passingCalls = strings.Fields("coalesce ifnull nullif lower upper trim json_extract any_value first last")
	// orderingCalls order or match all their arguments, and orderingByCalls only those after the first.
	orderingCalls   = strings.Fields("min max greatest least median quantile_disc starts_with ends_with prefix suffix")
	orderingByCalls = strings.Fields("arg_min arg_max argmin argmax min_by max_by")
)

// expression is the tokens from first to last.
type expression struct{ first, last int }

// callOf returns the name of the function of which e is a complete argument, or "".
func (t tokens) callOf(e expression) string {
	opener := t[e.first].opener
	if opener < 0 || !t.isAny(e.first-1, "(", ",", "distinct") || !t.isAny(e.last+1, ")", ",", "as") {
		return ""
	}
	return t.nameAt(opener - 1)
}

// widen returns the largest expression around a JSON value that still has the text of one.
func (t tokens) widen(e expression) expression {
	for {
		opener := t[e.first].opener
		call := t.callOf(e)
		castsToText := (call == "cast" || call == "try_cast") && t.isAny(e.last+2, textTypes...)
		around := t[e.first].inCase
		isResult := t.isAny(e.first-1, "then", "else") && t.isAny(e.last+1, "when", "else", "end")
		switch {
		case e.last+2 < len(t) && (t.at(e.last+1) == "->" || (t.at(e.last+1) == "::" && t.isAny(e.last+2, textTypes...))):
			e.last += 2
		case isResult && around >= 0 && t[around].closer > e.last:
			e = expression{around, t[around].closer}
		case opener < 0 || t[opener].closer == 0:
			return e
		case castsToText, slices.Contains(passingCalls, call), call == "if" && t.at(e.first-1) == ",":
			e = expression{opener - 1, t[opener].closer}
		case opener == e.first-1 && t[opener].closer == e.last+1 && !t.namesFunction(opener-1):
			e = expression{opener, t[opener].closer}
		default:
			return e
		}
	}
}

func (t tokens) namesFunction(i int) bool {
	text := t.at(i)
	return text != "" && text[0] >= 'a' && text[0] <= 'z' && !slices.Contains(sqlKeywords, text)
}

// isCompared reports whether e is ordered, matched, or equated with a constant other than true, false or
// quoted JSON.
func (t tokens) isCompared(e expression) bool {
	before, after := e.first-1, e.last+1
	call := t.callOf(e)
	switch {
	case t.isAny(after, "::", "->>"):
		return false
	case t.at(after) == "is":
		if t.at(after+1) == "not" {
			after++
		}
		return t.at(after+1) == "distinct" && t.isConstant(after+3)
	case t.at(before) == "case" && t.at(after) == "when":
		return t.isConstant(after + 1)
	case call == "in":
		left := t[e.first].opener - 2
		return t.isConstant(left) || (t.at(left) == "not" && t.isConstant(left-1))
	}
	if t.at(after) == "not" {
		after++
	}
	isOrdered := t.isAny(after, orderingOps...) || t.isAny(before, orderingOps...)
	isEquated := (t.isAny(after, equalityOps...) && t.isConstant(after+1)) || (t.isAny(before, equalityOps...) && t.isConstant(before-1))
	isInList := t.at(after) == "in" && t.isConstant(after+2)
	isOrderedByCall := slices.Contains(orderingCalls, call) || (slices.Contains(orderingByCalls, call) && t.at(before) == ",")
	return isOrdered || isEquated || isInList || isOrderedByCall
}

// isConstant reports whether a number starts at token i, or a text that is not a JSON string, object or array.
// It may be in parentheses.
func (t tokens) isConstant(i int) bool {
	for t.at(i) == "(" {
		i++
	}
	text := t.at(i)
	if text == "" {
		return false
	}
	isPlainText := t[i].kind == dialect.String && !strings.ContainsAny(text[1:2], `"{[`)
	return text == "-" || t[i].kind == dialect.Number || isPlainText
}

// isSorted reports whether e is a complete item of ORDER BY.
func (t tokens) isSorted(e expression) bool {
	return t[e.first].clause == "order" && t.isAny(e.first-1, "by", ",") &&
		t.isAny(e.last+1, "", ",", ")", ";", "asc", "desc", "nulls", "limit", "offset")
}

// selectedAs returns the words by which ORDER BY can refer to e, if that is a complete item of SELECT.
func (t tokens) selectedAs(e expression) (alias string, others []string) {
	if t[e.first].clause != "select" || !t.isAny(e.first-1, "select", "distinct", ",") {
		return "", nil
	}
	next := e.last + 1
	if t.at(next) == "as" {
		alias = t.nameAt(next + 1)
	} else if !t.isAny(next, ",", "from") && t.isAny(next+1, ",", "from") {
		alias = t.nameAt(next)
	} else if !t.isAny(next, ",", "from") {
		return "", nil
	}
	return alias, []string{strconv.Itoa(t[e.first].item), "all"}
}

// lookupFinder searches the statements of a script, one at a time.
type lookupFinder struct {
	script dialect.Statement
	tokens
	columns   []string          // the JSON columns, in lower case
	relations map[string]bool   // the names in FROM, which a word before a dot may also mean
	selected  map[string]lookup // by its alias or position, as ORDER BY names it
	aliases   map[string]lookup
	isGrouped bool
	found     []lookup
}

// comparedLookups returns the lookups that a script compares or sorts without a cast.
func comparedLookups(script dialect.Statement, tables []jsonTable) []lookup {
	if len(tables) == 0 {
		return nil
	}
	f := &lookupFinder{script: script, tokens: tokensOf(script)}
	for _, t := range tables {
		for _, name := range slices.Concat(t.columns, t.maps) {
			f.columns = append(f.columns, strings.ToLower(name))
		}
	}

	for first := 0; first < len(f.tokens); {
		end := first + 1
		for end < len(f.tokens) && f.at(end-1) != ";" {
			end++
		}
		f.search(first, end)
		first = end
	}
	return f.found
}

// search finds the lookups of the statement that has the tokens [first, end).
func (f *lookupFinder) search(first, end int) {
	f.relations = map[string]bool{}
	f.selected, f.aliases = map[string]lookup{}, map[string]lookup{}
	f.isGrouped = false
	for i, t := range f.tokens[first:end] {
		f.isGrouped = f.isGrouped || t.text == "group"
		if t.clause == "from" && !f.isAny(first+i-1, "on", "and", "or", "=") {
			f.relations[f.nameAt(first+i)] = true
		}
	}
	for i := first; i < end; i++ {
		e := expression{i, i}
		if l, ok := f.lookupAt(i); ok {
			f.check(l, f.widen(e))
		} else if l, ok := f.selected[f.nameAt(i)]; ok && f.isSorted(e) {
			f.check(l, e)
		} else if l, ok := f.aliases[f.nameAt(i)]; ok && f.at(i-1) != "as" {
			f.check(lookup{text: l.text}, f.widen(e)) // outside ORDER BY, a column of that name comes first
		}
	}
}

// lookupAt returns the lookup that starts at token i.
func (f *lookupFinder) lookupAt(i int) (_ lookup, ok bool) {
	path := f.tokens[i].path
	column := slices.IndexFunc(path, func(name string) bool { return slices.Contains(f.columns, name) })
	if column < 0 {
		return lookup{}, false
	}

	// With a dot or a bracket, the token is the complete lookup. The column alone needs an arrow or a call.
	e := expression{i, i}
	hasDot := column < len(path)-1
	if !hasDot && !f.tokens[i].hasSubscript() {
		switch {
		case f.at(i+1) == "->" && i+2 < len(f.tokens):
			e.last = i + 2
		case f.callOf(e) == "json_extract":
			e = f.widen(e)
		default:
			return lookup{}, false
		}
	}

	mayBeRelation := hasDot && f.relations[path[column]]
	return lookup{text: f.script[f.tokens[e.first].start:f.tokens[e.last].end].String(), isCertain: !mayBeRelation}, true
}

// check reports l if e, which has its value, is compared or sorted. Groups are mostly sorted by their
// labels, for which the order of text is right.
func (f *lookupFinder) check(l lookup, e expression) {
	switch alias, others := f.selectedAs(e); {
	case f.isCompared(e):
		f.found = append(f.found, l)
	case f.isSorted(e):
		f.found = append(f.found, lookup{text: l.text, isCertain: l.isCertain && !f.isGrouped})
	case alias != "":
		f.aliases[alias] = l
		others = append(others, alias)
		fallthrough
	default:
		for _, name := range others {
			f.selected[name] = l
		}
	}
}
