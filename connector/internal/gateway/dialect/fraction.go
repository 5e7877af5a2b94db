package dialect

// The search for quoted fractions in comparisons, as in price > '10.005'. Only DuckDB knows the type of the
// other operand, so the gateway decides which of them become numbers.

import (
	"regexp"
	"slices"
	"strings"
)

var fractionPattern = regexp.MustCompile(`^[-+]?(\d*\.\d+|[\d.]+[eE][-+]?\d+)$`)

// Fraction is a string or an argument that looks like a number with a fraction.
type Fraction struct {
	Number string // without its quotes
	At     int    // the index of its token

	before, after int // those of its neighbours, outside any parentheses around it
}

// ComparedFractions returns the fractions that stand beside a comparison, or in a BETWEEN. arguments has a
// literal for each parameter.
func (s Statement) ComparedFractions(arguments []string) (found []Fraction) {
	for i := range s {
		if f, ok := s.fractionAt(i, arguments); ok && f.isCompared(s) {
			found = append(found, f)
		}
	}
	return found
}

func (s Statement) fractionAt(i int, arguments []string) (_ Fraction, ok bool) {
	t := s[i]
	if n := t.ParameterNumber(); n > 0 && strings.HasPrefix(arguments[n-1], "'") {
		t = Token{Kind: String, Text: arguments[n-1]}
	}
	if t.Kind != String {
		return Fraction{}, false
	}

	f := Fraction{Number: strings.TrimSpace(t.Value()), At: i, before: i - 1, after: i + 1}
	for s.At(f.before).Is("(") && s.At(f.after).Is(")") && !s.opensArguments(f.before) {
		f.before, f.after = f.before-1, f.after+1
	}
	return f, fractionPattern.MatchString(f.Number)
}

// opensArguments reports whether the parenthesis at i follows the name of a function, or IN.
func (s Statement) opensArguments(i int) bool {
	previous := s.At(i - 1)
	return previous.isName() && !previous.isAny(operandKeywords...)
}

func (f Fraction) isCompared(s Statement) bool {
	before, after := s.At(f.before), s.At(f.after)
	isRight := before.isAny(comparisons...) || before.isAny("between", "and", "from")
	isLeft := after.isAny(comparisons...) || after.isAny("between", "not", "is")
	return (isLeft || isRight) && !after.Is("::")
}

// Probe returns a statement that has, instead of the fraction, a value that no number can be compared with. DuckDB would
// cast that value for a test of equality, so the comparison becomes <.
func (f Fraction) Probe(s Statement) Statement {
	s = slices.Clone(s)
	s[f.At] = Token{Kind: Number, Text: "(NULL::UUID)", Space: " "}
	for _, operator := range [][]string{{"is", "distinct", "from"}, {"is", "not", "distinct", "from"}, {"="}, {"<>"}, {"!="}} {
		for _, start := range []int{f.before + 1 - len(operator), f.after} {
			if start < 0 || start+len(operator) > len(s) {
				continue
			}
			if tokens := s[start : start+len(operator)]; slices.EqualFunc(tokens, operator, Token.Is) {
				clear(tokens)
				tokens[0] = Token{Kind: Symbol, Text: "<", Space: " "}
			}
		}
	}
	return s
}
