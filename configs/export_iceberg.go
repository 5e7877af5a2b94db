package configs

// Parsing and printing of the keys that only an Iceberg export has.

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// propertiesBytesMax keeps an export within the longest line of a stored definition, also with escapes.
const propertiesBytesMax = 4 << 10

// reservedProperties are set by Nyala, or are Iceberg's names for other parts of the metadata.
var reservedProperties = []string{"gc.enabled", "format-version", "uuid", "snapshot-count", "current-snapshot-id",
	"current-snapshot-summary", "current-snapshot-timestamp-ms", "current-schema", "default-partition-spec", "default-sort-order",
	"table_type", "metadata_location", "previous_metadata_location"}

// Iceberg has the settings of an export in that format.
type Iceberg struct {
	RewriteDeletes bool   // rewrite a data file of any size instead of giving it a delete file
	Properties     string // of the Iceberg table, as a JSON object so that Export is comparable; "" means none
}

// PropertyMap returns Properties as a map, or nil if there are none.
func (i Iceberg) PropertyMap() (properties map[string]string) {
	_ = json.Unmarshal([]byte(i.Properties), &properties) // "" is not JSON, and leaves it nil
	return properties
}

func (s *section) readIceberg() (i Iceberg) {
	i.RewriteDeletes = yamldoc.Optional(s.Section, "deletes", "", choice("position", "rewrite")).Value == "rewrite"

	properties := map[string]string{}
	for _, p := range s.Pairs("properties") {
		if strings.TrimSpace(p.Name) == "" || strings.HasPrefix(p.Name, "nyala.") || slices.Contains(reservedProperties, p.Name) {
			s.Report(p.At, s.Object("properties"),
				yamldoc.Problemf("the name %s is reserved", yamldoc.Quote(p.Name)).WithHint("remove it"))
		}
		properties[p.Name] = p.Value.Text
	}
	if len(properties) == 0 {
		return i
	}

	text, _ := json.Marshal(properties) // it has only strings
	if len(text) > propertiesBytesMax {
		s.Report(s.Node("properties").At, s.Object("properties"),
			yamldoc.Problemf("got %d bytes, want at most %s", len(text), formatSize(propertiesBytesMax)))
	}
	i.Properties = string(text)
	return i
}

func (i Iceberg) pairs() (pairs []string) {
	if i.RewriteDeletes {
		pairs = append(pairs, "deletes", "rewrite")
	}

	var entries []string
	properties := i.PropertyMap()
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		entries = append(entries, scalarText(name), scalarText(properties[name]))
	}
	if len(entries) > 0 {
		pairs = append(pairs, "properties", flowMapping(entries...))
	}
	return pairs
}
