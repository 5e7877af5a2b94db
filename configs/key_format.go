package configs

// Reads how the keys of a connector's records are written.

import (
	"fmt"
	"slices"
	"strings"
)

// KeyFormat says how a record's key is encoded. Without it, each key is recognized by its bytes.
type KeyFormat string

// The formats of keys.
const (
	KeyBinary   KeyFormat = "binary"   // a big-endian number, a UUID of 16 bytes, or bytes
	KeyText     KeyFormat = "text"     // plain text, even if it looks like JSON
	KeyAvro     KeyFormat = "avro"     // with the id of a schema of the registry
	KeyProtobuf KeyFormat = "protobuf" // the same
)

// checkKeyFormat needs the connector's added and constant columns.
func (c *connectorSettings) checkKeyFormat() {
	if c.KeyFormat == "" {
		return
	}
	fault := func(message, hint string) {
		c.fault(c.node("key_format").at, c.object("key_format"), problem{message, hint})
	}
	bare := c.KeyFormat == KeyBinary || c.KeyFormat == KeyText
	switch {
	case c.Format == FormatDebeziumJSON:
		c.notOfFormat("key_format")
	case c.KeySchema.Text != "":
		fault("got both key_format and a key_schema, want one of them", "")
	case !bare && !strings.HasSuffix(string(c.Format), string(c.KeyFormat)):
		fault(fmt.Sprintf("keys in %s need values in the same format, and these are %s", c.KeyFormat, c.Format), "")
	case !bare && c.Schema.Text != "":
		fault("the registry is not used if the schema is given", "give a key_schema instead")
	case bare && c.Write == WriteChanges && len(c.tombstoneColumns()) > 1:
		fault(fmt.Sprintf("a key in %s is one value, and a tombstone needs %s", c.KeyFormat, enumerate(c.tombstoneColumns(), "and")), "")
	}
}

// tombstoneColumns are the columns of the primary key that a tombstone's key must have.
func (c *connectorSettings) tombstoneColumns() []string {
	if c.table == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.table.PrimaryKey), func(column string) bool {
		_, path := c.filledBy(column)
		return path == nil
	})
}
