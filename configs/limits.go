package configs

// Limits on the work that a small file can cause.

import (
	"fmt"

	"github.com/goccy/go-yaml/token"
)

const (
	maxKeys          = maxColumns // per mapping; the YAML parser takes quadratic time
	maxPathBytes     = 64 << 20   // the YAML parser stores the complete path of each node
	maxReferredBytes = 64 << 20   // of all references in a Submission, which may repeat one
	maxFaults        = 100        // that are described; a suggestion compares a name with all others
)

// level is an open list or mapping.
type level struct {
	column int  // of its entries; 0 inside brackets
	list   bool // its entries start with a dash
	keys   int
	path   int // length of the path of its current entry
}

// checkShape returns the token at which a document becomes too costly to parse, or nil.
func checkShape(tokens token.Tokens) (*token.Token, problem) {
	const indexBytes = 8
	open, paths := []level{{}}, 0
	top := func() *level { return &open[len(open)-1] }
	brackets := 0
	for _, t := range tokens {
		list := t.Type == token.SequenceEntryType || t.Type == token.MappingKeyType
		key := t.Next != nil && t.Next.Type == token.MappingValueType
		switch column := t.Position.Column; {
		case t.Type == token.SequenceStartType || t.Type == token.MappingStartType:
			open, brackets = append(open, level{path: top().path + indexBytes}), brackets+1
		case (t.Type == token.SequenceEndType || t.Type == token.MappingEndType) && brackets > 0:
			for top().column > 0 {
				open = open[:len(open)-1]
			}
			open, brackets = open[:len(open)-1], brackets-1
		case list, key && (brackets == 0 || top().column > 0):
			for top().column > column || top().column == column && top().list && !list {
				open = open[:len(open)-1]
			}
			if top().column < column || top().list != list {
				open = append(open, level{column: max(column, 1), list: list, path: top().path + indexBytes})
			}
		}
		if key && len(open) > 1 {
			top().keys++
			top().path = open[len(open)-2].path + len(t.Value) + 1
		}
		switch paths += top().path; {
		case len(open) > maxNesting+1:
			return t, problem{fmt.Sprintf("got lists and mappings nested %d deep, want at most %d", len(open)-1, maxNesting), ""}
		case top().keys > maxKeys:
			return t, problem{fmt.Sprintf("got more than %d keys in one mapping", maxKeys), ""}
		case paths > maxPathBytes:
			return t, problem{"got too many values below long keys", ""}
		}
	}
	return nil, problem{}
}

// limitReferences makes references fail once they have yielded maxReferredBytes.
func (r *reader) limitReferences() {
	env, readFile, left := r.resolver.env, r.resolver.readFile, maxReferredBytes
	tooMuch := problem{fmt.Sprintf("the references expand to more than %s", formatSize(maxReferredBytes)), ""}
	r.resolver.env = func(name string) (string, bool) {
		text, set := env(name)
		if left -= len(text); left < 0 {
			r.fault(place{file: r.src.name}, "", tooMuch)
			return "", set
		}
		return text, set
	}
	r.resolver.readFile = func(name string) ([]byte, error) {
		if left < 0 {
			return nil, tooMuch
		}
		data, err := readFile(name)
		left -= len(data)
		return data, err
	}
}
