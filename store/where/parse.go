package where

// Text becomes a tree.

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// nestedMost is how deep parentheses and `not` may nest.
const nestedMost = 100

// Error says what is wrong with a condition, and where.
type Error struct {
	Text string // the condition
	At   int    // of what is wrong, in bytes
	Near string // what stands there
	What string // what is wrong, and what is right
}

func (e *Error) Error() string {
	if e.Near == "" {
		return fmt.Sprintf("condition %q: at its end: %s", e.Text, e.What)
	}
	return fmt.Sprintf("condition %q: character %d, %q: %s", e.Text, utf8.RuneCountInString(e.Text[:e.At])+1, e.Near, e.What)
}

// Parse reads a condition. An error is an *Error.
func Parse(text string) (*Node, error) {
	if !utf8.ValidString(text) {
		return nil, &Error{Text: strings.ToValidUTF8(text, "�"), What: "the text is not valid UTF-8"}
	}
	p := &parser{text: text}
	n, err := p.whole()
	if err == nil {
		return n, nil
	}
	// A backslash is a character like any other, as in SQL, but for those who escape a quote with
	// it.
	again := &parser{text: text, escapes: true}
	if n, err2 := again.whole(); err2 == nil {
		return n, nil
	}
	return nil, err
}

// parser reads a text from front to back. What a character means depends on what stands before it:
// a value without quotes has almost any, as /a?b=c&d=(1).
type parser struct {
	text    string
	at      int
	end     int    // behind the last character that counts
	open    string // the closing characters of lists and parentheses around, the innermost last
	nested  int
	escapes bool // \' is a quote within a text
}

func (p *parser) fail(at int, format string, args ...any) error {
	near := p.text[at:p.end]
	if i := strings.IndexFunc(near, isSpace); i > 0 {
		near = near[:i]
	}
	return &Error{Text: p.text, At: at, Near: near, What: fmt.Sprintf(format, args...)}
}

func (p *parser) whole() (*Node, error) {
	p.end = len(strings.TrimRightFunc(p.text, func(r rune) bool { return r == ';' || isSpace(r) }))
	if p.space(); p.word("where") && p.symbolOrWord() {
		p.at -= len("where") // a column of that name
	}
	n, err := p.or()
	if err != nil {
		return nil, err
	}
	if p.space(); p.at < p.end {
		return nil, p.fail(p.at, "want nothing more, or and, or or; a text with spaces or quotes needs quotes: 'it''s'")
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
	if len(args) == 1 {
		return n, nil
	}
	return &Node{Op: op, Args: args}, nil
}

func (p *parser) not() (*Node, error) {
	p.space()
	at := p.at
	if p.nested++; p.nested > nestedMost {
		return nil, p.fail(at, "want at most %d parentheses within each other", nestedMost)
	}
	defer func() { p.nested-- }()
	switch {
	case p.word("not") && !p.symbolOrWord(), p.at == at && !strings.HasPrefix(p.rest(), "!=") && p.symbol("!"):
		n, err := p.not()
		if err != nil {
			return nil, err
		}
		return &Node{Op: Not, Args: []*Node{n}}, nil
	}
	if p.at = at; !p.symbol("(") {
		return p.test()
	}
	p.open += ")"
	n, err := p.or()
	if err != nil {
		return nil, err
	}
	p.open = p.open[:len(p.open)-1]
	if p.space(); !p.symbol(")") {
		return nil, p.fail(p.at, "want a closing parenthesis")
	}
	return n, nil
}

// test reads a column with what is asked of it.
func (p *parser) test() (*Node, error) {
	left, err := p.left()
	if err != nil {
		return nil, err
	}
	at := p.at
	op, negated, ok := p.operator()
	if !ok {
		if p.at = at; !p.ends() {
			p.space()
			return nil, p.fail(p.at, "want one of = != < <= > >= in (..), between .. and .., like, is null, is not null behind %s", left.Text)
		}
		return &Node{Op: Holds, Left: left}, nil
	}
	n := &Node{Op: op, Left: left}
	switch op {
	case IsNull, IsTrue, IsFalse:
	case In:
		n.Values, err = p.list()
	case Between:
		n.Values, err = p.between()
	default:
		var v Operand
		v, err = p.value(string(op))
		n.Values = []Operand{v}
	}
	if err != nil {
		return nil, err
	}
	if negated {
		return &Node{Op: Not, Args: []*Node{n}}, nil
	}
	return n, nil
}

func (p *parser) between() ([]Operand, error) {
	low, err := p.value("between")
	if err != nil {
		return nil, err
	}
	if p.space(); !p.word("and") {
		return nil, p.fail(p.at, "want between .. and ..")
	}
	high, err := p.value("and")
	return []Operand{low, high}, err
}

// list reads values in parentheses, in brackets, or in neither.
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
		if p.space(); p.symbol(",") {
			continue
		}
		if closing != "" && !p.symbol(closing) {
			return nil, p.fail(p.at, "want a comma, or %s at the end of the list", closing)
		}
		return all, nil
	}
}

