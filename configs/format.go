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

// formatTraits says which settings a format takes.
type formatTraits struct {
	name    Format
	schemas bool // it needs a schema, of the registry or of the file
	message bool // a schema has several messages
}

var formats = []formatTraits{
	{name: FormatJSON},
	{name: FormatJSONSchema},
	{name: FormatAvro, schemas: true},
	{name: FormatProtobuf, schemas: true, message: true},
	{name: FormatCSV},
	{name: FormatRaw},
	{name: FormatDebeziumJSON},
	{name: FormatDebeziumAvro, schemas: true},
}

// GivenSchema is a schema of records that name none.
type GivenSchema struct {
	Text string // also when it came from File; "" when none is given
	File string // as written; "" when the text itself is in the configuration
}

// schemaBytesMax bounds a given schema. The catalog keeps it with each settings version.
const schemaBytesMax = 256 << 10

func (c *connectorSettings) readFormat() {
	var names []Format
	for _, f := range formats {
		names = append(names, f.name)
	}
	format := optional(c.section, "format", defaultFormat, choice(names...))
	c.Format = format.value
	if !format.ok {
		return
	}
	c.readCSV()
	traits := formats[slices.Index(names, c.Format)]
	c.readOnTruncate()
	if !traits.message {
		c.notOfFormat("message")
	}
	if !traits.schemas {
		c.notOfFormat("schema", "schema_file", "key_schema", "key_schema_file")
		return
	}
	c.Schema, c.KeySchema = c.readSchema("schema"), c.readSchema("key_schema")
	message := optional(c.section, "message", "", parseText)
	c.Message = message.value
	switch {
	case c.node("schema") != nil || c.node("schema_file") != nil:
	case !c.hasRegistry:
		c.fault(format.at, c.object("format"), problem{fmt.Sprintf("%s cannot be read without its schemas", c.Format),
			"add schema_registry: {url: ...} to kafka, or a schema_file for records that name no schema"})
	case message.given && traits.message:
		c.fault(message.at, c.object("message"), problem{"records of a schema registry name their message themselves", "leave it out, or give a schema_file"})
	}
}

// notOfFormat reports keys that mean nothing for the connector's format.
func (c *connectorSettings) notOfFormat(keys ...string) {
	for _, key := range keys {
		if n := c.node(key); n != nil {
			c.fault(n.at, c.object(key), problem{fmt.Sprintf("the format %s takes no %s", c.Format, key), "set another format, or leave it out"})
		}
	}
}

// readSchema reads a key with a schema's text, or the key with its file.
func (c *connectorSettings) readSchema(key string) GivenSchema {
	if n := c.node(key); n != nil && n.kind == kindMapping {
		c.fault(n.at, c.object(key), problem{"got keys and values, want the schema as text", "put it in single quotes, or into a " + key + "_file"})
		return GivenSchema{}
	}
	text := optional(c.section, key, "", parseSchema)
	file, content, ok := c.section.readFile(key + "_file")
	if text.given && file.given {
		c.fault(file.at, c.label, problem{fmt.Sprintf("got both %s and %s_file, want one of them", key, key), ""})
	} else if ok {
		text.value, _ = judge(c.reader, value{at: file.at, text: content}, c.object(key+"_file"), parseSchema)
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

// format prints the settings of a connector's format that are given.
func (p *printer) format(k Connector) {
	p.csv(k.CSV)
	if k.OnTruncate != "" {
		p.line(2, "on_truncate: "+string(k.OnTruncate))
	}
	p.schema("schema", k.Schema)
	p.schema("key_schema", k.KeySchema)
	if k.KeyFormat != "" {
		p.line(2, "key_format: "+string(k.KeyFormat))
	}
	if k.Message != "" {
		p.line(2, "message: "+scalarText(k.Message))
	}
}

func (p *printer) schema(key string, s GivenSchema) {
	if s.File != "" {
		p.line(2, key+"_file: "+scalarText(s.File))
	} else if s.Text != "" {
		p.line(2, key+": "+scalarText(s.Text))
	}
}
