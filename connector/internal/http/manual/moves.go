package manual

// The former addresses of pages and sections.

import (
	"io/fs"
	"maps"
	"slices"
	"strings"
)

// movesFile has a line for each move, and explains its own format.
const movesFile = "docs/moved.txt"

// Move is a section that a page once had.
type Move struct {
	Anchor string // on the page that had it
	URL    string // where it is now
}

// Current returns today's Reference for one that a release has used. Any other stays as it is.
func (m *Manual) Current(reference string) string {
	moves := m.moves()

	// A browser learns of the page's move first, and of the section's move on the new page.
	name, _, _ := strings.Cut(reference, "#")
	if renamed, ok := moves[name]; ok {
		reference = renamed + strings.TrimPrefix(reference, name)
	}

	if moved, ok := moves[reference]; ok {
		return moved
	}
	return reference
}

// MovedFrom returns the sections that have left a page, or have another heading now.
func (m *Manual) MovedFrom(name string) (moved []Move) {
	moves := m.moves()
	for _, former := range slices.Sorted(maps.Keys(moves)) {
		if anchor, ok := strings.CutPrefix(former, name+"#"); ok {
			moved = append(moved, Move{Anchor: anchor, URL: "/" + moves[former]})
		}
	}
	return moved
}

// readMoves returns each former Reference with the present one.
func (m *Manual) readMoves() map[string]string {
	if m.files == nil {
		return nil
	}
	text, err := fs.ReadFile(m.files, movesFile)
	if err != nil {
		return nil // a program that embeds a node may pass only pages
	}

	moves := map[string]string{}
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) == 2 && !strings.HasPrefix(line, "#") {
			moves["docs/"+fields[0]] = "docs/" + fields[1]
		}
	}
	return moves
}
