package decode

// Logical types: what an integer, bytes or text stand for, and Kafka Connect's names for them.

import (
	"strconv"
	"time"

	"nyala/store/schema"
)

// Logical is what a schema says of a value beside its type. A kind that does not fit the value's
// type is ignored.
type Logical struct {
	Kind             LogicalKind
	Unit             Unit // of times
	Precision, Scale int  // of a decimal; a precision of 0 is unknown
	WallClock        bool // of a timestamp: it has no zone, and is written as if it were in UTC
}

// LogicalKind is the kind of a Logical.
type LogicalKind uint8

// The kinds.
const (
	Plain             LogicalKind = iota
	AsDecimal                     // bytes
	AsVariableDecimal             // a record of scale and value
	AsDate                        // an integer
	AsTimeOfDay                   // an integer
	AsInstant                     // an integer
	AsLocalTime                   // an integer
	AsUUID                        // text, or 16 bytes
	AsJSON                        // text
	AsZonedText                   // text: a timestamp with its zone
)

// connectNames are the names of schemas in Kafka Connect and Debezium. Debezium counts timestamps
// without a zone as if they were in UTC. So they are instants unless the settings name a zone.
var connectNames = map[string]Logical{
	"org.apache.kafka.connect.data.Decimal":   {Kind: AsDecimal},
	"org.apache.kafka.connect.data.Date":      {Kind: AsDate},
	"org.apache.kafka.connect.data.Time":      {Kind: AsTimeOfDay, Unit: Milliseconds},
	"org.apache.kafka.connect.data.Timestamp": {Kind: AsInstant, Unit: Milliseconds},
	"io.debezium.time.Date":                   {Kind: AsDate},
	"io.debezium.time.Time":                   {Kind: AsTimeOfDay, Unit: Milliseconds},
	"io.debezium.time.MicroTime":              {Kind: AsTimeOfDay, Unit: Microseconds},
	"io.debezium.time.NanoTime":               {Kind: AsTimeOfDay, Unit: Nanoseconds},
	"io.debezium.time.Timestamp":              {Kind: AsInstant, Unit: Milliseconds, WallClock: true},
	"io.debezium.time.MicroTimestamp":         {Kind: AsInstant, Unit: Microseconds, WallClock: true},
	"io.debezium.time.NanoTimestamp":          {Kind: AsInstant, Unit: Nanoseconds, WallClock: true},
	"io.debezium.time.ZonedTimestamp":         {Kind: AsZonedText},
	"io.debezium.time.IsoTimestamp":           {Kind: AsZonedText, WallClock: true},
	"io.debezium.data.VariableScaleDecimal":   {Kind: AsVariableDecimal},
	"io.debezium.data.Uuid":                   {Kind: AsUUID},
	"io.debezium.data.Json":                   {Kind: AsJSON},
}

// ConnectLogical is what a schema of Kafka Connect with that name and these parameters stands for.
func ConnectLogical(name string, parameters map[string]string) Logical {
	l := connectNames[name]
	if l.Kind == AsDecimal {
		scale, err := strconv.ParseInt(parameters["scale"], 10, 32)
		if err != nil {
			return Logical{}
		}
		l.Scale = int(scale)
		l.Precision, _ = strconv.Atoi(parameters["connect.decimal.precision"]) // it may be absent
	}
	return l
}

// ColumnType is the type of a column that takes the values, whatever the settings are. plain is the
// kind for values without a logical type.
func (l Logical) ColumnType(plain schema.Kind) schema.Type {
	switch l.Kind {
	case AsDecimal:
		if l.Precision > 0 && l.Precision <= schema.DecimalDigitsMax && l.Scale >= 0 && l.Scale <= l.Precision {
			return schema.Type{Kind: schema.Decimal, Precision: uint8(l.Precision), Scale: uint8(l.Scale)}
		}
		return schema.Type{Kind: schema.String}
	case AsVariableDecimal, AsTimeOfDay, AsLocalTime:
		return schema.Type{Kind: schema.String}
	case AsDate:
		return schema.Type{Kind: schema.Date}
	case AsInstant, AsZonedText:
		return schema.Type{Kind: schema.Timestamp}
	case AsUUID:
		return schema.Type{Kind: schema.UUID}
	case AsJSON:
		return schema.Type{Kind: schema.JSON}
	}
	return schema.Type{Kind: plain}
}

