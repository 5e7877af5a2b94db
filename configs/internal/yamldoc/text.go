package yamldoc

// Handling of encodings, code fences, whitespace and quotes in copied files.

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Editors, shells and web pages alter the files that they save. Where the intent is clear, such a
// file is read like a clean one. Characters keep their positions, so that errors show the line that
// the user sees.

// DecodeText decodes a UTF-8 or UTF-16 file, with or without a byte-order mark. Windows PowerShell
// writes UTF-16 where other shells write UTF-8.
func DecodeText(data []byte) string {
	var order binary.ByteOrder
	switch {
	case bytes.HasPrefix(data, []byte("\xff\xfe")):
		order, data = binary.LittleEndian, data[2:]
	case bytes.HasPrefix(data, []byte("\xfe\xff")):
		order, data = binary.BigEndian, data[2:]
	case len(data) >= 4 && data[0] != 0 && data[1] == 0 && data[2] != 0 && data[3] == 0:
		order = binary.LittleEndian
	case len(data) >= 4 && data[0] == 0 && data[1] != 0 && data[2] == 0 && data[3] != 0:
		order = binary.BigEndian
	default:
		return strings.TrimPrefix(string(data), "\ufeff")
	}
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = order.Uint16(data[2*i:])
	}
	return string(utf16.Decode(units))
}

// fencePattern matches a line that starts or ends a Markdown code block.
var fencePattern = regexp.MustCompile("^\\s*(```+|~~~+)\\s*[A-Za-z0-9_+-]*\\s*$")

// dropFences blanks the lines of a code fence that was copied along with the text.
func dropFences(lines []string) {
	first, last := -1, -1
	for i, line := range lines {
		if strings.TrimSpace(line) != "" {
			if first < 0 {
				first = i
			}
			last = i
		}
	}
	for _, i := range []int{first, last} {
		if i >= 0 && fencePattern.MatchString(lines[i]) {
			lines[i] = ""
		}
	}
}

// IsSpace reports whether a character looks like a space.
func IsSpace(r rune) bool {
	return r == ' ' || r == '\t' || r != '\u2028' && r != '\u2029' && unicode.Is(unicode.Z, r)
}

// normalizeSpaces replaces special spaces in the YAML structure with plain ones, such as the
// non-breaking spaces in text copied from a web page. It replaces those before and after a line, a
// comment or a value. Spaces inside a value or in quotes are kept.
func normalizeSpaces(line string) string {
	if !strings.ContainsFunc(line, func(r rune) bool { return r > unicode.MaxASCII && IsSpace(r) }) {
		return line
	}
	characters := []rune(line)
	quote := rune(0)
	before := rune(0) // the last non-blank character; 0 at the start of the line
	for i := 0; i < len(characters); {
		r := characters[i]
		if !IsSpace(r) {
			switch {
			case quote != 0 && r == '\\' && quote == '"':
				i++
			case quote != 0 && r == quote:
				quote = 0
			case quote == 0 && (r == '"' || r == '\'') && strings.ContainsRune("\x00:-,[{", before):
				quote = r
			case quote == 0 && r == '#' && i > 0 && IsSpace(characters[i-1]):
				return string(characters)
			}
			before = r
			if r == '-' && strings.TrimFunc(string(characters[:i]), IsSpace) != "" {
				before = 'x' // not a list marker
			}
			i++
			continue
		}
		end := i
		for end < len(characters) && IsSpace(characters[end]) {
			end++
		}
		if quote == 0 && (strings.ContainsRune("\x00:-,[{", before) || end == len(characters) ||
			strings.ContainsRune(":,]}#", characters[end])) {
			for j := i; j < end; j++ {
				if characters[j] != '\t' {
					characters[j] = ' '
				}
			}
		}
		i = end
	}
	return string(characters)
}

// conflictMarkerPattern matches a git conflict marker.
var conflictMarkerPattern = regexp.MustCompile(`^(<<<<<<<|>>>>>>>|\|\|\|\|\|\|\|)( |$)`)

// fullWidthPunctuation maps the full-width punctuation of Chinese and Japanese keyboards to YAML's.
var fullWidthPunctuation = map[rune]string{'：': ":", '，': ",", '［': "[", '］': "]", '｛': "{", '｝': "}", '＃': "#", '＂': `"`, '＇': "'"}

// findFullWidth explains a syntax error by a character in the line that only resembles YAML
// punctuation. The problem is zero if there is none.
func findFullWidth(line []rune) (column int, p Problem) {
	for i, r := range line {
		if plain := fullWidthPunctuation[r]; plain != "" {
			return i, Problem{fmt.Sprintf("got %c, want a plain %s", r, plain), fmt.Sprintf("this is the full-width character U+%04X", r)}
		}
	}
	return 0, Problem{}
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
