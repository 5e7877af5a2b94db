package yamldoc

// Limits on the work that a small file can cause in the YAML parser.

import (
	"fmt"

	"github.com/goccy/go-yaml/token"
)

const (
	MaxKeys      = 4096     // per mapping; the YAML parser takes quadratic time
	maxPathBytes = 64 << 20 // the YAML parser stores the complete path of each node
)

// level is an open list or mapping.
type level struct {
	column int  // of its entries; 0 inside brackets
	list   bool // its entries start with a dash
	keys   int
	path   int // length of the path of its current entry
}

// checkShape returns the token at which a document becomes too costly to parse, or nil.
func checkShape(tokens token.Tokens) (*token.Token, Problem) {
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
		paths += top().path
		switch {
		case len(open) > maxNesting+1:
			return t, Problem{fmt.Sprintf("got lists and mappings nested %d deep, want at most %d", len(open)-1, maxNesting), ""}
		case top().keys > MaxKeys:
			return t, Problem{fmt.Sprintf("got more than %d keys in one mapping", MaxKeys), ""}
		case paths > maxPathBytes:
			return t, Problem{"got too many values below long keys", ""}
		}
	}
	return nil, Problem{}
}
