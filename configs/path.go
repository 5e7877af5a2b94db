package configs

// Field paths.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// otherNotationPattern matches a path in JSON Pointer or JSONPath, which would name no field.
var otherNotationPattern = regexp.MustCompile(`^/(?s:.)|^\$[.\[]|\[\s*(?:'[^']*'|"[^"]*"|\d+|\*)\s*\]`)

// parsePath accepts names separated by dots. A dot in a name is written \.
func parsePath(v yamldoc.Value) (string, error) {
	text := v.Text
	if otherNotationPattern.MatchString(text) || slices.Contains(pathNames(text), "*") {
		return "", yamldoc.Got(v, "names separated by dots, such as user.id").
			WithHint("a path has no prefix, and cannot index into an array")
	}
	if slices.Contains(pathNames(text), "") {
		return "", yamldoc.Got(v, "a path such as user.id").WithHint(`a dot that belongs to a name is written \.`)
	}
	return text, nil
}

var (
	nameEscapes = strings.NewReplacer(`\`, `\\`, ".", `\.`)
	maskEscapes = strings.NewReplacer(`\\`, "x", `\.`, "x")
)

// pathNames splits a path at its dots. An escaped dot or backslash becomes x.
func pathNames(path string) []string { return strings.Split(maskEscapes.Replace(path), ".") }

func escapeName(name string) string { return nameEscapes.Replace(name) }

// pathWarning returns a warning for a path that may not mean what was intended, or "".
func pathWarning(path string) string {
	switch {
	case slices.ContainsFunc(pathNames(path), func(name string) bool { return strings.TrimSpace(name) != name }):
		return fmt.Sprintf("%s has a leading or trailing space in a name, so it matches only a field with the same space",
			yamldoc.Quote(path))
	case strings.Contains(path, ":") && !strings.Contains(path, "."):
		return fmt.Sprintf("%s is a single name that contains a colon; a nested field is written %s",
			yamldoc.Quote(path), strings.ReplaceAll(path, ":", "."))
	}
	return ""
}

// IsPath reports whether a path is valid in a connector's fields. Some field names resemble other
// notations and are rejected.
func IsPath(path string) bool {
	_, err := parsePath(yamldoc.Value{Text: path})
	return err == nil
}
