package evolve

// Deriving column names and paths from field names.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"nyala/ingest/decode"
)

const (
	nameMax = 120 // a configuration allows 128 bytes, and a number may be appended
	pathMax = 512 // bytes; every file of the table holds the path
)

// Names holds a table's column names in lower case, because SQL engines are case-insensitive.
type Names map[string]bool

var (
	notOfNames      = regexp.MustCompile(`[^\pL\pM\p{Nd}_]+`)
	notOfASCIINames = regexp.MustCompile(`[^A-Za-z0-9_]+`) // releases up to 0.3.0 named columns in this way
)

// For allocates a valid column name for a field. Characters other than _ and the letters and digits
// of any script become _. A name that is taken gets the suffix _2, _3 and so on.
func (n Names) For(path ...string) string {
	name := n.unused(notOfNames, path)
	n[strings.ToLower(name)] = true
	return name
}

func (n Names) unused(invalid *regexp.Regexp, path []string) string {
	base := invalid.ReplaceAllString(strings.Join(path, "_"), "_")
	if first, _ := utf8.DecodeRuneInString(base); first != '_' && !unicode.IsLetter(first) {
		base = "_" + base
	}
	base = strings.ToValidUTF8(base[:min(len(base), nameMax)], "")
	name := base
	for i := 2; n[strings.ToLower(name)]; i++ {
		name = fmt.Sprintf("%s_%d", base, i)
	}
	return name
}

// Path returns a field's path in the syntax of a connector's fields, or an error if it has none.
func Path(names ...string) (string, error) {
	path := decode.JoinPath(names)
	if slices.Contains(names, "") || len(path) > pathMax || !utf8.ValidString(path) {
		return "", noName(names[len(names)-1])
	}
	return path, nil
}

func noName(name string) error {
	return fmt.Errorf("got a field with a name of %d bytes, want 1 to %d bytes of UTF-8 to create a column for it", len(name), pathMax)
}
