package avro

// Types that several references define. Generated schemas spell out each type that they use, and
// Avro accepts equal definitions, but the library does not.

import (
	"encoding/json"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"nyala/ingest/decode"
)

// Parse parses a schema with its references, which may repeat the definition of a type. Like Java's
// Avro, it ignores comments.
func Parse(s *decode.WriterSchema) (*Type, error) {
	plain := &decode.WriterSchema{Text: withoutComments(s.Text)}
	for _, r := range s.References {
		plain.References = append(plain.References, &decode.WriterSchema{Name: r.Name, Text: withoutComments(r.Text)})
	}
	return parseRepeated(plain)
}

var stringOrComment = regexp.MustCompile(`(?s)"(?:[^"\\]|\\.)*"|/\*.*?\*/|//[^\r\n]*`)

func withoutComments(text string) string {
	if json.Valid([]byte(text)) {
		return text
	}
	return stringOrComment.ReplaceAllStringFunc(text, func(match string) string {
		if match[0] == '"' {
			return match
		}
		return " "
	})
}

func parseRepeated(s *decode.WriterSchema) (*Type, error) {
	t, err := parseDistinct(s)
	if err == nil || len(s.References) == 0 {
		return t, err
	}
	seen := definitions{}
	distinct := &decode.WriterSchema{}
	for _, r := range s.References {
		distinct.References = append(distinct.References, &decode.WriterSchema{Name: r.Name, Text: seen.withoutRepeats(r.Text)})
	}
	distinct.Text = seen.withoutRepeats(s.Text)
	return parseDistinct(distinct)
}

// definitions holds the outline of each named type, by full name. An outline is a schema's JSON
// without docs, and with full names in place of the named types in it.
type definitions map[string]any

// withoutRepeats replaces the definitions that were seen before by their names. One that differs
// stays, so the library rejects it.
func (seen definitions) withoutRepeats(text string) string {
	var tree any
	if json.Unmarshal([]byte(text), &tree) != nil {
		return text
	}
	tree, _ = seen.walk(tree, "", new(0))
	out, _ := json.Marshal(tree) // it came from JSON
	return string(out)
}

// walk returns a type or a field without repeats, and its outline. It counts the definitions that
// differ from an earlier one in conflicts.
func (seen definitions) walk(node any, namespace string, conflicts *int) (kept, outline any) {
	switch n := node.(type) {
	case string:
		if !slices.ContainsFunc(kinds[:], func(k kindTraits) bool { return k.name == n }) {
			return n, fullName(n, namespace)
		}
	case []any:
		outlines := make([]any, len(n))
		for i := range n {
			n[i], outlines[i] = seen.walk(n[i], namespace, conflicts)
		}
		return n, outlines
	case map[string]any:
		return seen.walkObject(n, namespace, conflicts)
	}
	return node, node
}

func (seen definitions) walkObject(n map[string]any, namespace string, conflicts *int) (any, any) {
	outline := maps.Clone(n)
	before := *conflicts
	delete(outline, "doc")
	delete(outline, "namespace")
	name, _ := n["name"].(string)
	named := n["type"] == "record" || n["type"] == "enum" || n["type"] == "fixed"
	if named {
		if own, ok := n["namespace"].(string); ok {
			namespace = own
		}
		name = fullName(name, namespace)
		namespace = name[:max(strings.LastIndexByte(name, '.'), 0)]
		outline["name"] = name
	}
	for _, key := range []string{"type", "fields", "items", "values"} {
		if n[key] != nil {
			n[key], outline[key] = seen.walk(n[key], namespace, conflicts)
		}
	}
	switch {
	case !named:
		return n, outline
	case seen[name] == nil:
		seen[name] = outline
	case *conflicts == before && reflect.DeepEqual(seen[name], outline):
		return name, name
	default:
		*conflicts++
	}
	return n, name
}
