package configs

// Parsing of the formats of a connector's values and keys, and of the schemas in the configuration.

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
	"nyala/internal/kafkaname"
	"nyala/internal/protobundle"
	"nyala/internal/recordformat"
)

// The formats other than FormatJSON.
const (
	FormatJSONSchema Format = "json-schema" // JSON as written by schema registry serializers
	FormatAvro       Format = "avro"
	FormatProtobuf   Format = "protobuf"
	FormatCSV        Format = "csv"
	FormatRaw        Format = "raw" // the entire value in one column

	FormatOTLPLogs    Format = "otlp-logs" // OpenTelemetry's protocol, in Protobuf or JSON
	FormatOTLPTraces  Format = "otlp-traces"
	FormatOTLPMetrics Format = "otlp-metrics"
	FormatInflux      Format = "influx" // InfluxDB's line protocol
)

// format returns the properties of the connector's format.
func (k *Connector) format() *recordformat.Format { return recordformat.Of(k.Format) }

// Translated reports whether the connector's records are rewritten as any number of JSON rows.
func (k *Connector) Translated() bool {
	return k.format().Translated || k.Envelope.isSet()
}

func (f Format) defaultUnit() TimestampUnit {
	if recordformat.Of(f).Nanoseconds {
		return Nanoseconds
	}
	return defaultTimestampUnit
}

// GivenSchema is the configured schema for records that do not identify their own.
type GivenSchema struct {
	Text string // also set if it was read from File; "" if there is no schema
	File string // as written; "" when the text itself is in the configuration
}

// schemaBytesMax limits a configured schema, because the catalog stores it with each settings
// version.
const schemaBytesMax = 256 << 10

// keySpecs lists the key with a schema's text and the key with its file.
func (g *GivenSchema) keySpecs(name string, format *recordformat.Format) []keySpec {
	read := func(s *section) { *g = s.readSchema(name) }
	return []keySpec{
		keySpec{name: name, yaml: scalarText(g.Text), omit: g.Text == "" || g.File != "", read: read}.only(format.NeedsSchema()),
		keySpec{name: name + "_file", yaml: scalarText(g.File), omit: g.File == ""}.only(format.NeedsSchema()),
	}
}

// checkSchemas checks that a format which needs schemas has a source for them.
func (c *connectorSettings) checkSchemas() {
	switch {
	case !c.format().NeedsSchema(), c.Node("schema") != nil, c.Node("schema_file") != nil:
	case c.LengthPrefixed:
		c.Report(c.Node("length_prefixed").At, c.Object("length_prefixed"),
			yamldoc.Problem{Message: "records that use a schema registry have no length", Hint: "remove it, or set schema_file"})
	case c.lacksRegistry():
		c.Report(c.Node("format").At, c.Object("format"), yamldoc.Problemf("%s cannot be read without its schemas", c.Format).
			WithHint("add schema_registry: {url: ...} to "+kafkaname.Section(c.Kafka)+", or a schema_file for records without a schema id"))
	case c.format().Encoding == recordformat.Protobuf && c.Node("message") != nil:
		c.Report(c.Node("message").At, c.Object("message"),
			yamldoc.Problem{Message: "records that use a schema registry identify their own message",
				Hint: "remove it, or set schema_file"})
	}
}

// notOfFormat reports a key that has no meaning for the connector's format.
func (c *connectorSettings) notOfFormat(key string) {
	if n := c.Node(key); n != nil {
		c.Report(n.At, c.Object(key), yamldoc.Problemf("the format %s does not accept %s", c.Format, key).
			WithHint("set another format, or remove it"))
	}
}

// readSchema reads a schema from key, or from the file named by key_file.
func (s *section) readSchema(key string) GivenSchema {
	if n := s.Node(key); n != nil && n.Kind == yamldoc.KindMapping {
		s.Report(n.At, s.Object(key),
			yamldoc.Problem{Message: "got a mapping, want the schema as text", Hint: "put it in single quotes, or use " + key + "_file"})
		return GivenSchema{}
	}
	text := yamldoc.Optional(s.Section, key, "", parseSchema)
	file, content, ok := s.readFileWith(key+"_file", s.schemaFile)
	if text.Present && file.Present {
		s.Report(file.At, s.Label, yamldoc.Problemf("got both %s and %s_file, want one of them", key, key))
	} else if ok {
		text.Value, _ = yamldoc.ParseValue(s.Reader, yamldoc.Value{At: file.At, Text: content}, s.Object(key+"_file"), parseSchema)
	}
	return GivenSchema{Text: text.Value, File: file.Value}
}

