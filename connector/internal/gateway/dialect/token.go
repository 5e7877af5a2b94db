package dialect

// The tokenizer, which follows the lexical rules that PostgreSQL and DuckDB share.

import (
	"errors"
	"strings"
)

// Kind is the class of a token.
type Kind uint8

// The kinds of tokens.
const (
	Word       Kind = iota + 1 // a keyword, or a name without quotes
	QuotedName                 // "Name"
	String                     // 'text', E'text' or $tag$text$tag$
	Number
	Parameter // $1
	Symbol    // an operator or a punctuation mark
)

// Token is a word, literal or symbol of a statement.
type Token struct {
	Kind Kind
	Text string // as the client wrote it
	// Space stands for the white space and comments before the token. It is "", " " or "\n", because a line
	// break joins two strings.
	Space string
}

// Is reports whether the token is a keyword or symbol, in any case.
func (t Token) Is(text string) bool {
	return (t.Kind == Word || t.Kind == Symbol) && strings.EqualFold(t.Text, text)
}

// Value returns a word in lower case, and a name or string without its quotes. It does not interpret
// backslashes.
func (t Token) Value() string {
	switch {
	case t.Kind == Word:
		return strings.ToLower(t.Text)
	case t.Kind == String && t.Text[0] == '$':
		tag := dollarTag(t.Text)
		return t.Text[len(tag) : len(t.Text)-len(tag)]
	case t.Kind == String || t.Kind == QuotedName:
		text := strings.TrimLeft(t.Text, "eE")
		return strings.ReplaceAll(text[1:len(text)-1], text[:1]+text[:1], text[:1])
	}
	return t.Text
}

// Quote returns a string literal.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// QuoteName returns a quoted name.
func QuoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

func tokenize(text string) (tokens []Token, _ error) {
	for {
		space, rest, err := skipSpace(text)
		if err != nil || rest == "" {
			return tokens, err
		}
		kind, length := firstToken(rest)
		if length < 0 {
			return nil, errors.New("unterminated quoted string or name")
		}
		tokens, text = append(tokens, Token{kind, rest[:length], space}), rest[length:]
	}
}

// skipSpace removes the white space and comments at the start of a text.
func skipSpace(text string) (space, rest string, _ error) {
	for text != "" {
		length := 1
		switch {
		case text[0] == '\n' || text[0] == '\r':
			space = "\n"
		case strings.HasPrefix(text, "--"):
			length = lengthOfRun(text, func(c byte) bool { return c != '\n' && c != '\r' })
		case strings.HasPrefix(text, "/*"):
			length = lengthOfComment(text)
		case strings.HasPrefix(text, byteOrderMark):
			length = len(byteOrderMark)
		case strings.HasPrefix(text, noBreakSpace):
			length = len(noBreakSpace)
		case !strings.ContainsRune(" \t\f\v", rune(text[0])):
			return space, text, nil
		}
		if length < 0 {
			return "", "", errors.New("unterminated /* comment")
		}
		if space == "" {
			space = " "
		}
		text = text[length:]
	}
	return space, "", nil
}

// Editors and web pages put these into SQL, and DuckDB takes them for spaces.
const byteOrderMark, noBreakSpace = "\uFEFF", "\u00A0"

// lengthOfComment returns -1 if a block comment does not end. Such comments nest.
func lengthOfComment(text string) int {
	for i, depth := 0, 0; i+2 <= len(text); i++ {
		switch text[i : i+2] {
		case "/*":
			depth++
			i++
		case "*/":
			depth--
			i++
		}
		if depth == 0 {
			return i + 1
		}
	}
	return -1
}

// firstToken returns a length of -1 if a closing quote is missing.
func firstToken(text string) (_ Kind, length int) {
	first := text[0]
	beforeDigit := len(text) > 1 && isDigit(text[1])
	switch {
	case first == '\'':
		return String, endOfQuoted(text, 0, false)
	case strings.HasPrefix(text, "e'"), strings.HasPrefix(text, "E'"):
		return String, endOfQuoted(text, 1, true)
	case first == '"':
		return QuotedName, endOfQuoted(text, 0, false)
	case first == '$' && beforeDigit:
		return Parameter, 1 + lengthOfRun(text[1:], isDigit)
	case first == '$' && dollarTag(text) != "":
		return String, lengthOfDollarQuoted(text)
	case isDigit(first), first == '.' && beforeDigit:
		return Number, lengthOfNumber(text)
	case isLetter(first):
		return Word, lengthOfWord(text)
	case strings.HasPrefix(text, "::"), strings.HasPrefix(text, ":="):
		return Symbol, 2
	case strings.HasPrefix(text, "->-"), strings.HasPrefix(text, "->>-"): // before a negative index
		return Symbol, 1 + strings.IndexByte(text[1:], '-')
	}
	return Symbol, max(1, lengthOfOperator(text))
}

func endOfQuoted(text string, start int, hasEscapes bool) int {
	quote := text[start]
	for i := start + 1; i < len(text); i++ {
		isDoubled := text[i] == quote && i+1 < len(text) && text[i+1] == quote
		if isDoubled || hasEscapes && text[i] == '\\' {
			i++
		} else if text[i] == quote {
			return i + 1
		}
	}
	return -1
}

// dollarTag returns the $$ or $tag$ at the start of a text, or "".
func dollarTag(text string) string {
	end := 1 + lengthOfRun(text[1:], func(c byte) bool { return isLetter(c) || isDigit(c) })
	if end == len(text) || text[end] != '$' {
		return ""
	}
	return text[:end+1]
}

func lengthOfDollarQuoted(text string) int {
	tag := dollarTag(text)
	inside, _, ok := strings.Cut(text[len(tag):], tag)
	if !ok {
		return -1
	}
	return len(inside) + 2*len(tag)
}

func lengthOfNumber(text string) int {
	length := lengthOfRun(text, func(c byte) bool { return isDigit(c) || c == '.' || c == '_' })
	if length == len(text) || text[length] != 'e' && text[length] != 'E' {
		return length
	}
	exponent := length + 1
	if exponent < len(text) && (text[exponent] == '+' || text[exponent] == '-') {
		exponent++
	}
	if digits := lengthOfRun(text[exponent:], isDigit); digits > 0 {
		return exponent + digits
	}
	return length
}

func lengthOfWord(text string) int {
	for i := range len(text) {
		continues := isLetter(text[i]) || isDigit(text[i]) || text[i] == '$'
		if !continues || strings.HasPrefix(text[i:], noBreakSpace) {
			return i
		}
	}
	return len(text)
}

func lengthOfOperator(text string) int {
	for i := range len(text) {
		startsComment := strings.HasPrefix(text[i:], "--") || strings.HasPrefix(text[i:], "/*")
		if startsComment || strings.IndexByte("+-*/<>=~!@#%^&|`", text[i]) < 0 {
			return i
		}
	}
	return len(text)
}

func lengthOfRun(text string, belongs func(byte) bool) (length int) {
	for length < len(text) && belongs(text[length]) {
		length++
	}
	return length
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isLetter(c byte) bool {
	lower := c | 0x20
	return 'a' <= lower && lower <= 'z' || c == '_' || c >= 0x80
}
