package icebergcatalog

// Iceberg's table metadata, and the parts of it that belong to the owner of a catalog.

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"nyala/connector/iceberg"
)

// metadataPathKey is the property that tells a catalog or an engine where to write its metadata files.
const metadataPathKey = "write.metadata.path"

// metadata is the content of a metadata file, whichever program has written it.
type metadata struct {
	UUID       string            `json:"table-uuid"`
	Location   string            `json:"location"`
	Properties map[string]string `json:"properties"`
	Schemas    []map[string]any  `json:"schemas"`
	Schema     int               `json:"current-schema-id"`
	Snapshot   int64             `json:"current-snapshot-id"`

	Snapshots     []iceberg.Snapshot `json:"snapshots"`
	Sequence      int64              `json:"last-sequence-number"`
	UpdatedMillis int64              `json:"last-updated-ms"`
	LastColumn    int                `json:"last-column-id"`
	Specs         []partitionSpec    `json:"partition-specs"`
	Spec          int                `json:"default-spec-id"`
	SortOrder     int                `json:"default-sort-order-id"`

	all map[string]json.RawMessage // all keys, as they were read
}

type partitionSpec struct {
	ID     int              `json:"spec-id"`
	Fields []partitionField `json:"fields"`
}

type partitionField struct {
	Name      string `json:"name"`
	Transform string `json:"transform"`
	Source    int    `json:"source-id"`
	ID        int    `json:"field-id"`
}

func parseMetadata(text []byte) (*metadata, error) {
	m := &metadata{}
	err := json.Unmarshal(text, m)
	if err == nil {
		err = json.Unmarshal(text, &m.all)
	}
	if err != nil {
		return nil, fmt.Errorf("the table's metadata: %w", err)
	}
	return m, nil
}

// MarshalJSON implements json.Marshaler. Only the properties and the schemas can differ from what was read.
func (m *metadata) MarshalJSON() ([]byte, error) {
	out := map[string]any{}
	for key, value := range m.all {
		out[key] = value
	}
	out["properties"] = m.Properties
	out["schemas"] = m.Schemas
	return json.Marshal(out)
}

// adopt adds the properties and the comments of columns that the owner of a catalog has set in
// registered, which may be nil. A property that the export sets keeps the export's value.
func (m *metadata) adopt(registered *metadata) {
	if registered == nil {
		return
	}

	if m.Properties == nil {
		m.Properties = map[string]string{}
	}
	for key, value := range registered.Properties {
		if _, isSet := m.Properties[key]; !isSet && !registered.isOfExport(key) {
			m.Properties[key] = value
		}
	}

	// A column keeps its id through a rename, but a rebuild replaces all ids. In an export that has
	// started over, an id may even belong to another column.
	byID := map[any]map[string]any{}
	byPath := map[string]map[string]any{}
	eachField(registered.currentSchema(), "", func(path string, field map[string]any) {
		byID[field["id"]] = field
		byPath[path] = field
	})
	isRebuilt := true
	eachField(m.currentSchema(), "", func(_ string, field map[string]any) { isRebuilt = isRebuilt && byID[field["id"]] == nil })

	eachField(m.currentSchema(), "", func(path string, field map[string]any) {
		former := byID[field["id"]]
		if isRebuilt || m.UUID != registered.UUID {
			former = byPath[path]
		}
		if comment, ok := former["doc"]; ok {
			field["doc"] = comment
		}
	})
}

// isOfExport reports whether the export has set a property, so that it ends with its setting.
func (m *metadata) isOfExport(key string) bool {
	var configured []string
	_ = json.Unmarshal([]byte(m.Properties[iceberg.PropertiesKey]), &configured) // it is absent if there are none
	return strings.HasPrefix(key, "nyala.") || slices.Contains(configured, key)
}

func (m *metadata) currentSchema() map[string]any { return m.schemaByID(m.Schema) }

func (m *metadata) schemaByID(id int) map[string]any {
	for _, s := range m.Schemas {
		if s["schema-id"] == float64(id) {
			return s
		}
	}
	return nil
}

// eachField calls visit for the fields of all structs in a type.
func eachField(of any, prefix string, visit func(path string, field map[string]any)) {
	nested, _ := of.(map[string]any)
	if nested == nil {
		return
	}

	fields, _ := nested["fields"].([]any)
	for _, f := range fields {
		if field, ok := f.(map[string]any); ok {
			path := fmt.Sprint(prefix, ".", field["name"])
			visit(path, field)
			eachField(field["type"], path, visit)
		}
	}
	eachField(nested["element"], prefix, visit)
	eachField(nested["value"], prefix, visit)
}
