package sequences_test

// The shape of a sequence's data: the size of its rows, and how popular one key is.

import (
	"slices"
	"strings"

	"pgregory.net/rapid"
)

// shape is zero for small rows with uniform keys.
type shape struct {
	longText   string // a further value of the text fields, or ""
	hotPercent int    // of the writes go to the first key, in addition to its share of the others
}

// drawShape draws texts that are too long for a dictionary, or for a page.
func drawShape(t *rapid.T) shape {
	return shape{strings.Repeat("document-", pick(t, "words", 0, 600, 16_000)), pick(t, "hot percent", 0, 50, 90)}
}

func (s shape) drawKey(t *rapid.T) int {
	if s.hotPercent > 0 && rapid.IntRange(0, 99).Draw(t, "percent") < s.hotPercent {
		return 1
	}
	return rapid.IntRange(1, 5).Draw(t, "id")
}

// fittingValues returns the values that a column takes.
func (s shape) fittingValues(path string) []any {
	values := slices.Clone(fitting[path])
	if s.longText != "" && (path == "customer" || path == "geo.city") {
		values = append(values, s.longText+"1", s.longText+"2")
	}
	return values
}

// abridge shortens the long values in a description.
func (s shape) abridge(text string) string {
	if s.longText == "" {
		return text
	}
	return strings.ReplaceAll(text, s.longText, "document-...")
}
