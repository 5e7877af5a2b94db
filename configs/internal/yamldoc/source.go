package yamldoc

// The file's text, with positions and excerpts for errors.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The YAML parser takes quadratic time in the nesting depth and the line length. No real
// configuration approaches these limits.
const (
	MaxFileBytes  = 1 << 20
	MaxLineLength = 16 << 10 // characters
	maxNesting    = 64       // of [ and {
)

// ExcerptLength is how many characters of a long line are shown around the caret.
const ExcerptLength = 120

// Position is a position in the file, or a flag. Line 0 means that there is no line to show.
type Position struct {
	File         string
	Line, Column int // 1-based, in characters
	Width        int // characters to underline, at least 1
}

// Source is the text of the file, kept for excerpts.
type Source struct {
	Name     string
	Lines    [][]rune // without line endings
	redacted []redactedLine

	// masked is the text for the YAML parser. It has no byte-order mark and normalized line
	// endings. Every character keeps its position.
	masked  string
	invalid []Located[Problem] // why the file is not readable text
}

// redactedLine is a redacted line, in which the characters [from, to) were replaced by ***. from
// and to are 0 if the line has no secret.
type redactedLine struct {
	text     []rune
	from, to int
}

// NewSource splits a file into lines. Reader.Parse reports the errors that it finds.
func NewSource(name string, data []byte) *Source {
	src := &Source{Name: name}
	if len(data) > MaxFileBytes {
		src.invalid = []Located[Problem]{{At: Position{File: name}, Value: Problem{
			Message: fmt.Sprintf("got a file of %d bytes, want at most %dMiB", len(data), MaxFileBytes>>20)}}}
		return src
	}
	text := strings.ReplaceAll(DecodeText(data), "\r\n", "\n")
	text = strings.ReplaceAll(text, "\r", "\n")
	if i := indexNotText(text); i >= 0 {
		src.invalid = []Located[Problem]{src.notUTF8(text, i)}
		return src
	}
	depth := 0
	for i, line := range strings.Split(text, "\n") {
		src.Lines = append(src.Lines, []rune(line))
		column, p := checkLine(line, src.Lines[i], &depth)
		if p.Message != "" {
			src.invalid = append(src.invalid, Located[Problem]{p, Position{File: name, Line: i + 1, Column: column + 1, Width: 1}})
		}
	}
	src.redacted = redactLines(src.Lines)
	src.masked = mask(text)
	return src
}

// Clone returns a copy for another Reader. An error may hide more of a line, so readers that run
// concurrently cannot share a source.
func (s *Source) Clone() *Source {
	clone := *s
	clone.redacted = slices.Clone(s.redacted)
	return &clone
}

// indexNotText returns the index of the first byte that is zero or not UTF-8, or -1.
func indexNotText(text string) int {
	for i, r := range text {
		if r == 0 || (r == utf8.RuneError && !strings.HasPrefix(text[i:], string(utf8.RuneError))) {
			return i
		}
	}
	return -1
}

// notUTF8 returns the only error for a file in another encoding, at the byte with an index.
func (s *Source) notUTF8(text string, index int) Located[Problem] {
	for line := range strings.SplitSeq(text, "\n") {
		s.Lines = append(s.Lines, []rune(line))
	}
	s.redacted = redactLines(s.Lines)

	before := strings.Split(text[:index], "\n")
	at := Position{File: s.Name, Line: len(before), Column: utf8.RuneCountInString(before[len(before)-1]) + 1, Width: 1}
	return Located[Problem]{Problem{fmt.Sprintf("got the byte 0x%02x, want a UTF-8 file", text[index]),
		"save it as UTF-8; it may currently be Windows-1252, or UTF-16 without a byte-order mark"}, at}
}

// checkLine returns the problem that prevents a line from being parsed, and its index in
// characters. depth counts the open brackets in all lines so far, including quoted ones, because it
// only needs to be approximate.
func checkLine(line string, characters []rune, depth *int) (column int, p Problem) {
	if len(characters) > MaxLineLength {
		return MaxLineLength, Problem{fmt.Sprintf("got a line of %d characters, want at most %d", len(characters), MaxLineLength), ""}
	}
	if conflictMarkerPattern.MatchString(line) {
		return 0, Problem{"got a git conflict marker", "resolve the conflict and remove the markers"}
	}
	if fencePattern.MatchString(line) {
		return 0, Problem{"got a Markdown code fence", "remove everything that is not part of the configuration"}
	}
	if fault, column := badCharacter(line); fault != "" {
		return column, Problem{fault, ""}
	}
	if tab := tabPattern.FindStringIndex(line); tab != nil && !commentPattern.MatchString(line[:tab[1]]) {
		return utf8.RuneCountInString(line[:tab[0]]), Problem{"got a tab, want spaces", `inside double quotes a tab is written \t`}
	}
	for column, r := range characters {
		switch r {
		case '[', '{':
			*depth++
			if *depth == maxNesting+1 {
				return column, Problem{fmt.Sprintf("got brackets nested %d deep, want at most %d", *depth, maxNesting), ""}
			}
		case ']', '}':
			*depth = max(0, *depth-1)
		}
	}
	return 0, Problem{}
}

// These match the lines that git and Markdown put around a configuration.
var (
	conflictMarkerPattern = regexp.MustCompile(`^(<<<<<<<|>>>>>>>|\|\|\|\|\|\|\|)( |$)`)
	fencePattern          = regexp.MustCompile(`^\s*` + "```")
)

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
func (s redactedLine) column(column int) int {
	switch {
	case column <= s.from:
		return column
	case column < s.to:
		return s.from
	default:
		return column - (s.to - s.from) + s.markLength()
	}
}

func (s redactedLine) markLength() int {
	if s.to == 0 {
		return 0
	}
	return len(Redacted)
}

// excerpt returns the line at a position, followed by a line with a caret.
func (s *Source) excerpt(at Position) string {
	if at.Line < 1 || at.Line > len(s.Lines) {
		return ""
	}
	line := s.redacted[at.Line-1]
	first := min(line.column(at.Column-1), len(line.text))
	last := min(line.column(at.Column-1+at.Width), len(line.text))
	if first < line.from+line.markLength() && first >= line.from && line.to > 0 {
		last = line.from + line.markLength()
	}
	from, to, before, after := 0, len(line.text), "", ""
	if to > ExcerptLength {
		from = max(0, min(first-ExcerptLength/3, to-ExcerptLength))
		to = min(len(line.text), from+ExcerptLength)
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
	number := fmt.Sprintf("%5d | ", at.Line)
	margin := strings.Repeat(" ", len(number)-2) + "| "
	underline := "^" + strings.Repeat("~", max(0, min(last, to)-first-1))
	return number + before + text.String() + after + "\n" +
		margin + strings.Repeat(" ", utf8.RuneCountInString(before)) + caret.String() + underline
}
