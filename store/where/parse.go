package where

// Parses a condition into a syntax tree.

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// nestingMax is the maximum nesting depth of parentheses and `not`.
const nestingMax = 100

// Error describes a problem in a condition, and its position.
type Error struct {
	Text string // the condition
	At   int    // byte offset of the problem
	Near string // the text at that offset
	What string // the problem, and the expected form
}

func (e *Error) Error() string {
	if e.Near == "" {
		return fmt.Sprintf("condition %q: at its end: %s", e.Text, e.What)
	}
	return fmt.Sprintf("condition %q: character %d, %q: %s", e.Text, utf8.RuneCountInString(e.Text[:e.At])+1, e.Near, e.What)
}

// Parse parses a condition. Errors are of type *Error.
func Parse(text string) (*Node, error) {
	if !utf8.ValidString(text) {
		return nil, &Error{Text: strings.ToValidUTF8(text, "�"), What: "the text is not valid UTF-8"}
	}
	p := &parser{text: text}
	n, err := p.parse()
	if err == nil {
		return n, nil
	}
	// As in SQL, a backslash is an ordinary character. Retry in case it was meant to escape a
	// quote.
	again := &parser{text: text, escapes: true}
	if n, err2 := again.parse(); err2 == nil {
		return n, nil
	}
	return nil, err
}

// parser reads the text sequentially. A character's meaning depends on its context, because an
// unquoted value may contain almost anything, as in /a?b=c&d=(1).
type parser struct {
	text    string
	at      int
	end     int    // offset after the last significant character
	open    string // closing characters of the enclosing lists and parentheses, innermost last
	nested  int
	escapes bool // \' is an escaped quote
}

func (p *parser) fail(at int, format string, args ...any) error {
	near := p.text[at:p.end]
	if i := strings.IndexFunc(near, isSpace); i > 0 {
		near = near[:i]
	}
	return &Error{Text: p.text, At: at, Near: near, What: fmt.Sprintf(format, args...)}
}

func (p *parser) parse() (*Node, error) {
	p.end = len(strings.TrimRightFunc(p.text, func(r rune) bool { return r == ';' || isSpace(r) }))
	p.space()
	if p.word("where") && p.operatorFollows() {
		p.at -= len("where") // it is a column's name
	}
	n, err := p.or()
	if err != nil {
		return nil, err
	}
	p.space()
	if p.at < p.end {
		return nil, p.fail(p.at, "want the end of the condition, `and` or `or`; a string with spaces or quotes needs quotes: 'it''s'")
	}
	return n, nil
}

func (p *parser) or() (*Node, error) { return p.chain(Or, "||", p.and) }

func (p *parser) and() (*Node, error) { return p.chain(And, "&&", p.not) }

func (p *parser) chain(op Op, symbol string, part func() (*Node, error)) (*Node, error) {
	n, err := part()
	if err != nil {
		return nil, err
	}
	args := []*Node{n}
	for p.space(); p.word(string(op)) || p.symbol(symbol); p.space() {
		if n, err = part(); err != nil {
			return nil, err
		}
		args = append(args, n)
	}
	return combine(op, args), nil
}

func combine(op Op, args []*Node) *Node {
	if len(args) == 1 {
		return args[0]
	}
	return &Node{Op: op, Args: args}
}

// comparison puts a literal on the right.
func comparison(left Operand, op Op, right Operand) *Node {
	if left.Literal && !right.Literal && mirrored[op] != "" {
		left, op, right = right, mirrored[op], left
	}
	return &Node{Op: op, Left: left, Values: []Operand{right}}
}

func (p *parser) not() (*Node, error) {
	p.space()
	at := p.at

	// Every recursion of the parser passes through here, so this bounds its stack.
	p.nested++
	if p.nested > nestingMax {
		return nil, p.fail(at, "want at most %d nested parentheses", nestingMax)
	}
	defer func() { p.nested-- }()

	// Before an operator, `not` is the name of a column. The attempt may have consumed it, so the
	// position is reset afterwards.
	switch {
	case p.word("not") && !p.operatorFollows(), p.at == at && !strings.HasPrefix(p.rest(), "!=") && p.symbol("!"):
		inner, err := p.not()
		if err != nil {
			return nil, err
		}
		return &Node{Op: Not, Args: []*Node{inner}}, nil
	}
	p.at = at
	if !p.symbol("(") {
		return p.test()
	}

	// A parenthesis starts either the columns of a row comparison or a group.
	if columns, err := p.tupleColumns(); err != nil {
		return nil, err
	} else if columns != nil {
		return p.tupleTest(columns)
	}

	// Unquoted values inside must know which closing character ends them.
	p.open += ")"
	inner, err := p.or()
	if err != nil {
		return nil, err
	}
	p.open = p.open[:len(p.open)-1]
	p.space()
	if !p.symbol(")") {
		return nil, p.fail(p.at, "want a closing parenthesis")
	}
	return inner, nil
}

// test parses a column and the test that is applied to it.
func (p *parser) test() (*Node, error) {
	left, err := p.left()
	if err != nil {
		return nil, err
	}

	// A column without an operator is a test of its own, but only if nothing else follows it.
	at := p.at
	op, negated, ok := p.operator()
	if !ok {
		p.at = at
		if !p.ends() {
			p.space()
			return nil, p.fail(p.at, "want one of = != < <= > >= in (..), between .. and .., like, contains, is null, is not null after %s",
				left.Text)
		}
		return &Node{Op: Holds, Left: left}, nil
	}

	node := &Node{Op: op, Left: left}
	switch op {
	case IsNull, IsTrue, IsFalse:
	case In:
		node.Values, err = p.list()
	case Between:
		node.Values, err = p.between()
	default:
		var value Operand
		value, err = p.value(string(op))
		node = comparison(left, op, value)
	}
	if err != nil {
		return nil, err
	}

	if negated {
		return &Node{Op: Not, Args: []*Node{node}}, nil
	}
	return node, nil
}

