package configs

// Constraints that the Debezium formats and envelopes put on a connector's other settings.

import (
	"fmt"
	"strings"
)

// Formats of Debezium's change events.
const (
	FormatDebeziumJSON Format = "debezium-json"
	FormatDebeziumAvro Format = "debezium-avro"
)

// Decimals is how the records of FormatDebeziumJSON encode a decimal that has no schema.
type Decimals string

// The values of Decimals.
const (
	DecimalsText   Decimals = "text"   // Debezium's decimal.handling.mode=string
	DecimalsBase64 Decimals = "base64" // the unscaled value; the scale is the column's
)

// checkDebezium sets the default of write to changes, and rejects settings that would produce an
// incorrect table. With edition 2, insert keeps a history of all events.
func (c *connectorSettings) checkDebezium() {
	if !c.isDebezium() && !c.Envelope.isSet() {
		return
	}
	source := string(c.Format)
	if c.Envelope.isSet() {
		source = "an envelope"
	}
	if history := c.Write == WriteInsert && c.Edition >= 2; !history {
		if n := c.node("write"); n != nil && (n.text == string(WriteUpsert) || n.text == string(WriteInsert) || c.Write == WriteMerge) {
			c.fault(n.at, c.object("write"),
				problem{fmt.Sprintf("got %s, but %s has updates and deletes", n.text, source),
					"set write: changes, or remove it; with edition: 2, write: insert keeps each event as a row"})
		}
		c.Write = WriteChanges
	}
	for _, f := range c.Fields {
		if inRow, ok := strings.CutPrefix(strings.TrimPrefix(f.Path, "payload."), "after."); ok && c.isDebezium() {
			c.fault(c.node("fields").at, c.object("fields")+" of "+f.Column,
				problem{fmt.Sprintf("got %s, but %s unwraps the row automatically", quote(f.Path), c.Format), "write " + quote(inRow)})
		}
	}
}