// operator reads what stands behind a column.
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
	negated = p.word("not")
	p.space()
	for _, op := range []Op{In, Between, Like, ILike} {
		if p.word(string(op)) {
			return op, negated, true
		}
	}
	return IsNull, negated, negated && p.word("null")
}

// comparison reads = < > and what is made of them.
func (p *parser) comparison() (Op, bool) {
	for _, s := range []struct {
		text string
		op   Op
	}{{"===", Equal}, {"==", Equal}, {"=>", GreaterEqual}, {"=<", LessEqual}, {"=", Equal}, {"≠", NotEqual}, {"≥", GreaterEqual}, {"≤", LessEqual}} {
		if p.symbol(s.text) {
			return s.op, true
		}
	}
	at := p.at
	for _, s := range []struct {
		first, second string
		both, alone   Op
	}{{"!", "=", NotEqual, ""}, {"<", ">", NotEqual, ""}, {"<", "=", LessEqual, Less}, {">", "=", GreaterEqual, Greater}} {
		if !p.symbol(s.first) {
			continue
		}
		behind := p.at
		if p.space(); p.symbol(s.second) { // > = as well
			return s.both, true
		}
		if p.at = behind; s.alone != "" {
			return s.alone, true
		}
		p.at = at
	}
	return "", false
}

// symbolOrWord tells whether an operator comes next: then a word like `not` was a column's name.
func (p *parser) symbolOrWord() bool {
	at := p.at
	defer func() { p.at = at }()
	_, _, ok := p.operator()
	return ok
}

// ends tells whether a condition may end here.
func (p *parser) ends() bool {
	at := p.at
	defer func() { p.at = at }()
	p.space()
	return p.at >= p.end || p.closes() || p.word("and") || p.word("or") || p.symbol("&&") || p.symbol("||")
}

// closes tells whether the innermost list or parenthesis ends here.
func (p *parser) closes() bool {
	return p.open != "" && p.at < p.end && p.text[p.at] == p.open[len(p.open)-1]
}

func (p *parser) rest() string { return p.text[p.at:p.end] }

func (p *parser) space() {
	p.at = p.end - len(strings.TrimLeftFunc(p.rest(), isSpace))
}

// isSpace has the spaces that have no width as well: they come along when text is copied.
func isSpace(r rune) bool {
	return unicode.IsSpace(r) || r == '\u200b' || r == '\u2060' || r == '\ufeff'
}

// symbol goes past s if it comes next.
func (p *parser) symbol(s string) bool {
	if !strings.HasPrefix(p.rest(), s) {
		return false
	}
	p.at += len(s)
	return true
}

// word goes past w, in any letter case, if it comes next as a whole word.
func (p *parser) word(w string) bool {
	rest := p.rest()
	if len(rest) < len(w) || !strings.EqualFold(rest[:len(w)], w) {
		return false
	}
	if next, _ := utf8.DecodeRuneInString(rest[len(w):]); len(rest) > len(w) && (next == '_' || next == '.' || unicode.IsLetter(next) || unicode.IsDigit(next)) {
		return false
	}
	p.at += len(w)
	return true
}