// schemaFile returns a schema with the .proto files that it imports. An import is relative to the
// schema's directory, or else to one of the parent directories that name lists.
func (r *reader) schemaFile(name string) (string, error) {
	text, err := r.Resolver.File(name)
	if err != nil {
		return "", err
	}
	return protobundle.Join(text, func(imported string) (string, error) {
		if !filepath.IsLocal(imported) {
			return "", yamldoc.Problemf("got the import %q, want a relative path without ..", imported)
		}
		for dir := name; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			if text, err := r.Resolver.File(filepath.Join(filepath.Dir(dir), imported)); err == nil {
				return text, nil
			}
		}
		_, err := r.Resolver.File(filepath.Join(filepath.Dir(name), imported))
		return "", yamldoc.Problemf("import %q: %v", imported, err).WithHint("put the imported files beside the schema")
	})
}

// parseSchema normalizes line endings, because nodes compare their settings.
func parseSchema(v yamldoc.Value) (string, error) {
	text := strings.TrimSpace(strings.ReplaceAll(v.Text, "\r\n", "\n"))
	switch {
	case text == "":
		return "", yamldoc.Problem{Message: "got no text, want a schema"}
	case len(text) > schemaBytesMax:
		return "", yamldoc.Problemf("got a schema of %d bytes, want at most %s", len(text), formatSize(schemaBytesMax))
	case !strings.ContainsAny(text, "{[\""):
		return "", yamldoc.Got(v, "the text of a schema").WithHint("use schema_file or key_schema_file for a file name")
	}
	return text, nil
}

var separatorNames = map[string]string{"tab": "\t", `\t`: "\t", "comma": ",", "semicolon": ";", "pipe": "|", "space": " "}

func parseSeparator(v yamldoc.Value) (string, error) {
	if separator := separatorNames[strings.ToLower(v.Text)]; separator != "" {
		return separator, nil
	}
	if len(v.Text) != 1 || strings.ContainsAny(v.Text, "\"\r\n") {
		return "", yamldoc.Got(v, `one character of ASCII, such as ";" or "|", or the word tab`)
	}
	return v.Text, nil
}

// KeyFormat is the encoding of a record's key. If it is not set, the encoding is detected for each
// key.
type KeyFormat string

// The key formats.
const (
	KeyBinary   KeyFormat = "binary"   // a big-endian number, a 16-byte UUID, or raw bytes
	KeyText     KeyFormat = "text"     // plain text, even if it looks like JSON
	KeyAvro     KeyFormat = "avro"     // with a schema registry id
	KeyProtobuf KeyFormat = "protobuf" // likewise
)

// checkKeyFormat must run after the added and constant columns are read.
func (c *connectorSettings) checkKeyFormat() {
	if c.KeyFormat == "" {
		return
	}
	fault := func(message, hint string) {
		c.Report(c.Node("key_format").At, c.Object("key_format"), yamldoc.Problem{Message: message, Hint: hint})
	}
	bare := c.KeyFormat == KeyBinary || c.KeyFormat == KeyText
	switch {
	case c.format().InlineSchemas && c.KeyFormat != KeyText:
		fault(fmt.Sprintf("got %s, but the keys of %s are JSON", c.KeyFormat, c.Format),
			"remove it, or write text for the key's entire text")
	case c.KeySchema.Text != "":
		fault("got both key_format and a key_schema, want one of them", "")
	case !bare && c.format().Encoding != recordformat.Encoding(c.KeyFormat):
		fault(fmt.Sprintf("%s keys need values in the same format, but the values are %s", c.KeyFormat, c.Format), "")
	case !bare && c.Schema.Text != "":
		fault("the registry is not used when the schema is configured", "set key_schema instead")
	case bare && c.Write == WriteChanges && len(c.tombstoneColumns()) > 1:
		fault(fmt.Sprintf("a %s key is a single value, but a tombstone needs %s", c.KeyFormat,
			yamldoc.Enumerate(c.tombstoneColumns(), "and")), "")
	}
}

// tombstoneColumns returns the primary key columns that a tombstone's key must contain.
func (c *connectorSettings) tombstoneColumns() []string {
	if c.table == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.table.PrimaryKey), func(column string) bool {
		_, path := c.filledBy(column)
		return path == nil
	})
}
