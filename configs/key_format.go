package configs

// Parsing of the format of record keys.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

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
	case c.Format == FormatDebeziumJSON:
		c.notOfFormat("key_format")
	case c.KeySchema.Text != "":
		fault("got both key_format and a key_schema, want one of them", "")
	case !bare && !strings.HasSuffix(string(c.Format), string(c.KeyFormat)):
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
