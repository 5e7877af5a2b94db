package configs

// Constraints that the Debezium formats and envelopes put on a connector's other settings.

import (
	"strings"

	"nyala/configs/internal/yamldoc"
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
		if n := c.Node("write"); n != nil && (n.Text == string(WriteUpsert) || n.Text == string(WriteInsert) || c.Write == WriteMerge) {
			c.Report(n.At, c.Object("write"),
				yamldoc.Problemf("got %s, but %s has updates and deletes", n.Text, source).
					WithHint("set write: changes, or remove it; with edition: 2, write: insert keeps each event as a row"))
		}
		c.Write = WriteChanges
	}
	for _, f := range c.Fields {
		if inRow, ok := strings.CutPrefix(strings.TrimPrefix(f.Path, "payload."), "after."); ok && c.isDebezium() {
			c.Report(c.Node("fields").At, c.Object("fields")+" of "+f.Column,
				yamldoc.Problemf("got %s, but %s unwraps the row automatically", yamldoc.Quote(f.Path), c.Format).
					WithHint("write "+yamldoc.Quote(inRow)))
		}
	}
}
