package remedytest

// Finding quotes and commands in a printed text.

import (
	"regexp"
	"slices"
	"strings"
)

// findQuote returns where a text has a quote, or -1.
func findQuote(text, quote string) int {
	pattern := strings.ReplaceAll(regexp.QuoteMeta(quote), "%s", `.*?`)
	if at := regexp.MustCompile(pattern).FindStringIndex(text); at != nil {
		return at[0]
	}
	return -1
}

// proseWords are the words with which a sentence continues after a command.
var proseWords = strings.Fields("after afterwards again and before first for if instead on or since that then to until up when with")

// commandLine returns the words of the command line at the start of a text. It ends with the line,
// with a punctuation mark, or before a word of prose.
func commandLine(text string) (words []string) {
	line, _, _ := strings.Cut(text, "\n")
	for _, word := range strings.Fields(line) {
		bare := strings.TrimRight(word, ".,;:)`")
		if slices.Contains(proseWords, bare) || strings.HasPrefix(word, "(") {
			break
		}
		words = append(words, bare)
		if bare != word {
			break
		}
	}
	return words
}

var placeholder = regexp.MustCompile(`^[A-Z_]+$`)

// filledIn replaces the placeholders of a command line, such as FILE, and appends the other values.
func filledIn(words, values []string) []string {
	words = slices.Clone(words)
	for i, word := range words {
		if placeholder.MatchString(word) && len(values) > 0 {
			words[i], values = values[0], values[1:]
		}
	}
	return append(words, values...)
}
