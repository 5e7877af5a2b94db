package json

// What a JSON Schema declares about a field.

import (
	"encoding/json"
	"slices"
	"strings"

	"nyala/ingest/decode"
)

// DeclaresNumber reports whether a JSON Schema allows the type number at a path, which leads through
// arrays without a step. It is false for an invalid schema.
func DeclaresNumber(s *decode.WriterSchema, path []string) bool {
	w := schemaWalk{documents: map[string]any{}, seen: map[schemaStep]bool{}}
	for _, d := range append([]*decode.WriterSchema{{Text: s.Text}}, s.References...) {
		var root any
		if json.Unmarshal([]byte(d.Text), &root) == nil {
			w.documents[d.Name] = root
		}
	}
	return w.isNumber("", w.documents[""], path)
}

type schemaWalk struct {
	documents map[string]any      // by the name of the reference; the schema itself has none
	seen      map[schemaStep]bool // references may form cycles
}

type schemaStep struct {
	document, pointer string
	left              int // names of the path
}

func (w *schemaWalk) isNumber(document string, node any, path []string) bool {
	n, _ := node.(map[string]any)
	if n == nil {
		return false
	}
	if types, _ := n["type"].([]any); len(path) == 0 && (n["type"] == "number" || slices.Contains(types, "number")) {
		return true
	}
	for _, key := range []string{"oneOf", "anyOf", "allOf"} {
		if all, _ := n[key].([]any); slices.ContainsFunc(all, func(branch any) bool { return w.isNumber(document, branch, path) }) {
			return true
		}
	}
	if ref, ok := n["$ref"].(string); ok && w.follow(document, ref, path) {
		return true
	}
	if len(path) == 0 {
		return false
	}
	properties, _ := n["properties"].(map[string]any)
	inner := properties[path[0]]
	if inner == nil {
		inner = n["additionalProperties"]
	}
	return w.isNumber(document, inner, path[1:]) || w.isNumber(document, n["items"], path)
}

// follow is isNumber for the target of a reference.
func (w *schemaWalk) follow(document, ref string, path []string) bool {
	name, pointer, _ := strings.Cut(ref, "#")
	if name != "" {
		document = name
	}
	step := schemaStep{document, pointer, len(path)}
	if w.seen[step] {
		return false
	}
	w.seen[step] = true
	node := w.documents[document]
	for _, key := range strings.Split(pointer, "/")[1:] {
		n, _ := node.(map[string]any)
		node = n[strings.NewReplacer("~1", "/", "~0", "~").Replace(key)]
	}
	return w.isNumber(document, node, path)
}
