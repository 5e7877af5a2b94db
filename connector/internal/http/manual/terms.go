package manual

// The terms of a query, and where a text has them.

import (
	"slices"
	"strings"
	"unicode"
)

const (
	// termsMax bounds the work for a query of many short words. It ignores the later ones.
	termsMax = 16

	// An excerpt has about this many bytes in all, and before its first match.
	excerptBytes = 240
	leadBytes    = 60
)

// fillers are the words of a question that say nothing about its subject.
var fillers = strings.Fields("a an and are can do does for how i in is it my of on or the to what when why with")

// Fragment is a part of an excerpt.
type Fragment struct {
	Text    string
	IsMatch bool
}

// termsOf returns the stems of a query's words. A name such as start_from is one word.
func termsOf(query string) (terms []string) {
	words := strings.FieldsFunc(fold(query), func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	for _, word := range words {
		term := stem(word)
		if !slices.Contains(fillers, word) && !slices.Contains(terms, term) && len(terms) < termsMax {
			terms = append(terms, term)
		}
	}
	return terms
}

// stem removes a common ending, so that "deleting" also finds "delete" and "deletes".
func stem(word string) string {
	const stemBytesMin = 4
	for _, ending := range []string{"ing", "ed", "es", "e", "s"} {
		if rest, ok := strings.CutSuffix(word, ending); ok && len(rest) >= stemBytesMin {
			return rest
		}
	}
	return word
}

// fold changes only the letters of ASCII to lower case, because others could change their length.
func fold(text string) string {
	folded := []byte(text)
	for i, b := range folded {
		if b >= 'A' && b <= 'Z' {
			folded[i] = b - 'A' + 'a'
		}
	}
	return string(folded)
}

func isLetterOrDigit(b byte) bool { return (b >= 'a' && b <= 'z') || (b >= '0' && b <= '9') }

// indexTerm returns the first offset, not before from, at which a word of a folded text starts with
// a term. It returns -1 if there is none.
func indexTerm(text, term string, from int) int {
	for {
		i := strings.Index(text[from:], term)
		if i < 0 {
			return -1
		}

		at := from + i
		if at == 0 || !isLetterOrDigit(text[at-1]) {
			return at
		}
		from = at + len(term)
	}
}

func countTerm(text, term string) (count int) {
	for at := indexTerm(text, term, 0); at >= 0; at = indexTerm(text, term, at+len(term)) {
		count++
	}
	return count
}

// excerpt returns the words around the term that is rarest in the passage, or else its first words.
func (p *passage) excerpt(terms []string) (fragments []Fragment) {
	match, fewest := 0, len(p.text)
	for _, term := range terms {
		if count := countTerm(p.foldedText, term); count > 0 && count < fewest {
			match, fewest = indexTerm(p.foldedText, term, 0), count
		}
	}

	// Cutting at spaces also keeps each character intact.
	start := 1 + strings.LastIndexByte(p.text[:max(0, match-leadBytes)], ' ')
	end := min(len(p.text), max(match, start+excerptBytes))
	for end < len(p.text) && p.text[end] != ' ' {
		end++
	}

	if start > 0 {
		fragments = append(fragments, Fragment{Text: "… "})
	}
	for word := range strings.SplitAfterSeq(p.text[start:end], " ") {
		folded := fold(word)
		isMatch := slices.ContainsFunc(terms, func(term string) bool { return indexTerm(folded, term, 0) >= 0 })
		fragments = append(fragments, Fragment{Text: word, IsMatch: isMatch})
	}
	if end < len(p.text) {
		fragments = append(fragments, Fragment{Text: " …"})
	}
	return fragments
}
