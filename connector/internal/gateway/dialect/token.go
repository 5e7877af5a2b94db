package dialect

// The tokenizer, which follows the lexical rules of PostgreSQL 15. Like DuckDB 1.5, it also accepts
// underscores in numbers, and Unicode's spaces.

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// Kind is the class of a token.
type Kind uint8

// The kinds of tokens.
const (
	Word       Kind = iota + 1 // a keyword, or a name without quotes
	QuotedName                 // "Name"
	String                     // 'text', $tag$text$tag$, or the bits B'10' and X'1f'
	Number
	Parameter // $1
	Symbol    // an operator or a punctuation mark
)

// Token is a word, literal or symbol of a statement.
type Token struct {
	Kind Kind
	// Text is what the client wrote, except that escapes and continued strings are resolved: E'a\x62' and
	// U&'a\0062' both become 'ab'. DuckDB implements only some of those forms.
	Text string
	// Space stands for the white space and comments before the token. It is "", " " or "\n".
	Space string
}

// Is reports whether the token is a keyword or symbol, in any case.
func (t Token) Is(text string) bool {
	return (t.Kind == Word || t.Kind == Symbol) && strings.EqualFold(t.Text, text)
}

// IsBits reports whether the token is a string of bits. DuckDB takes B'10' for the text b10.
func (t Token) IsBits() bool { return t.Kind == String && t.Text[0] != '\'' && t.Text[0] != '$' }

// Value returns a word in lower case, and a name or string without its quotes.
func (t Token) Value() string {
	switch {
	case t.Kind == Word:
		return strings.ToLower(t.Text)
	case t.Kind == String && t.Text[0] == '$':
		tag := dollarTag(t.Text)
		return t.Text[len(tag) : len(t.Text)-len(tag)]
	case t.Kind == String || t.Kind == QuotedName:
		text := strings.TrimLeft(t.Text, "bBxX")
		return strings.ReplaceAll(text[1:len(text)-1], text[:1]+text[:1], text[:1])
	}
	return t.Text
}

// Quote returns a string literal.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// QuoteName returns a quoted name.
func QuoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// ErrUnterminated means that a text ends inside a string, a quoted name or a comment.
var ErrUnterminated = errors.New("unterminated")

var errOpenQuote = fmt.Errorf("%w quoted string or name", ErrUnterminated)

func tokenize(text string) (tokens []Token, _ error) {
	for {
		space, rest, err := skipSpace(text)
		if err != nil || rest == "" {
			return tokens, err
		}
		token, length, err := firstToken(rest)
		if err != nil {
			return nil, err
		}

		// A token that has lost its prefix must not merge with the one before it, or continue it.
		token.Space = space
		if token.Text[0] != rest[0] {
			token.Space = " "
		}
		tokens, text = append(tokens, token), rest[length:]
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
		case lengthOfUnicodeSpace(text) > 0:
			length = lengthOfUnicodeSpace(text)
		case !strings.ContainsRune(" \t\f\v", rune(text[0])):
			return space, text, nil
		}
		if length < 0 {
			return "", "", fmt.Errorf("%w /* comment", ErrUnterminated)
		}
		if space == "" {
			space = " "
		}
		text = text[length:]
	}
	return space, "", nil
}

// lengthOfUnicodeSpace returns 0 unless a text starts with one of the characters beyond ASCII that DuckDB
// takes for spaces. Editors and web pages put them into SQL.
func lengthOfUnicodeSpace(text string) int {
	if text[0] < utf8.RuneSelf {
		return 0
	}
	r, length := utf8.DecodeRuneInString(text)
	if ('\u2000' <= r && r <= '\u200B') || strings.ContainsRune("\u00A0\u202F\u205F\u2060\u3000\uFEFF", r) {
		return length
	}
	return 0
}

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

// firstToken returns the token at the start of a text, and its length there.
func firstToken(text string) (_ Token, length int, _ error) {
	if prefix, ok := quotePrefix(text); ok {
		return firstQuoted(text, prefix)
	}

	kind, first := Symbol, text[0]
	beforeDigit := len(text) > 1 && isDigit(text[1])
	switch {
	case first == '$' && beforeDigit:
		kind, length = Parameter, 1+lengthOfRun(text[1:], isDigit)
	case first == '$' && dollarTag(text) != "":
		kind, length = String, lengthOfDollarQuoted(text)
	case isDigit(first), first == '.' && beforeDigit:
		kind, length = Number, lengthOfNumber(text)
	case isLetter(first):
		kind, length = Word, lengthOfWord(text)
	case strings.HasPrefix(text, "::"), strings.HasPrefix(text, ":="), strings.HasPrefix(text, ".."):
		length = 2
	default:
		length = max(1, lengthOfOperator(text))
	}
	if length < 0 {
		return Token{}, 0, errOpenQuote
	}
	return Token{Kind: kind, Text: text[:length]}, length, nil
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
	length := lengthOfDigits(text)
	if strings.HasPrefix(text[length:], ".") && !strings.HasPrefix(text[length:], "..") {
		length += 1 + lengthOfDigits(text[length+1:])
	}
	if length == len(text) || (text[length] != 'e' && text[length] != 'E') {
		return length
	}
	exponent := length + 1
	if exponent < len(text) && (text[exponent] == '+' || text[exponent] == '-') {
		exponent++
	}
	if digits := lengthOfDigits(text[exponent:]); digits > 0 {
		return exponent + digits
	}
	return length
}

// lengthOfDigits includes the underscores that stand between two digits.
func lengthOfDigits(text string) int {
	length := lengthOfRun(text, isDigit)
	for length > 0 && length+1 < len(text) && text[length] == '_' && isDigit(text[length+1]) {
		length += 1 + lengthOfRun(text[length+1:], isDigit)
	}
	return length
}

func lengthOfWord(text string) int {
	for i := range len(text) {
		continues := isLetter(text[i]) || isDigit(text[i]) || text[i] == '$'
		if !continues || lengthOfUnicodeSpace(text[i:]) > 0 {
			return i
		}
	}
	return len(text)
}

const (
	standardOperators = "+-*/<>="    // the characters of the SQL standard's operators
	otherOperators    = "~!@#%^&|`?" // the other characters of operators

	// operatorBytesMax is PostgreSQL's limit. It also keeps the time linear for a long run of signs.
	operatorBytesMax = 63
)

func lengthOfOperator(text string) (length int) {
	for length < min(len(text), operatorBytesMax) {
		startsComment := strings.HasPrefix(text[length:], "--") || strings.HasPrefix(text[length:], "/*")
		if startsComment || strings.IndexByte(standardOperators+otherOperators, text[length]) < 0 {
			break
		}
		length++
	}

	// After a standard operator, a sign belongs to the operand, as in a<-1.
	if strings.ContainsAny(text[:length], otherOperators) {
		return length
	}
	return len(strings.TrimRight(text[:length], "+-"))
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