// LogicalInt appends what an integer stands for.
func (row *Row) LogicalInt(column int, l Logical, v int64) Reason {
	switch l.Kind {
	case AsDate:
		return row.Date(column, v)
	case AsTimeOfDay:
		return row.TimeOfDay(column, v, l.Unit)
	case AsInstant:
		if row.isWallClock(column, l) {
			return row.WallClock(column, v, l.Unit)
		}
		return row.Instant(column, v, l.Unit)
	case AsLocalTime:
		return row.LocalTime(column, v, l.Unit)
	}
	return row.Int(column, v)
}

// LogicalBytes appends what bytes stand for.
func (row *Row) LogicalBytes(column int, l Logical, b []byte) Reason {
	switch {
	case l.Kind == AsDecimal:
		return row.Decimal(column, b, l.Scale)
	case l.Kind == AsUUID && len(b) == 16:
		return row.UUID(column, [16]byte(b))
	}
	return row.Bytes(column, b)
}

// LogicalString appends what text stands for. In edition 2 it is promoted to bytes, as Avro
// specifies, and not read as base64.
func (row *Row) LogicalString(column int, l Logical, text []byte) Reason {
	if row.Columns[column].Type.Kind == schema.Binary && row.Options.Edition2() {
		return row.Bytes(column, text)
	}
	if l.Kind == AsJSON && row.Columns[column].Type.Kind == schema.JSON {
		return row.BareText(column, text)
	}
	if reason := row.String(column, text); reason != "" || !l.WallClock || !row.isWallClock(column, l) {
		return reason
	}
	return row.moveToZone(column)
}

// AppendInt appends what an integer stands for as JSON. Times beyond the years 1 to 9999 stay numbers.
func (l Logical) AppendInt(dst []byte, v int64) []byte {
	if text, ok := l.appendTime(append(dst, '"'), v); ok {
		return append(text, '"')
	}
	return strconv.AppendInt(dst, v, 10)
}

// AppendBytes appends what bytes stand for as JSON. Decimals beyond DecimalBytesMax stay bytes.
func (l Logical) AppendBytes(dst, b []byte) []byte {
	switch {
	case l.Kind == AsDecimal && len(b) <= DecimalBytesMax:
		return appendDecimal(dst, b, l.Scale)
	case l.Kind == AsUUID && len(b) == 16:
		return append(appendUUID(append(dst, '"'), [16]byte(b)), '"')
	}
	return AppendBase64(dst, b)
}

// appendTime appends a time as ISO 8601 writes it. ok is false if it is none of the years 1 to 9999.
func (l Logical) appendTime(dst []byte, v int64) (text []byte, ok bool) {
	layout := time.RFC3339Nano
	switch l.Kind {
	case AsDate:
		return time.Unix(v*86400, 0).UTC().AppendFormat(dst, time.DateOnly), v >= dayMin && v <= dayMax
	case AsTimeOfDay:
		return appendClock(dst, v, l.Unit), v != -1<<63
	case AsLocalTime:
		layout = "2006-01-02T15:04:05.999999999"
	case AsInstant:
	default:
		return dst, false
	}
	seconds, nanos := l.Unit.split(v)
	return time.Unix(seconds, nanos).UTC().AppendFormat(dst, layout), seconds >= timeMin/1_000_000 && seconds <= timeMax/1_000_000
}

// appendClock appends a time of day. Databases also have 24:00:00, and MySQL has -838:59:59.
func appendClock(dst []byte, v int64, unit Unit) []byte {
	if v < 0 {
		dst, v = append(dst, '-'), -v
	}
	seconds, nanos := unit.split(v)
	if seconds < 10*3600 {
		dst = append(dst, '0')
	}
	dst = strconv.AppendInt(dst, seconds/3600, 10)
	return time.Unix(seconds%3600, nanos).UTC().AppendFormat(dst, ":04:05.999999999")
}

var perSecond = [...]int64{Seconds: 1, Milliseconds: 1e3, Microseconds: 1e6, Nanoseconds: 1e9}

// split cuts a number of the unit into seconds and nanoseconds, which are not negative.
func (u Unit) split(v int64) (seconds, nanos int64) {
	n := perSecond[u]
	seconds, rest := v/n, v%n
	if rest < 0 {
		seconds, rest = seconds-1, rest+n
	}
	return seconds, rest * (1e9 / n)
}
