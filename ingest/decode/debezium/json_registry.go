package debezium

// The schemas that Confluent's JsonSchemaConverter keeps in a registry.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// registered finds the schemas that records name.
type registered struct {
	plans [2]*decode.Plans[*connectType] // by decode.Part
}

func (r *registered) init(row *decode.Row) (err error) {
	for part := 0; part < len(r.plans) && err == nil; part++ {
		r.plans[part], err = decode.NewPlans(row, decode.Part(part), decode.JSONSchema, parseRegistered)
	}
	return err
}

// find sets t if a value or key names one.
func (r *registered) find(text []byte, of decode.Part, t **connectType) (reason decode.Reason) {
	if r.plans[of].Framed(text) {
		*t, _, reason = r.plans[of].For(text)
	}
	return reason
}

func parseRegistered(s *decode.WriterSchema) (*connectType, error) {
	var root any
	if err := json.Unmarshal([]byte(s.Text), &root); err != nil {
		return nil, err
	}
	return registeredType(root, 1), nil
}

// registeredKinds has the names that connectKinds lacks.
var registeredKinds = map[string]schema.Kind{
	"integer": schema.Int64, "number": schema.Float64, "object": schema.JSON, "float32": schema.Float32, "float64": schema.Float64,
}

// registeredType converts a JSON Schema. It returns nil for one that has no single type, whose
// values are then read as without a schema.
func registeredType(node any, depth int) *connectType {
	n, _ := node.(map[string]any)
	if n == nil || depth > schemaDepthMax {
		return nil
	}
	if branches, _ := n["oneOf"].([]any); len(branches) == 2 {
		return optionalType(branches, depth)
	}
	name := cmp.Or(textOf(n["connect.type"]), textOf(n["type"]))
	t := &connectType{kind: cmp.Or(connectKinds[name], registeredKinds[name]), byName: map[string]*connectType{}}
	if t.kind == 0 {
		return nil
	}
	written, _ := n["connect.parameters"].(map[string]any)
	parameters := map[string]string{}
	for key, v := range written {
		parameters[key] = fmt.Sprint(v)
	}
	t.logical = decode.ConnectLogical(textOf(n["title"]), parameters)
	if preset, err := json.Marshal(n["default"]); err == nil {
		t.preset = string(preset)
	}
	properties, _ := n["properties"].(map[string]any)
	t.addProperties(properties, depth)
	if len(properties) == 0 {
		t.items = cmp.Or(registeredType(n["items"], depth+1), registeredType(n["additionalProperties"], depth+1))
		t.isMap = n["items"] == nil
	}
	return t
}

// optionalType converts the two branches of a oneOf, if one of them is null.
func optionalType(branches []any, depth int) (t *connectType) {
	for i, branch := range branches {
		if n, _ := branch.(map[string]any); textOf(n["type"]) == "null" {
			t = registeredType(branches[1-i], depth)
		}
	}
	if t != nil {
		t.optional = true
	}
	return t
}

// addProperties adds the fields of a struct, in the order of the source's columns.
func (t *connectType) addProperties(properties map[string]any, depth int) {
	position := map[string]float64{}
	for name, property := range properties {
		if f := registeredType(property, depth+1); f != nil {
			f.field = name
			t.byName[name] = f
			t.fields = append(t.fields, f)
			position[name], _ = property.(map[string]any)["connect.index"].(float64)
		}
	}
	slices.SortFunc(t.fields, func(a, b *connectType) int {
		return cmp.Or(cmp.Compare(position[a.field], position[b.field]), cmp.Compare(a.field, b.field))
	})
}

func textOf(v any) string {
	text, _ := v.(string)
	return text
}
