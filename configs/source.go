package configs

// The file's text, with positions and excerpts for errors.

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The YAML parser takes quadratic time in the nesting depth and the line length. No real
// configuration approaches these limits.
const (
	maxFileBytes  = 1 << 20
	maxLineLength = 16 << 10 // characters
	maxNesting    = 64       // of [ and {
)

// excerptLength is how many characters of a long line are shown around the caret.
const excerptLength = 120

// place is a position in the file, or a flag. Line 0 means that there is no line to show.
type place struct {
	file         string
	line, column int // 1-based, in characters
	width        int // characters to underline, at least 1
}

// source is the text of the file, kept for excerpts.
type source struct {
	name  string
	lines [][]rune // without line endings
	shown []shownLine
}

// shownLine is a redacted line, in which the characters [from, to) were replaced by ***. from and
// to are 0 if the line has no secret.
type shownLine struct {
	text     []rune
	from, to int
}

// newSource splits the file into lines. The returned text is for the YAML parser: it is masked, and
// has no byte-order mark and normalized line endings. Every character keeps its position. For a
// file that is not readable text, newSource returns errors instead.
func newSource(name string, data []byte) (src *source, text string, faults []located[problem]) {
	src = &source{name: name}
	if len(data) > maxFileBytes {
		return src, "", []located[problem]{{at: place{file: name}, value: problem{
			message: fmt.Sprintf("got a file of %d bytes, want at most %s", len(data), formatSize(maxFileBytes))}}}
	}
	text = strings.ReplaceAll(decodeText(data), "\r\n", "\n")
	text = strings.ReplaceAll(text, "\r", "\n")
	if !utf8.ValidString(text) {
		return src, "", []located[problem]{src.notUTF8(text)}
	}
	lines := strings.Split(text, "\n")
	dropFences(lines)
	depth := 0
	for i, line := range lines {
		line = plainBlanks(line)
		lines[i] = line
		src.lines = append(src.lines, []rune(line))
		column, p := checkLine(line, src.lines[i], &depth)
		if p.message != "" {
			faults = append(faults, located[problem]{p, place{file: name, line: i + 1, column: column + 1, width: 1}})
		}
	}
	src.shown = hideSecrets(src.lines)
	return src, mask(strings.Join(lines, "\n")), faults
}

// notUTF8 returns the only error for a file in another encoding, at its first invalid byte.
func (s *source) notUTF8(text string) located[problem] {
	at := place{file: s.name, width: 1}
	for i, line := range strings.Split(text, "\n") {
		s.lines = append(s.lines, []rune(strings.ToValidUTF8(line, "\ufffd")))
		if at.line > 0 || utf8.ValidString(line) {
			continue
		}
		at.line, at.column = i+1, 1
		for r, size := utf8.DecodeRuneInString(line); r != utf8.RuneError || size != 1; r, size = utf8.DecodeRuneInString(line) {
			line, at.column = line[size:], at.column+1
		}
		text = line
	}
	s.shown = hideSecrets(s.lines)
	return located[problem]{problem{fmt.Sprintf("got the byte 0x%02x, want a UTF-8 file", text[0]),
		"save it as UTF-8; it may currently be Latin-1 or Windows-1252"}, at}
}

// checkLine returns the problem that prevents a line from being parsed, and its index in
// characters. depth counts the open brackets in all lines so far, including quoted ones, because it
// only needs to be approximate.
func checkLine(line string, characters []rune, depth *int) (column int, p problem) {
	if len(characters) > maxLineLength {
		return maxLineLength, problem{fmt.Sprintf("got a line of %d characters, want at most %d", len(characters), maxLineLength), ""}
	}
	if mergePattern.MatchString(line) {
		return 0, problem{"got a git conflict marker", "resolve the conflict and remove the markers"}
	}
	if fault, column := badCharacter(line); fault != "" {
		return column, problem{fault, ""}
	}
	if tab := tabPattern.FindStringIndex(line); tab != nil && !commentPattern.MatchString(line[:tab[1]]) {
		return utf8.RuneCountInString(line[:tab[0]]), problem{"got a tab, want spaces", `inside double quotes a tab is written \t`}
	}
	for column, r := range characters {
		switch r {
		case '[', '{':
			if *depth++; *depth == maxNesting+1 {
				return column, problem{fmt.Sprintf("got brackets nested %d deep, want at most %d", *depth, maxNesting), ""}
			}
		case ']', '}':
			*depth = max(0, *depth-1)
		}
	}
	return 0, problem{}
}

