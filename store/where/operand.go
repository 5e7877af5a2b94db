package where

// Parses quoted and unquoted columns and values.

import (
	"strings"
	"unicode/utf8"
)

// quotes maps an opening quote to the characters that may close it. Word processors produce
// typographic quotes in any combination.
var quotes = map[rune]string{'\'': "'", '"': `"`, '`': "`"}

func init() {
	for _, r := range "‘’‚‛" {
		quotes[r] = "‘’‛'"
	}
	for _, r := range "“”„‟«»" {
		quotes[r] = "“”‟«»\""
	}
}

// left parses the operand before the operator, which is usually a column.
func (p *parser) left() (Operand, error) {
	p.space()
	operand := Operand{At: p.at}
	if first, _ := utf8.DecodeRuneInString(p.rest()); quotes[first] != "" && p.at < p.end {
		return p.quoted()
	}

	if i := strings.IndexAny(p.rest(), " (["); i >= 0 && p.rest()[i] != ' ' { // the pattern costs more than the rest of a parse
		operand.Text = pathPattern.FindString(p.rest())
		if strings.ContainsAny(operand.Text, `('"`) { // these end any other word
			p.at += len(operand.Text)
			return operand, nil
		}
	}

	// Any other operand is a word, which ends at an operator even without a space before it.
	for {
		part := p.rest()
		if i := strings.IndexFunc(part, func(r rune) bool { return isSpace(r) || strings.ContainsRune("=<>!≥≤≠(),;'\"", r) }); i >= 0 {
			part = part[:i]
		}
		p.at += len(part)
		operand.Text = p.text[operand.At:p.at]

		after := p.at
		// A time may contain a space: 2026-12-18 18:00 < event_time.
		p.space()
		if part == "" || !startsWithDigit(operand.Text) || !startsWithDigit(p.rest()) {
			p.at = after
			break
		}
	}

	if operand.Text == "" {
		return operand, p.fail(p.at, "want a column, an operator and a value, as in: tenant = 7")
	}
	return operand.nullOrText(), nil
}

func (o Operand) nullOrText() Operand {
	o.Null = strings.EqualFold(o.Text, "null")
	o.bare = true
	if o.Null {
		o.Text = "null"
	}
	return o
}

func startsWithDigit(s string) bool { return s != "" && s[0] >= '0' && s[0] <= '9' }

// value parses the single value after an operator.
func (p *parser) value(after string) (Operand, error) {
	p.space()
	if p.at >= p.end || p.closes() {
		return Operand{}, p.fail(p.at, "want a value after %s", after)
	}
	at := p.at
	if p.symbol("(") { // strip parentheses only around a quoted string; in other values they may be text
		p.space()
		if first, _ := utf8.DecodeRuneInString(p.rest()); quotes[first] != "" && p.at < p.end {
			v, err := p.quoted()
			p.space()
			if err == nil && !p.symbol(")") {
				err = p.fail(p.at, "want one value after %s: for several, as in: tenant in (7, 8)", after)
			}
			return v, err
		}
		p.at = at
	}
	v, err := p.one(false)
	if err != nil {
		return v, err
	}
	p.space()
	if strings.HasPrefix(p.rest(), ",") {
		return v, p.fail(at, "want one value after %s: for several, as in: tenant in (7, 8)", after)
	}
	return v, nil
}

// item parses a value of a list.
func (p *parser) item() (Operand, error) {
	p.space()
	if p.at >= p.end || p.closes() || strings.HasPrefix(p.rest(), ",") {
		return Operand{}, p.fail(p.at, "want a value, as in: tenant in (7, 8)")
	}
	return p.one(true)
}

func (p *parser) one(listed bool) (Operand, error) {
	if first, _ := utf8.DecodeRuneInString(p.rest()); quotes[first] != "" {
		return p.quoted()
	}
	o := Operand{At: p.at}
	end := p.at
	for p.run(listed); p.at > end; p.run(listed) {
		end = p.at
		p.space()
		if p.stops() {
			break
		}
	}
	p.at = end
	o.Text = p.text[o.At:end]
	switch {
	case o.Text == "":
		return o, p.fail(o.At, "want a value; one with this character needs quotes")
	case o.Text == "*":
		return o, p.fail(o.At, "want a value: a text of one star needs quotes, and a pattern is: url like '/a%%'")
	}
	return o.nullOrText(), nil
}

// run skips the characters of an unquoted value, up to a space or a terminator. Balanced
// parentheses are part of the value.
func (p *parser) run(listed bool) {
	within := 0
	for i, r := range p.rest() {
		after := p.text[p.at+i+utf8.RuneLen(r) : p.end]
		next, _ := utf8.DecodeRuneInString(after)
		last := after == "" || isSpace(next)
		closing := p.open != "" && r == rune(p.open[len(p.open)-1]) && within == 0
		separator := (r == ',' && (listed || last)) || (r == ';' && last)
		if isSpace(r) || closing || separator {
			p.at += i
			return
		}
		switch r {
		case '(':
			within++
		case ')':
			within = max(0, within-1)
		}
	}
	p.at = p.end
}

// stops reports whether an unquoted value ends at a space: `a b` is one string, but `a and b` is
// not.
func (p *parser) stops() bool {
	if p.ends() {
		return true
	}
	first, _ := utf8.DecodeRuneInString(p.rest())
	if quotes[first] != "" || strings.ContainsRune("=<>!≥≤≠,;", first) {
		return true
	}
	at := p.at
	defer func() { p.at = at }()
	return p.word("order") || p.word("group") || p.word("limit") || p.word("offset") // these belong to a query, not to a condition
}

// quoted parses a quoted string.
func (p *parser) quoted() (Operand, error) {
	operand := Operand{At: p.at}
	first, size := utf8.DecodeRuneInString(p.rest())
	p.at += size
	closing := quotes[first]
	typographic := size > 1

	var out strings.Builder
	for p.at < p.end {
		r, size := utf8.DecodeRuneInString(p.rest())
		p.at += size
		next, nextSize := utf8.DecodeRuneInString(p.rest())
		switch {
		case r == '\\' && p.escapes && (strings.ContainsRune(closing, next) || next == '\\'):
			out.WriteRune(next)
			p.at += nextSize
		case !strings.ContainsRune(closing, r):
			out.WriteRune(r)
		case !typographic && next == r: // a doubled quote
			out.WriteRune(r)
			p.at += nextSize
		case typographic && !p.boundary():
			out.WriteRune(r) // ‘it’s’
		case strings.HasPrefix(p.rest(), "::"):
			return p.literal(out.String(), operand.At)
		case !p.boundary():
			return operand, p.fail(operand.At, "a quote within a text is doubled: 'it''s'")
		default:
			operand.Text = out.String()
			return operand, nil
		}
	}
	return operand, p.fail(operand.At, "want a closing quote")
}

// boundary reports whether a quoted string may end here.
func (p *parser) boundary() bool {
	next, _ := utf8.DecodeRuneInString(p.rest())
	return p.at >= p.end || isSpace(next) || strings.ContainsRune("=<>!≥≤≠(),;]}&|", next)
}
