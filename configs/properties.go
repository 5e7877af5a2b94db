package configs

// A connector as flat properties, the form of Kafka Connect's REST interface.

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// Properties are a connector's keys, joined with dots, and their values as text. A list is
// separated by commas, or is a JSON array.
type Properties map[string]string

// ConnectorProperties returns the connectors by their names as written, with *** for secrets.
func (c *Config) ConnectorProperties() map[string]Properties {
	out := map[string]Properties{}
	_, root := parseStored((&Config{Connectors: c.Connectors, Creators: c.Creators, templates: c.templates}).ShownDefinition())
	for _, k := range root.Get("connectors").List() {
		p := Properties{}
		p.flatten("", k)
		out[p["name"]] = p
	}
	return out
}

// WrittenName returns a connector's name in the file. It differs with table: "{topic}".
func (c *Config) WrittenName(k Connector) string {
	if t, expanded := c.templates[k.Name]; expanded {
		return t.name
	}
	return k.Name
}

func (p Properties) flatten(key string, n *yamldoc.Node) {
	for _, e := range n.Entries {
		p.flatten(yamldoc.JoinPath(key, e.Key.Text), e.Value)
	}
	var items []string
	for _, item := range n.Items {
		items = append(items, item.Text)
	}
	if isListOfMappings(n) {
		p[key] = mappingsJSON(n)
	} else if items != nil {
		p[key] = strings.Join(items, ",")
		if !slices.Equal(splitList(p[key]), items) {
			text, _ := json.Marshal(items) // strings cannot fail
			p[key] = string(text)
		}
	} else if n.Kind <= yamldoc.KindBool && (n.Text != "" || strings.HasPrefix(key, "constants.")) {
		p[key] = n.Text
	}
}

func isListOfMappings(n *yamldoc.Node) bool {
	return len(n.Items) > 0 && n.Items[0].Kind == yamldoc.KindMapping
}

// mappingsJSON returns a list of mappings with single values as JSON.
func mappingsJSON(list *yamldoc.Node) string {
	var items []string
	for _, n := range list.Items {
		var pairs []string
		for _, e := range n.Entries {
			value := []byte(e.Value.Text)
			if e.Value.Kind == yamldoc.KindText {
				value, _ = json.Marshal(e.Value.Text) // strings cannot fail
			}
			pairs = append(pairs, `"`+e.Key.Text+`"`, string(value))
		}
		items = append(items, flowMapping(pairs...))
	}
	return "[" + strings.Join(items, ", ") + "]"
}

func splitList(text string) (items []string) {
	if strings.HasPrefix(text, "[") && json.Unmarshal([]byte(text), &items) == nil {
		return items
	}
	items = strings.Split(text, ",")
	for i := range items {
		items[i] = strings.TrimSpace(items[i])
	}
	return items
}

// Property describes a key of Properties.
type Property struct {
	Name string
	Type string // STRING, BOOLEAN, INT, LIST or PASSWORD; MAP if column names follow after a dot
}

// PropertyKeys lists the keys of a connector.
func PropertyKeys() []Property { return propertyKeys("", new(Connector).keySpecs()) }

func propertyKeys(path string, specs []keySpec) (all []Property) {
	for _, k := range specs {
		name := yamldoc.JoinPath(path, k.name)
		kind, typed := map[string]string{"false": "BOOLEAN", "0": "INT", "[]": "LIST", "{}": "MAP"}[k.yaml]
		switch {
		case k.inner != nil:
			all = append(all, propertyKeys(name, k.inner)...)
			continue
		case secretKeys[yamldoc.JoinPath("connectors[]", name)]:
			kind = "PASSWORD"
		case !typed:
			kind = "STRING"
		}
		all = append(all, Property{name, kind})
	}
	return all
}

// Submission returns a definition that adds or replaces the connector, and the key on each of its
// lines. References stay references, so that a node rejects them instead of storing one as a
// secret.
func (p Properties) Submission() (_ Submission, keyOfLine map[int]string) {
	types := map[string]string{}
	for _, k := range PropertyKeys() {
		types[k.Name] = k.Type
	}
	var text strings.Builder
	text.WriteString("connectors:\n-\n")
	keyOfLine = map[int]string{1: "", 2: ""}
	var open []string
	for _, key := range slices.Sorted(maps.Keys(p)) {
		path := strings.SplitN(key, ".", 3)
		if !slices.Contains(keys["connectors[]"], path[0]) {
			path = []string{key} // so that the error has the complete name
		}
		if p[key] == "" && types[key] != "" { // forms send their empty fields
			continue
		}
		from := text.Len()
		for depth, name := range path {
			line := strings.Repeat("  ", depth+1) + scalarText(name) + ":"
			if depth == len(path)-1 {
				breakLine(&text, line+" "+strings.ReplaceAll(propertyText(types[key], p[key]), "$${", "${")+"\n")
			} else if depth >= len(open) || !slices.Equal(open[:depth+1], path[:depth+1]) {
				text.WriteString(line + "\n")
			}
		}
		for range strings.Lines(text.String()[from:]) {
			keyOfLine[len(keyOfLine)+1] = key
		}
		open = path[:len(path)-1]
	}
	return Submission{Text: text.String(), Add: true}, keyOfLine
}

func propertyText(kind, text string) string {
	switch word := strings.ToLower(strings.TrimSpace(text)); {
	case kind == "LIST" && strings.HasPrefix(word, "[") && json.Unmarshal([]byte(text), new([]map[string]any)) == nil:
		return strings.NewReplacer("\n", " ", "\r", " ", "\t", " ").Replace(text) // JSON is YAML
	case kind == "LIST":
		return flowList(splitList(text))
	case kind == "BOOLEAN" && (word == "true" || word == "false"), kind == "INT" && strings.Trim(word, "0123456789") == "":
		return word
	}
	return scalarText(text)
}
