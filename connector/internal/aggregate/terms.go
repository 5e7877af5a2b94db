package aggregate

// The parser of group_by and aggregate.

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"nyala/store/where"
)

// termsMax bounds the memory of one group.
const termsMax = 32

// Terms are the keys and aggregates of a request, not yet bound to a table.
type Terms struct{ keys, aggregates []term }

type term struct {
	text     string // as written, without the surrounding spaces
	function string // in lower case; empty for a plain column
	args     []string
}

// signature is a function's number of arguments, and an example for messages.
type signature struct {
	args    int
	example string
}

var (
	keyFunctions       = map[string]signature{"": {1, "country"}, "each": {1, "each(tags)"}, "bucket": {2, "bucket(event_time,1m)"}}
	aggregateFunctions = map[string]signature{
		"count": {1, "count or count(x)"}, "sum": {1, "sum(x)"}, "min": {1, "min(x)"}, "max": {1, "max(x)"}, "avg": {1, "avg(x)"},
		"last": {2, "last(x,event_time)"},
	}
)

// Parse reads the values of group_by and of aggregate. Each is a comma-separated list of terms.
func Parse(groupBy, aggregates []string) (t Terms, err error) {
	if t.keys, err = parseLists(groupBy, checkKey); err != nil {
		return t, fmt.Errorf("group_by: %w", err)
	}
	if t.aggregates, err = parseLists(aggregates, checkAggregate); err != nil {
		return t, fmt.Errorf("aggregate: %w", err)
	}
	all := slices.Concat(t.keys, t.aggregates)
	if len(all) == 0 {
		return t, errors.New("group_by and aggregate are empty: want at least one term, such as the aggregate count")
	}
	if len(all) > termsMax {
		return t, fmt.Errorf("group_by and aggregate have more than %d terms", termsMax)
	}
	for i, a := range all {
		if slices.ContainsFunc(all[:i], func(b term) bool { return a.text == b.text }) {
			return t, fmt.Errorf("group_by and aggregate have %q twice: each term names a field of the result, so write it once", a.text)
		}
	}
	return t, nil
}

// parseLists stops after one term more than termsMax.
func parseLists(lists []string, check func(*term) error) (terms []term, err error) {
	for _, list := range lists {
		for list != "" && len(terms) <= termsMax {
			var text string
			text, list = where.CutList(list)
			if text == "" {
				continue
			}
			t, err := parseTerm(text)
			if err == nil {
				err = check(&t)
			}
			if err != nil {
				return nil, fmt.Errorf("%q: %w", text, err)
			}
			terms = append(terms, t)
		}
	}
	return terms, nil
}

func parseTerm(text string) (term, error) {
	if isColumn(text) {
		return term{text: text, args: []string{text}}, nil
	}
	name, rest, _ := strings.Cut(text, "(")
	inner, closed := strings.CutSuffix(rest, ")")
	t := term{text: text, function: strings.ToLower(strings.TrimSpace(name))}
	for inner += ","; inner != "" && len(t.args) < 3; {
		var arg string
		arg, inner = where.CutList(inner)
		t.args, closed = append(t.args, arg), closed && isColumn(arg)
	}
	switch {
	case closed && t.function != "":
		return t, nil
	case strings.Count(text, "(") != strings.Count(text, ")"):
		return t, errors.New("its parentheses do not match")
	}
	return t, errors.New("want one function of columns, and a comma before the next term; for expressions and aliases, use SQL")
}

func isColumn(text string) bool { return !strings.ContainsAny(text, "()") || where.IsWellFormed(text) }

func checkKey(t *term) error {
	s, ok := keyFunctions[t.function]
	if !ok {
		return errors.New("want a column, or bucket(column,interval), or each(list)")
	}
	return s.check(t)
}

// checkAggregate also turns the spellings of a plain count into a count without arguments.
func checkAggregate(t *term) error {
	if strings.EqualFold(t.text, "count") || t.function == "count" && len(t.args) == 1 && (t.args[0] == "*" || t.args[0] == "") {
		t.function, t.args = "count", nil
		return nil
	}
	if t.asksForDistinct() {
		return errors.New("a node cannot aggregate distinct values: use SQL, with nyala sql or the SQL gateway")
	}
	s, ok := aggregateFunctions[t.function]
	if !ok {
		return errors.New("want count, count(x), sum(x), min(x), max(x), avg(x) or last(x,time), where x is a column")
	}
	return s.check(t)
}

// asksForDistinct recognizes count(distinct x), and the names that other systems have for it. A column
// that is itself named distinct is not followed by another word.
func (t *term) asksForDistinct() bool {
	if slices.Contains([]string{"distinct", "count_distinct", "countdistinct", "approx_count_distinct", "uniq"}, t.function) {
		return true
	}
	return t.function != "" && distinctKeyword.MatchString(t.args[0])
}

var distinctKeyword = regexp.MustCompile(`(?i)^distinct\s+\S`)

func (s signature) check(t *term) error {
	if len(t.args) != s.args || slices.Contains(t.args, "") {
		return fmt.Errorf("wrong number of arguments: write it as %s", s.example)
	}
	return nil
}
