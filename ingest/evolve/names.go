package evolve

// Names of columns and paths, from the names of fields.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	nameMax = 120 // a configuration takes 128 characters, and a number may follow
	pathMax = 512 // bytes; every file of the table holds the path
)

// Names are the names that a table's columns have, in lower case: SQL engines do not tell cases
// apart.
type Names map[string]bool

var notOfNames = regexp.MustCompile(`[^A-Za-z0-9_]+`)

// For gives out a name for the column of a field, one that a configuration takes. Other characters
// than letters, digits and _ become _. A name that is taken gets _2, _3 and so on.
func (n Names) For(path ...string) string {
	base := notOfNames.ReplaceAllString(strings.Join(path, "_"), "_")
	if base == "" || base[0] <= '9' {
		base = "_" + base
	}
	base = base[:min(len(base), nameMax)]
	name := base
	for i := 2; n[strings.ToLower(name)]; i++ {
		name = fmt.Sprintf("%s_%d", base, i)
	}
	n[strings.ToLower(name)] = true
	return name
}

var pathEscapes = strings.NewReplacer(`\`, `\\`, ".", `\.`)

// Path is the path of a field as a connector's fields have it, or why there is none.
func Path(names ...string) (string, error) {
	escaped := make([]string, len(names))
	for i, name := range names {
		escaped[i] = pathEscapes.Replace(name)
	}
	path := strings.Join(escaped, ".")
	if slices.Contains(names, "") || len(path) > pathMax || !utf8.ValidString(path) {
		return "", fmt.Errorf("got a field with a name of %d bytes, want 1 to %d bytes of UTF-8 to make a column of it", len(names[len(names)-1]), pathMax)
	}
	return path, nil
}
