package main

// Finds the paragraphs of a file's comments, and fills their lines.

import (
	"go/scanner"
	"go/token"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// The widths of docs/internals/style.md. Only a line beyond lineColumns fails the check, so a
// paragraph without such a line keeps the breaks that its author chose.
const (
	lineColumns    = 140
	commentColumns = 100
	tabColumns     = 4
)

var (
	// proseLine matches a comment that is alone on its line, and captures what precedes its text. A
	// directive has no space after the slashes, and code and tables are indented further.
	proseLine = regexp.MustCompile(`^(\t*// )\S`)
	// layout matches text whose line has a meaning: a heading, an item of a list, a row, a link's
	// definition, a notice for tools, or aligned columns.
	layout = regexp.MustCompile(`^([#*+|-] |\d+[.)] |\[.*\]: |Deprecated:|(Unordered o|O)utput:)|\S(  +|\t)\S`)
)

// wrapComments fills each paragraph of prose that has too long a line. Only white space and the
// slashes between the words change.
func wrapComments(source []byte) []byte {
	lines := strings.Split(string(source), "\n")
	prefixes := prosePrefixes(source, lines)

	var wrapped []string
	for start := 0; start < len(lines); {
		prefix, end := prefixes[start], start+1
		for prefix != "" && prefixes[end] == prefix {
			end++
		}

		paragraph := lines[start:end]
		if prefix != "" && slices.ContainsFunc(paragraph, tooLong) {
			paragraph = fill(prefix, paragraph)
		}
		wrapped = append(wrapped, paragraph...)
		start = end
	}
	return []byte(strings.Join(wrapped, "\n"))
}

// prosePrefixes maps the index of each line of prose to its indentation and slashes. It scans the
// file, because a line of a raw string can look like a comment.
func prosePrefixes(source []byte, lines []string) map[int]string {
	file := token.NewFileSet().AddFile("", -1, len(source))
	var tokens scanner.Scanner
	tokens.Init(file, source, nil, scanner.ScanComments)

	prefixes := map[int]string{}
	for pos, kind, text := tokens.Scan(); kind != token.EOF; pos, kind, text = tokens.Scan() {
		index := file.PositionFor(pos, false).Line - 1
		if kind != token.COMMENT || strings.TrimLeft(lines[index], "\t") != text {
			continue
		}
		match := proseLine.FindStringSubmatch(lines[index])
		if match != nil && !layout.MatchString(text[len("// "):]) {
			prefixes[index] = match[1]
		}
	}
	return prefixes
}

// fill puts as many words on each line as fit. A word that is longer than a line gets its own.
func fill(prefix string, paragraph []string) (filled []string) {
	var words []string
	for _, line := range paragraph {
		words = append(words, strings.Fields(strings.TrimPrefix(line, prefix))...)
	}

	for _, word := range words {
		last := len(filled) - 1
		if last >= 0 && columns(filled[last]+" "+word) <= commentColumns {
			filled[last] += " " + word
		} else {
			filled = append(filled, prefix+word)
		}
	}
	return filled
}

func tooLong(line string) bool { return columns(line) > lineColumns }

func columns(line string) int {
	return utf8.RuneCountInString(line) + (tabColumns-1)*strings.Count(line, "\t")
}
