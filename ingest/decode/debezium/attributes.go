package debezium

// Events from Debezium's CloudEventsConverter. Their data have only before and after. The rest of
// the envelope is in attributes, which package cloudevents has turned into headers.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/ingest/decode"
	"nyala/ingest/decode/cloudevents"
)

const attributePrefix = "ce_" + cloudevents.DebeziumPrefix

// attribute is a column that takes a field of the envelope, and the header that has it.
type attribute struct {
	column int
	header string
}

func attributesOf(o *decode.Options) (list []attribute) {
	for column := range o.Schema.Columns {
		if _, path := paths(o, column); o.CloudEvents && path != nil && path[0] != "before" {
			name := strings.ToLower(strings.ReplaceAll(path[len(path)-1], "_", ""))
			if path[0] == "transaction" {
				name = "tx" + name
			}
			list = append(list, attribute{column: column, header: attributePrefix + name})
		}
	}
	return list
}

// envelopeOp returns the op of an envelope, whose own field has that text.
func (e *events) envelopeOp(field []byte) []byte {
	if e.encoding.currentShape().isEventData() {
		return e.row.Record.Header(attributePrefix + "op")
	}
	return field
}

// readEnvelope is encoding.readEnvelope, followed by the attributes.
func (e *events) readEnvelope(value []byte, deletion bool) decode.Reason {
	if reason := e.encoding.readEnvelope(value, deletion); reason != "" || !e.encoding.currentShape().isEventData() {
		return reason
	}
	for _, a := range e.attributes {
		text := e.row.Record.Header(a.header)
		if text == nil || !e.lacks(a.column) || (deletion && !slices.Contains(e.ofDeletion, a.column)) {
			continue
		}
		if reason := e.row.Took(a.column, 0, e.row.BareText(a.column, text)); reason != "" {
			e.row.Fault.Got = fmt.Sprintf("an attribute of %d bytes", len(text))
			return reason
		}
	}
	return ""
}

// unopenedEvent rejects a structured CloudEvent that would be taken for a flattened row.
func (e *events) unopenedEvent(want string) decode.Reason {
	e.row.Fault.Got = "a CloudEvent from Debezium's CloudEventsConverter"
	return e.row.Stop(decode.Envelope, -1, 0, want)
}
