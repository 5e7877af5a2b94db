// Package fieldpath reads and writes the paths of a configuration, such as user.id. Dots separate the
// names, and a backslash escapes a dot or a backslash that is part of a name.
package fieldpath

import "strings"

// Split returns the names of a path, outermost first.
func Split(path string) []string {
	var names []string
	var name strings.Builder
	for i := 0; i < len(path); i++ {
		switch {
		case path[i] == '\\' && i+1 < len(path) && (path[i+1] == '.' || path[i+1] == '\\'):
			i++
			name.WriteByte(path[i])
		case path[i] == '.':
			names = append(names, name.String())
			name.Reset()
		default:
			name.WriteByte(path[i])
		}
	}
	return append(names, name.String())
}

var escapes = strings.NewReplacer(`\`, `\\`, ".", `\.`)

// Join is the inverse of Split.
func Join(names []string) string {
	escaped := make([]string, len(names))
	for i, name := range names {
		escaped[i] = escapes.Replace(name)
	}
	return strings.Join(escaped, ".")
}
