package manual

// Finds the sections that have the words of a query.

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"
	"unicode/utf8"
)

// Anyone may search without a token, so these bound the work of one request.
const (
	queryRunesMax = 200
	resultsMax    = 20
)

// ErrLongQuery means that a query has more than 200 characters.
var ErrLongQuery = errors.New("the query is too long")

// Result is a section that a search has found.
type Result struct {
	Link
	Page    string // the title of the section's page
	Excerpt []Fragment
}

// passage is the text from one heading to the next of any rank.
//
// A search reads all passages, which are about a megabyte, once for each word. That takes
// milliseconds, so an inverted index would only cost memory on every node.
type passage struct {
	Link
	page string // its title
	text string

	// The same three texts, in lower case. Each byte keeps its offset.
	foldedPage, foldedTitle, foldedText string
}

// Search returns the sections that fit a query best, the best first. Case, punctuation and common
// endings are ignored, and a word also matches the start of a longer one.
func (m *Manual) Search(query string) ([]Result, error) {
	if length := utf8.RuneCountInString(query); length > queryRunesMax {
		return nil, fmt.Errorf("%w: it has %d characters, want at most %d", ErrLongQuery, length, queryRunesMax)
	}
	passages, err := m.passages()
	if err != nil {
		return nil, err
	}

	terms := termsOf(query)
	scores := scoresOf(passages, terms, fold(strings.Join(strings.Fields(query), " ")))

	var found []int
	for i, score := range scores {
		if score > 0 {
			found = append(found, i)
		}
	}
	slices.SortStableFunc(found, func(a, b int) int { return cmp.Compare(scores[b], scores[a]) })

	var results []Result
	for _, i := range found[:min(len(found), resultsMax)] {
		p := &passages[i]
		results = append(results, Result{Link: p.Link, Page: p.page, Excerpt: p.excerpt(terms)})
	}
	return results, nil
}

// scoresOf rates each passage in the manner of BM25: a rare term counts for more than a common one,
// and each repetition of a term counts for less than the one before.
func scoresOf(passages []passage, terms []string, phrase string) []float64 {
	scores := make([]float64, len(passages))
	covered := make([]float64, len(passages)) // the rarity of the terms that each passage has
	total := 0.0                              // and that of all terms

	for _, term := range terms {
		weights, having := make([]float64, len(passages)), 0
		for i := range passages {
			weights[i] = passages[i].weightOf(term)
			if weights[i] > 0 {
				having++
			}
		}

		rarity := math.Log(1 + float64(len(passages))/float64(1+having))
		total += rarity
		for i, weight := range weights {
			scores[i] += rarity * weight
			if weight > 0 {
				covered[i] += rarity
			}
		}
	}

	for i := range passages {
		p := &passages[i]

		// A question has words that its answer lacks, so half of the query is enough. More is far better.
		if covered[i] == 0 || covered[i] < total/2 {
			scores[i] = 0
			continue
		}
		share := covered[i] / total
		scores[i] *= share * share * folderWeight(path.Dir(p.Reference), terms)

		// Someone who is paged pastes the words of a message.
		if len(terms) > 1 && (strings.Contains(p.foldedText, phrase) || strings.Contains(p.foldedTitle, phrase)) {
			scores[i] *= 2
		}
	}
	return scores
}

// folderWeight puts a guide before a page that only lists the same words, or explains their code.
// But a single name, such as start_from, is what the reference is for.
func folderWeight(folder string, terms []string) float64 {
	isName := len(terms) == 1 && strings.Contains(terms[0], "_")
	switch {
	case folder == "docs/reference" && isName:
		return 1.5
	case folder == "docs/reference", folder == "docs/sources":
		return 0.75
	case folder == "docs/internals":
		return 0.4
	}
	return 1
}

// weightOf is 0 if the passage lacks a term. Its text adds less than 1, so that a heading counts for more.
func (p *passage) weightOf(term string) float64 {
	// A long passage has many words by chance.
	const usualBytes = 1000
	count := float64(countTerm(p.foldedText, term))
	weight := count / (count + 0.5 + float64(len(p.text))/usualBytes)

	if countTerm(p.foldedTitle, term) > 0 {
		weight += 1
	}
	if countTerm(p.foldedPage, term) > 0 {
		weight += 0.4
	}
	return weight
}

// readPassages renders the pages of the contents, but keeps only their text.
func (m *Manual) readPassages() (passages []passage, _ error) {
	parts, err := m.Contents()
	if err != nil {
		return nil, err
	}

	for _, part := range parts {
		for _, link := range part.Pages {
			page, err := m.render(link.Reference)
			if err != nil {
				return nil, fmt.Errorf("manual: page %s: %w", link.Reference, err)
			}
			passages = append(passages, passagesOf(link.Reference, page)...)
		}
	}
	return passages, nil
}

func passagesOf(name string, page *Page) (passages []passage) {
	for i, heading := range page.blocks {
		if !heading.isHeading() {
			continue
		}

		var words []string
		for _, block := range page.blocks[i+1:] {
			if block.isHeading() {
				break
			}
			words = append(words, strings.Fields(block.plainText())...)
		}

		p := passage{Link: Link{Reference: name, Title: heading.plainText()}, page: page.Title, text: strings.Join(words, " ")}
		if heading.Tag != "h1" {
			p.Reference += "#" + heading.id
		}
		p.foldedPage = fold(p.page)
		p.foldedTitle = fold(p.Title)
		p.foldedText = fold(p.text)
		passages = append(passages, p)
	}
	return passages
}