// A tab is allowed at the end of a line or in a comment. Elsewhere, YAML forbids it or the parser
// drops it, reading M<tab>M as MM.
var (
	tabPattern     = regexp.MustCompile(`\t[\t ]*[^\t #]`)
	commentPattern = regexp.MustCompile(`(^|\s)#`)
)

// badCharacter returns the error for the first character in a line that is invalid in a text file,
// and its index in characters.
func badCharacter(line string) (fault string, column int) {
	for _, r := range line {
		switch {
		case r != '\t' && unicode.IsControl(r), r >= maskBase && r <= maskBase+unicode.MaxASCII, r == '\ufeff',
			r == '\u2028', r == '\u2029':
			return fmt.Sprintf("got the character U+%04X, want text; in double quotes it may be written as an escape", r), column
		}
		column++
	}
	return "", 0
}

// maskBase is the first code point for masked characters, in the last private-use plane.
const maskBase = '\U0010FE00'

var (
	referencePattern = regexp.MustCompile(`\$\{[^}\n]*\}`)
	escapedPattern   = regexp.MustCompile(`\$\$\{|` + referencePattern.String()) // $${ does not start a reference
	typePattern      = regexp.MustCompile(`decimal\s*\([^()\[\]{}\n]*\)|map\s*<\s*\w+\s*,`)
)

// mask replaces YAML's special characters in ${...}, decimal(p,s) and map<K,V> with private-use
// ones, so that none needs quotes, even inside { } and [ ]. It also masks a colon in a word, as in
// kafka-1:9092, which the library, contrary to the YAML specification, treats as the end of a key
// inside { [ ] }. Each character maps to one character, so positions do not change. unmask reverses
// it.
//
// Expanding references before parsing would be simpler but wrong: a variable's value could then
// change the structure of the file and every later position.
func mask(text string) string {
	masking := func(special string) func(string) string {
		return func(match string) string {
			return strings.Map(func(r rune) rune {
				if strings.ContainsRune(special, r) {
					return maskBase + r
				}
				return r
			}, match)
		}
	}
	hide := masking("{}[],:#")
	text = escapedPattern.ReplaceAllStringFunc(text, func(match string) string {
		if match == "$${" {
			return match
		}
		return hide(match)
	})
	text = typePattern.ReplaceAllStringFunc(text, masking(","))
	const outside = " \t\n,[]{}"
	characters := []rune(text)
	for i := 1; i+1 < len(characters); i++ {
		if characters[i] == ':' && !strings.ContainsRune(outside+`"'`, characters[i-1]) && !strings.ContainsRune(outside, characters[i+1]) {
			characters[i] += maskBase
		}
	}
	return string(characters)
}

func unmask(text string) string {
	return strings.Map(func(r rune) rune {
		if r >= maskBase && r <= maskBase+unicode.MaxASCII {
			return r - maskBase
		}
		return r
	}, text)
}

// column maps a 0-based column of the original line to the redacted line.
func (s shownLine) column(column int) int {
	switch {
	case column <= s.from:
		return column
	case column < s.to:
		return s.from
	default:
		return column - (s.to - s.from) + s.hiddenLength()
	}
}

func (s shownLine) hiddenLength() int {
	if s.to == 0 {
		return 0
	}
	return len(hidden)
}

// excerpt returns the line at a position, followed by a line with a caret.
func (s *source) excerpt(at place) string {
	if at.line < 1 || at.line > len(s.lines) {
		return ""
	}
	line := s.shown[at.line-1]
	first := min(line.column(at.column-1), len(line.text))
	last := min(line.column(at.column-1+at.width), len(line.text))
	if first < line.from+line.hiddenLength() && first >= line.from && line.to > 0 {
		last = line.from + line.hiddenLength()
	}
	from, to, before, after := 0, len(line.text), "", ""
	if to > excerptLength {
		from = max(0, min(first-excerptLength/3, to-excerptLength))
		to = min(len(line.text), from+excerptLength)
		if from > 0 {
			before = "…"
		}
		if to < len(line.text) {
			after = "…"
		}
	}
	var text, caret strings.Builder
	for i := from; i < to; i++ {
		r := line.text[i]
		if r != '\t' && !unicode.IsPrint(r) {
			r = '\ufffd' // such as a bidirectional override
		}
		text.WriteRune(r)
		if i < first && r == '\t' {
			caret.WriteRune(r)
		} else if i < first {
			caret.WriteByte(' ')
		}
	}
	number := fmt.Sprintf("%5d | ", at.line)
	margin := strings.Repeat(" ", len(number)-2) + "| "
	underline := "^" + strings.Repeat("~", max(0, min(last, to)-first-1))
	return number + before + text.String() + after + "\n" +
		margin + strings.Repeat(" ", utf8.RuneCountInString(before)) + caret.String() + underline
}
