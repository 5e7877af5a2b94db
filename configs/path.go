package configs

// Field paths, and the other notations that users confuse with them.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// parsePath accepts names separated by dots. A dot in a name is written \.
func parsePath(v yamldoc.Value) (string, error) {
	text := v.Text
	if plain, notation := otherPath(text); notation != "" {
		p := yamldoc.Problemf("%s is written as %s, want names separated by dots", yamldoc.Quote(text), notation)
		if plain != "" {
			p.Hint = "write " + plain
		} else {
			p.Hint = "a path cannot index into an array; use a json column for the entire array"
		}
		return "", p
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

// subscript matches a bracketed key or index, as in JSONPath and JavaScript.
var subscript = regexp.MustCompile(`\[\s*(?:'([^']*)'|"([^"]*)"|(\d+|\*))\s*\]`)

// otherPath detects a path in another notation, and converts it to ours. plain is empty if the path
// indexes into an array.
func otherPath(text string) (plain, notation string) {
	switch {
	case strings.HasPrefix(text, "/") && len(text) > 1:
		names := strings.Split(text[1:], "/")
		for i, name := range names {
			names[i] = escapeName(strings.NewReplacer("~1", "/", "~0", "~").Replace(name))
		}
		return strings.Join(names, "."), "JSON Pointer"
	case strings.HasPrefix(text, "$.") || strings.HasPrefix(text, "$["):
		text, notation = strings.TrimPrefix(text[1:], "."), "JSONPath"
	case strings.HasPrefix(text, ".") && !strings.HasPrefix(text, "..") && len(text) > 1:
		text, notation = text[1:], "a jq path"
	case subscript.MatchString(text), slices.Contains(pathNames(text), "*"):
		notation = "JSONPath"
	default:
		return "", ""
	}
	intoArray := slices.Contains(pathNames(text), "*")
	plain = subscript.ReplaceAllStringFunc(text, func(match string) string {
		parts := subscript.FindStringSubmatch(match)
		intoArray = intoArray || parts[3] != ""
		return "." + escapeName(parts[1]+parts[2])
	})
	plain = strings.TrimPrefix(plain, ".")
	if intoArray || slices.Contains(pathNames(plain), "") {
		plain = ""
	}
	return plain, notation
}

func escapeName(name string) string { return nameEscapes.Replace(name) }

// pathWarning returns a warning for a path that may not mean what was intended, or "".
func pathWarning(path string) string {
	switch {
	case slices.ContainsFunc(pathNames(path), func(name string) bool { return strings.TrimFunc(name, yamldoc.IsSpace) != name }):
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
