package dialect

// What the adaptations need to know about a token's surroundings, found in one pass.

import "slices"

// surroundings describes a token by the indexes of others. An index of -1 means none.
type surroundings struct {
	opener  int  // the bracket that encloses it, or that it closes
	closer  int  // the bracket that closes it
	operand int  // the start of the name, call, cast or CASE that ends with it
	commas  int  // the number of commas between the opener and it
	inFrom  bool // it is in a FROM clause, and not in brackets there, except those around a join
}

func outline(s Statement) []surroundings {
	all := make([]surroundings, len(s))
	opener, commas, inFrom := -1, 0, false
	var cases []int // those that have not ended
	for i, t := range s {
		all[i] = surroundings{opener: opener, closer: -1, operand: i, commas: commas, inFrom: inFrom}
		switch {
		case t.isAny("(", "[", "{"):
			if i > 0 && (t.Is("[") || s[i-1].isName() && t.Space == "" || continuesOperand(s, i-1)) {
				all[i].operand = all[i-1].operand
			}
			opener, commas, inFrom = i, 0, inFrom && s.At(i-1).isAny("from", "join", ",", "(")
		case t.isAny(")", "]", "}") && opener >= 0:
			all[opener].closer, all[i].operand = i, all[opener].operand
			opener, commas, inFrom = all[opener].opener, all[opener].commas, all[opener].inFrom
		case t.Is(","):
			commas++
		case i >= 2 && s[i-1].isAny(".", "::"):
			all[i].operand = all[i-2].operand
		case continuesOperand(s, i):
			all[i].operand = all[i-1].operand
		case t.Is("case"):
			cases = append(cases, i)
		case t.Is("end") && len(cases) > 0:
			all[i].operand, cases = cases[len(cases)-1], cases[:len(cases)-1]
		case t.Is("from"):
			isOperator := s.At(i-1).Is("distinct") || s.At(opener-1).isAny("extract", "substring", "trim", "overlay")
			inFrom = inFrom || !isOperator
		case t.isAny(clauses...):
			inFrom = false
		}
	}
	return all
}

// continuesOperand reports whether a word belongs to the call or the cast before it, like OVER in sum(x) OVER w.
func continuesOperand(s Statement, i int) bool {
	word, previous := s[i], s.At(i-1)
	switch {
	case previous.Is(")"):
		return word.isAny("over", "filter", "within")
	case previous.Is("over"):
		return word.isName() && s.At(i-2).Is(")")
	}
	return previous.Is("within") && word.Is("group") || previous.Is("double") && word.Is("precision")
}

// clauses are the keywords that end a FROM clause.
var clauses = []string{
	"select", "values", "where", "group", "having", "window", "qualify", "order", "limit", "offset", "fetch", "for",
	"union", "intersect", "except",
}

// joinWords are the other keywords that can follow a table.
var joinWords = []string{
	"join", "inner", "left", "right", "full", "cross", "natural", "asof", "positional", "semi", "anti", "on", "using", "with",
	"tablesample", "pivot", "unpivot",
}

func (t Token) isAny(texts ...string) bool { return slices.ContainsFunc(texts, t.Is) }

func (t Token) isName() bool { return t.Kind == Word || t.Kind == QuotedName }

// name returns the value of a word or quoted name, and "" for other tokens.
func (t Token) name() string {
	if !t.isName() {
		return ""
	}
	return t.Value()
}
