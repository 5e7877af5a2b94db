package avro

// Avro's logical types, and those that Kafka Connect adds to Avro schemas.

import (
	"fmt"

	library "github.com/twmb/avro"

	"nyala/ingest/decode"
)

var logicalTypes = map[string]decode.Logical{
	"decimal":                {Kind: decode.AsDecimal},
	"uuid":                   {Kind: decode.AsUUID},
	"date":                   {Kind: decode.AsDate},
	"time-millis":            {Kind: decode.AsTimeOfDay, Unit: decode.Milliseconds},
	"time-micros":            {Kind: decode.AsTimeOfDay, Unit: decode.Microseconds},
	"timestamp-millis":       {Kind: decode.AsInstant, Unit: decode.Milliseconds},
	"timestamp-micros":       {Kind: decode.AsInstant, Unit: decode.Microseconds},
	"timestamp-nanos":        {Kind: decode.AsInstant, Unit: decode.Nanoseconds},
	"local-timestamp-millis": {Kind: decode.AsLocalTime, Unit: decode.Milliseconds},
	"local-timestamp-micros": {Kind: decode.AsLocalTime, Unit: decode.Microseconds},
	"local-timestamp-nanos":  {Kind: decode.AsLocalTime, Unit: decode.Nanoseconds},
}

// logicalOf returns a node's logical type. Avro's specification requires ignoring unknown and
// invalid ones.
func logicalOf(n *library.SchemaNode) decode.Logical {
	if l, known := logicalTypes[n.LogicalType]; known && n.OkLogicalType() {
		l.Precision, l.Scale = n.Precision, n.Scale
		return l
	}
	name, ok := n.Props["connect.name"].(string)
	if !ok {
		name = fullName(n.Name, n.Namespace)
	}
	written, _ := n.Props["connect.parameters"].(map[string]any)
	parameters := map[string]string{}
	for key, v := range written {
		parameters[key] = fmt.Sprint(v)
	}
	return decode.ConnectLogical(name, parameters)
}

// carries reports whether the type can represent a logical type.
func (t *Type) carries(l decode.Logical) bool {
	switch l.Kind {
	case decode.AsDecimal, decode.AsBits:
		return t.Kind == Bytes || t.Kind == Fixed
	case decode.AsVariableDecimal:
		return len(t.Fields) == 2 && t.Fields[0].Type.Kind == Int && t.Fields[1].Type.Kind == Bytes
	case decode.AsUUID:
		return t.Kind == String || (t.Kind == Fixed && t.size == 16)
	case decode.AsJSON, decode.AsZonedText, decode.AsDateText:
		return t.Kind == String
	}
	return t.Kind == Int || t.Kind == Long
}
