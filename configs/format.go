package configs

// Reads a connector's format, and the schemas that the file gives.

import (
	"fmt"
	"slices"
	"strings"
)

// Formats beside FormatJSON.
const (
	FormatJSONSchema Format = "json-schema" // JSON, as the serializers of schema registries write it
	FormatAvro       Format = "avro"
	FormatProtobuf   Format = "protobuf"
	FormatCSV        Format = "csv"
	FormatRaw        Format = "raw" // the whole value into one column
)

var (
	formats = []Format{
		FormatJSON, FormatJSONSchema, FormatAvro, FormatProtobuf, FormatCSV, FormatRaw, FormatDebeziumJSON, FormatDebeziumAvro,
	}
	// schemaFormats need a schema, from the registry or from the file.
	schemaFormats = []Format{FormatAvro, FormatProtobuf, FormatDebeziumAvro}
)

// GivenSchema is a schema of records that name none.
type GivenSchema struct {
	Text string // also when it came from File; "" when none is given
	File string // as written; "" when the text itself is in the configuration
}

// schemaBytesMax bounds a given schema. The catalog keeps it with each settings version.
const schemaBytesMax = 256 << 10

// keySpecs lists the key with a schema's text and the key with its file.
func (g *GivenSchema) keySpecs(name string) []keySpec {
	read := func(s *section) { *g = s.readSchema(name) }
	return []keySpec{
		{name: name, yaml: scalarText(g.Text), omit: g.Text == "" || g.File != "", formats: schemaFormats, read: read},
		{name: name + "_file", yaml: scalarText(g.File), omit: g.File == "", formats: schemaFormats},
	}
}

// checkSchemas checks that a format which needs schemas has a source for them.
func (c *connectorSettings) checkSchemas() {
	switch {
	case !slices.Contains(schemaFormats, c.Format), c.node("schema") != nil, c.node("schema_file") != nil:
	case !c.hasRegistry:
		c.fault(c.node("format").at, c.object("format"), problem{fmt.Sprintf("%s cannot be read without its schemas", c.Format),
			"add schema_registry: {url: ...} to kafka, or a schema_file for records that name no schema"})
	case c.Format == FormatProtobuf && c.node("message") != nil:
		c.fault(c.node("message").at, c.object("message"),
			problem{"records of a schema registry name their message themselves", "leave it out, or give a schema_file"})
	}
}

// notOfFormat reports a key that has no meaning for the connector's format.
func (c *connectorSettings) notOfFormat(key string) {
	if n := c.node(key); n != nil {
		c.fault(n.at, c.object(key), problem{fmt.Sprintf("the format %s takes no %s", c.Format, key), "set another format, or leave it out"})
	}
}

// readSchema reads a key with a schema's text, or the key with its file.
func (s *section) readSchema(key string) GivenSchema {
	if n := s.node(key); n != nil && n.kind == kindMapping {
		s.fault(n.at, s.object(key), problem{"got keys and values, want the schema as text", "put it in single quotes, or into a " + key + "_file"})
		return GivenSchema{}
	}
	text := optional(s, key, "", parseSchema)
	file, content, ok := s.readFile(key + "_file")
	if text.given && file.given {
		s.fault(file.at, s.label, problem{fmt.Sprintf("got both %s and %s_file, want one of them", key, key), ""})
	} else if ok {
		text.value, _ = judge(s.reader, value{at: file.at, text: content}, s.object(key+"_file"), parseSchema)
	}
	return GivenSchema{Text: text.value, File: file.value}
}

// parseSchema gives the same text however an editor ends lines: nodes compare their settings.
func parseSchema(v value) (string, error) {
	text := strings.TrimSpace(strings.ReplaceAll(v.text, "\r\n", "\n"))
	switch {
	case text == "":
		return "", problem{"got no text, want a schema", ""}
	case len(text) > schemaBytesMax:
		return "", problem{fmt.Sprintf("got a schema of %d bytes, want at most %s", len(text), formatSize(schemaBytesMax)), ""}
	case !strings.ContainsAny(text, "{[\""):
		return "", problem{got(v, "the text of a schema").message, "schema_file and key_schema_file take the name of a file"}
	}
	return text, nil
}

var separatorNames = map[string]string{"tab": "\t", `\t`: "\t", "comma": ",", "semicolon": ";", "pipe": "|", "space": " "}

func parseSeparator(v value) (string, error) {
	if separator := separatorNames[strings.ToLower(v.text)]; separator != "" {
		return separator, nil
	}
	if len(v.text) != 1 || strings.ContainsAny(v.text, "\"\r\n") {
		return "", got(v, `one character of ASCII, such as ";" or "|", or the word tab`)
	}
	return v.text, nil
}
