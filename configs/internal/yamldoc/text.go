package yamldoc

// The encoding of a file, and the characters that look like YAML's but are not.

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/goccy/go-yaml/token"
	encoding "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"nyala/offsets/assert"
)

// DecodeText decodes a file by its byte-order mark. Without one, it returns the bytes as they are,
// so the caller must check that they are UTF-8.
func DecodeText(data []byte) string {
	text, _, err := transform.Bytes(encoding.BOMOverride(transform.Nop), data)
	assert.That(err == nil, "yamldoc: decode text: %v", err)
	return string(text)
}

// isSpecialSpace reports whether a character looks like a space, although YAML takes it for text.
func isSpecialSpace(r rune) bool { return r != ' ' && unicode.Is(unicode.Zs, r) }

// findSpecialSpace returns the first special space outside of quotes, block scalars and comments.
// Text from a web page often has non-breaking spaces, which would become part of a key or a value,
// or change the indentation. The problem is zero if there is none.
func findSpecialSpace(src *Source, tokens token.Tokens) (Position, Problem) {
	inBlock := false
	for _, tk := range tokens {
		if tk.Type == token.CommentType {
			continue
		}
		isPlain := tk.Type == token.StringType && !inBlock
		inBlock = tk.Type == token.LiteralType || tk.Type == token.FoldedType
		if !isPlain || !strings.ContainsFunc(tk.Value, isSpecialSpace) {
			continue
		}

		// The text may span lines, so the space is on its first line or on a later one.
		at := converter{src: src}.position(tk, tk.Value)
		for i, line := range src.Lines[at.Line-1:] {
			if column := slices.IndexFunc(line, isSpecialSpace); column >= 0 {
				at.Line, at.Column, at.Width = at.Line+i, column+1, 1
				break
			}
		}
		space, _ := utf8.DecodeRuneInString(tk.Value[strings.IndexFunc(tk.Value, isSpecialSpace):])
		return at, Problem{fmt.Sprintf("got the non-breaking or special space U+%04X, want a plain space", space),
			"replace it throughout the file, or put the value in quotes if the character is intended"}
	}
	return Position{}, Problem{}
}

const (
	openingQuotes = "“”„‟‘‚‛«‹「『"
	closingQuotes = "”“‟’‘‛»›」』"
)

// CheckUnquoted rejects unquoted text that is surrounded by typographic quotes or contains
// invisible characters. Both are almost always accidental.
func CheckUnquoted(text string) error {
	first, size := utf8.DecodeRuneInString(text)
	last, _ := utf8.DecodeLastRuneInString(text)
	if len(text) > size && strings.ContainsRune(openingQuotes, first) && strings.ContainsRune(closingQuotes, last) {
		inner := strings.TrimSuffix(text[size:], string(last))
		return Problem{fmt.Sprintf("got the typographic quotes %c and %c, want plain ones", first, last),
			fmt.Sprintf("write %s, or %q if these quotes belong to the text", Quote(inner), text)}
	}
	for _, r := range text {
		if unicode.Is(unicode.Cf, r) && r != '\u200c' && r != '\u200d' { // these two are part of some scripts and emoji
			return Problem{fmt.Sprintf("got the invisible character U+%04X", r),
				"retype the value, or put it in double quotes if the character is intended"}
		}
	}
	return nil
}