func (p *parser) between() ([]Operand, error) {
	low, err := p.value("between")
	if err != nil {
		return nil, err
	}
	p.space()
	if !p.word("and") {
		return nil, p.fail(p.at, "want between .. and ..")
	}
	high, err := p.value("and")
	return []Operand{low, high}, err
}

// list parses values in parentheses, in brackets, or in neither.
func (p *parser) list() ([]Operand, error) {
	p.space()
	closing := ""
	for _, pair := range []string{"()", "[]", "{}"} {
		if p.symbol(pair[:1]) {
			closing = pair[1:]
		}
	}
	around := p.open
	if closing != "" {
		p.open += closing
	}
	defer func() { p.open = around }()
	var all []Operand
	for {
		v, err := p.item()
		if err != nil {
			return nil, err
		}
		all = append(all, v)
		p.space()
		if p.symbol(",") {
			continue
		}
		if closing != "" && !p.symbol(closing) {
			return nil, p.fail(p.at, "want a comma, or %s at the end of the list", closing)
		}
		return all, nil
	}
}

// operator parses the operator after a column.
func (p *parser) operator() (op Op, negated, ok bool) {
	p.space()
	if op, ok := p.comparison(); ok {
		return op, false, true
	}

	switch {
	case p.word("isnull"):
		return IsNull, false, true
	case p.word("notnull"):
		return IsNull, true, true
	case p.word("is"):
		p.space()
		negated = p.word("not")
		p.space()
		switch {
		case p.word("null"), p.word("none"), p.word("nil"):
			return IsNull, negated, true
		case p.word("true"):
			return IsTrue, negated, true
		case p.word("false"):
			return IsFalse, negated, true
		}
		return "", false, false
	}

	// `not null` is accepted for `is not null`, but `null` alone is not an operator.
	negated = p.word("not")
	p.space()
	for _, op := range []Op{In, Between, Like, ILike, Contains} {
		if p.word(string(op)) {
			return op, negated, true
		}
	}
	return IsNull, negated, negated && p.word("null")
}

// comparison parses =, <, > and their combinations.
func (p *parser) comparison() (Op, bool) {
	// The first match wins, so each symbol precedes those that are its prefixes.
	for _, s := range []struct {
		text string
		op   Op
	}{{"===", Equal}, {"==", Equal}, {"=>", GreaterEqual}, {"=<", LessEqual}, {"=", Equal}, {"≠", NotEqual}, {"≥", GreaterEqual},
		{"≤", LessEqual}} {
		if p.symbol(s.text) {
			return s.op, true
		}
	}

	// A lone < is tried only after <>, and a lone ! is not an operator.
	at := p.at
	for _, s := range []struct {
		first, second string
		both, alone   Op
	}{{"!", "=", NotEqual, ""}, {"<", ">", NotEqual, ""}, {"<", "=", LessEqual, Less}, {">", "=", GreaterEqual, Greater}} {
		if !p.symbol(s.first) {
			continue
		}
		after := p.at
		p.space()
		if p.symbol(s.second) { // also accept > =
			return s.both, true
		}
		p.at = after
		if s.alone != "" {
			return s.alone, true
		}
		p.at = at
	}
	return "", false
}

// operatorFollows reports whether an operator comes next, in which case a keyword such as `not` was
// a column's name. In `not contains = 1`, the column is contains.
func (p *parser) operatorFollows() bool {
	at := p.at
	defer func() { p.at = at }()
	op, _, ok := p.operator()
	return ok && op != Contains
}

// ends reports whether a condition may end here.
func (p *parser) ends() bool {
	at := p.at
	defer func() { p.at = at }()
	p.space()
	return p.at >= p.end || p.closes() || p.word("and") || p.word("or") || p.symbol("&&") || p.symbol("||")
}

// closes reports whether the innermost list or parenthesis ends here.
func (p *parser) closes() bool {
	return p.open != "" && p.at < p.end && p.text[p.at] == p.open[len(p.open)-1]
}

func (p *parser) rest() string { return p.text[p.at:p.end] }

func (p *parser) space() {
	p.at = p.end - len(strings.TrimLeftFunc(p.rest(), isSpace))
}

// isSpace includes zero-width spaces, which often occur in pasted text.
func isSpace(r rune) bool {
	return unicode.IsSpace(r) || r == '\u200b' || r == '\u2060' || r == '\ufeff'
}

// symbol consumes s if it comes next.
func (p *parser) symbol(s string) bool {
	if !strings.HasPrefix(p.rest(), s) {
		return false
	}
	p.at += len(s)
	return true
}

// word consumes w, ignoring case, if it comes next as a complete word.
func (p *parser) word(w string) bool {
	rest := p.rest()
	if len(rest) < len(w) || !strings.EqualFold(rest[:len(w)], w) {
		return false
	}
	if next, _ := utf8.DecodeRuneInString(rest[len(w):]); len(rest) > len(w) && (next == '_' || next == '.' || unicode.IsLetter(next) ||
		unicode.IsDigit(next)) {
		return false
	}
	p.at += len(w)
	return true
}
