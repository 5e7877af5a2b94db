package protobuf

// Messages that represent a single value: times, decimals, wrappers and JSON.

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// meaning is what a message represents.
type meaning uint8

const (
	object    meaning = iota // its fields
	wrapper                  // its only field
	choice                   // the field that is set, or null
	instant                  // seconds and nanoseconds since 1970
	duration                 // seconds and nanoseconds
	date                     // year, month, day
	timeOfDay                // hours, minutes, seconds, nanoseconds
	decimal                  // unscaled bytes, precision, scale
)

// wellKnown lists the messages with a special meaning, and the kinds of their fields. A schema may
// declare one of these names itself; if its fields differ, it is an ordinary object.
var wellKnown = map[protoreflect.FullName]struct {
	meaning meaning
	kinds   string
}{
	"google.protobuf.BoolValue":   {wrapper, "bool"},
	"google.protobuf.Int32Value":  {wrapper, "int32"},
	"google.protobuf.Int64Value":  {wrapper, "int64"},
	"google.protobuf.UInt32Value": {wrapper, "uint32"},
	"google.protobuf.UInt64Value": {wrapper, "uint64"},
	"google.protobuf.FloatValue":  {wrapper, "float"},
	"google.protobuf.DoubleValue": {wrapper, "double"},
	"google.protobuf.StringValue": {wrapper, "string"},
	"google.protobuf.BytesValue":  {wrapper, "bytes"},
	"google.protobuf.Struct":      {wrapper, "[message]"},
	"google.protobuf.ListValue":   {wrapper, "[message]"},
	"google.protobuf.FieldMask":   {wrapper, "[string]"},
	"google.protobuf.Value":       {choice, "enum double string bool message message"},
	"google.protobuf.Timestamp":   {instant, "int64 int32"},
	"google.protobuf.Duration":    {duration, "int64 int32"},
	"google.type.Date":            {date, "int32 int32 int32"},
	"google.type.TimeOfDay":       {timeOfDay, "int32 int32 int32 int32"},
	"google.type.Decimal":         {wrapper, "string"},
	"confluent.type.Decimal":      {decimal, "bytes uint32 int32"},
}

func meaningOf(d protoreflect.MessageDescriptor) meaning {
	var kinds []string
	for i := range d.Fields().Len() {
		f := d.Fields().Get(i)
		kinds = append(kinds, f.Kind().String())
		if f.Cardinality() == protoreflect.Repeated {
			kinds[i] = fmt.Sprintf("[%s]", f.Kind())
		}
	}
	if known := wellKnown[d.FullName()]; known.kinds == strings.Join(kinds, " ") {
		return known.meaning
	}
	return object
}

// inner returns the field that a wrapper or a choice represents, or nil for null.
func (m *message) inner(slots []slot) *field {
	for i := range m.fields {
		if m.meaning == wrapper || (slots[i].count > 0 && !m.fields[i].isNull) {
			return &m.fields[i]
		}
	}
	return nil
}

// The ranges of Protobuf's time types.
const (
	secondsMin  = -62135596800 // the year 1
	secondsMax  = 253402300799 // the year 9999
	durationMax = 315576000000
)

// small returns the value of an int32 field.
func (s *slot) small() int64 { return int64(int32(s.n)) }

func instantOf(s []slot) (t time.Time, ok bool) {
	seconds, nanos := int64(s[0].n), s[1].small()
	return time.Unix(seconds, nanos).UTC(), seconds >= secondsMin && seconds <= secondsMax && nanos >= 0 && nanos < 1e9
}

// daysOf returns a date as days since 1970. A date without a year, month or day is invalid.
func daysOf(s []slot) (days int64, ok bool) {
	year, month, day := int(s[0].small()), time.Month(s[1].small()), int(s[2].small())
	t := time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	y, m, d := t.Date()
	return t.Unix() / 86400, y == year && m == month && d == day && year >= 1 && year <= 9999
}

// microsOf returns a time of day as microseconds since midnight.
func microsOf(s []slot) (micros int64, ok bool) {
	hours, minutes, seconds, nanos := s[0].small(), s[1].small(), s[2].small(), s[3].small()
	micros = ((hours*60+minutes)*60+seconds)*1e6 + nanos/1e3
	return micros, min(hours, minutes, seconds, nanos) >= 0 && minutes < 60 && seconds <= 60 && nanos < 1e9 && micros <= 86400e6
}

// appendSeconds appends a duration as a number of seconds.
func appendSeconds(dst []byte, s []slot) (text []byte, ok bool) {
	seconds, nanos := int64(s[0].n), s[1].small()
	if seconds < 0 || nanos < 0 {
		dst, seconds, nanos = append(dst, '-'), -seconds, -nanos
	}
	if seconds < 0 || seconds > durationMax || nanos < 0 || nanos >= 1e9 {
		return dst, false
	}
	dst = strconv.AppendInt(dst, seconds, 10)
	if nanos == 0 {
		return dst, true
	}
	point := len(dst)
	dst = strconv.AppendInt(dst, 1e9+nanos, 10) // the leading 1 preserves the zeros after it
	dst[point] = '.'
	return bytes.TrimRight(dst, "0"), true
}

var zero = []byte{0}

// decimalOf returns the unscaled value and the scale of a decimal.
func decimalOf(data []byte, s []slot) (unscaled []byte, scale int) {
	unscaled = data[s[0].from:s[0].to]
	if len(unscaled) == 0 {
		unscaled = zero
	}
	return unscaled, int(s[2].small())
}
