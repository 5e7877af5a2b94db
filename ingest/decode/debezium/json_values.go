package debezium

// Converting Kafka Connect's JSON values to column types.

import (
	"encoding/base64"
	"slices"
	"strconv"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// Advice for values that are ambiguous without their schema.
const (
	wantNumber = "a number: this text may be a decimal in base64, whose scale is unknown. " +
		"Set schemas.enable=true for Kafka Connect's converters, or their decimal.format=NUMERIC with Debezium's " +
		"decimal.handling.mode=precise; or set decimals: text, or decimals: base64 for a decimal column with the source's scale"
	wantUnit = "a timestamp whose unit is known: set schemas.enable=true for Kafka Connect's converters, or give the column a unit in " +
		"fields: ms if the source has up to 3 fractional digits, us up to 6, else ns"
)

// cell appends a value, which is valid JSON. It appends nothing for null and for the placeholder.
func (d *JSON) cell(column int, value []byte, t *connectType) decode.Reason {
	switch value[0] {
	case 'n':
		return ""
	case 't', 'f':
		return d.Bool(column, value[0] == 't')
	case '{', '[':
		if d.events.withhold(column, value) {
			return ""
		}
		return d.nestedCell(column, value, t)
	case '"':
		text, _, fault := decode.StringAt(value, 0, &d.text)
		if fault != "" || d.events.withhold(column, text) {
			return fault
		}
		return d.textCell(column, text, t)
	}
	return d.numberCell(column, value, t)
}

func (d *JSON) textCell(column int, text []byte, t *connectType) decode.Reason {
	switch {
	case t == nil:
		return d.untypedText(column, text)
	case t.kind != schema.Binary:
		return d.LogicalString(column, t.logical, text)
	case !d.fromBase64(text):
		return d.Refuse(decode.BadType, "base64, as the schema says bytes")
	}
	return d.LogicalBytes(column, t.logical, d.binary)
}

// untypedText assumes that the source has the column's type.
func (d *JSON) untypedText(column int, text []byte) decode.Reason {
	//nyala:allow kinds the other kinds take the general path
	switch d.Columns[column].Type.Kind {
	case schema.JSON:
		if d.BareText(column, text) != "" {
			return d.Refuse(decode.BadType, "text that is JSON, or a column of type string")
		}
		return ""
	case schema.Binary:
		if d.fromBase64(text) {
			return d.Bytes(column, d.binary)
		}
	case schema.Decimal, schema.Int8, schema.Int16, schema.Int32, schema.Int64, schema.Float32, schema.Float64:
		return d.untypedNumber(column, text)
	}
	return d.String(column, text)
}

// untypedNumber appends text to a numeric column. Digits may also be base64: "1234" encodes
// -26588.24. Only a decimal column states a scale; for an integer the bytes may also be a BIT.
func (d *JSON) untypedNumber(column int, text []byte) decode.Reason {
	switch t := d.Columns[column].Type; {
	case len(text) == 0 || d.Options.Decimals == "text":
	case d.Options.Decimals == "base64" && t.Kind == schema.Decimal:
		if !d.fromBase64(text) {
			return d.Refuse(decode.BadType, "base64, as decimals says; set decimals: text for Debezium's decimal.handling.mode=string")
		}
		return d.Decimal(column, d.binary, int(t.Scale))
	case string(text) != "Infinity" && d.fromBase64(text):
		return d.Refuse(decode.BadType, wantNumber)
	}
	return d.String(column, text)
}

// fromBase64 decodes text into d.binary.
func (d *JSON) fromBase64(text []byte) bool {
	var err error
	d.binary, err = base64.StdEncoding.AppendDecode(d.binary[:0], text)
	return err == nil
}

// daysDigitsMax is the length of the longest number of days since 1970. A date with round takes a longer number
// as a time.
const daysDigitsMax = 7

func (d *JSON) numberCell(column int, number []byte, t *connectType) decode.Reason {
	definition := &d.Options.Schema.Columns[column]

	// A schema says what the number means. Without one, only the column's type can.
	var logical decode.Logical
	switch {
	case t != nil:
		logical = t.logical
	case definition.Type.Kind == schema.Date && (!definition.Round.IsSet() || len(number) <= daysDigitsMax):
		logical.Kind = decode.AsDate
	case definition.Type.Kind == schema.Timestamp, definition.Round.IsSet():
		// Debezium chooses a unit for each column, so the connector's default would be a guess.
		form, given := d.Options.Times[definition.Name]
		if !given {
			form.Unit = d.Options.TimestampUnit
			if form.Unit == decode.Milliseconds {
				return d.Refuse(decode.BadType, wantUnit)
			}
		}
		if v, whole := decode.ParseWhole(number); whole && d.untypedTime(column, v, form.Unit) == "" {
			return ""
		}
	}

	if logical.Kind != decode.Plain && logical.Kind != decode.AsDecimal {
		if v, whole := decode.ParseWhole(number); whole {
			return d.LogicalInt(column, logical, v)
		}
		return d.Refuse(decode.BadType, "a time as an integer")
	}
	if definition.Type.Kind == schema.JSON {
		return d.BareText(column, number)
	}
	return d.Number(column, number)
}

// untypedTime appends a numeric time that has no schema. In a row it has no zone, because Debezium
// writes zoned times as text. The envelope's own times are instants.
func (d *JSON) untypedTime(column int, v int64, unit decode.Unit) decode.Reason {
	if d.isEventTime[column] {
		return d.Instant(column, v, unit)
	}
	return d.WallClock(column, v, unit)
}

// nestedCell appends an object or an array.
func (d *JSON) nestedCell(column int, value []byte, t *connectType) decode.Reason {
	isJSON := d.Columns[column].Type.Kind == schema.JSON || d.Columns[column].Type.Nested()
	if t == nil || t.logical.Kind == decode.AsVariableDecimal {
		if scale, ok := d.variableDecimal(value); ok {
			return d.Decimal(column, d.binary, scale)
		}
	}
	if t == nil || !isJSON {
		return d.JSON(column, value)
	}
	d.nested = slices.Grow(d.nested[:0], (growthMax+1)*len(value)) // growing incrementally would allocate five times its size
	if !d.writeNested(value, t, growthMax*(len(d.Record.Key)+len(d.Record.Value))+scratchMax-d.Expanded) {
		return d.Refuse(decode.TooLarge, wantLessGrowth)
	}
	d.Expanded += len(d.nested)
	return d.Composite(column, d.nested, t)
}

// growthMax bounds the text of nested values, as a multiple of the record's size. An array of dates
// doubles.
const growthMax = 3

const wantLessGrowth = "a value that grows less when its decimals and times are written out"

// variableDecimal reads {"scale": 2, "value": "AJY="}, and leaves the unscaled value in d.binary.
func (d *JSON) variableDecimal(value []byte) (scale int, ok bool) {
	var hasScale, hasValue bool
	for c := enter(value, 0); c.next(); {
		switch {
		case string(c.name) == "scale" && decode.IsNumber(c.value()):
			v, whole := decode.ParseWhole(c.value())
			scale, hasScale = int(v), whole && decode.Fits(schema.Int32, v)
		case string(c.name) == "value" && c.first() == '"':
			hasValue = d.fromBase64(word(c.value()))
		default:
			return 0, false
		}
	}
	return scale, hasScale && hasValue
}

// writeNested appends a value to d.nested with its decimals and times formatted as they are for
// Avro. It fails beyond limit bytes.
func (d *JSON) writeNested(value []byte, t *connectType, limit int) bool {
	if t == nil || (value[0] != '{' && value[0] != '[') {
		d.nested = d.appendScalar(d.nested, value, t)
		return len(d.nested) <= limit
	}
	if t.logical.Kind == decode.AsVariableDecimal {
		if scale, ok := d.variableDecimal(value); ok {
			d.nested = decode.Logical{Kind: decode.AsDecimal, Scale: scale}.AppendBytes(d.nested, d.binary)
			return len(d.nested) <= limit
		}
	}
	c := enter(value, 0)
	d.nested = append(d.nested, value[0])
	for first := true; c.next(); first = false {
		if !first {
			d.nested = append(d.nested, ',')
		}
		if value[0] == '{' {
			d.nested = append(decode.AppendQuoted(d.nested, c.name), ':')
		}
		if !d.writeNested(c.value(), t.member(c.name), limit) {
			return false
		}
	}
	d.nested = append(d.nested, c.closer)
	return true
}

// appendScalar appends a value's logical form, or the value itself.
func (d *JSON) appendScalar(dst, value []byte, t *connectType) []byte {
	if t == nil {
		return append(dst, value...)
	}
	switch {
	case t.logical.Kind == decode.AsDecimal:
		if value[0] == '"' && d.fromBase64(word(value)) {
			return t.logical.AppendBytes(dst, d.binary)
		}
	case !decode.IsNumber(value): // it is copied unchanged
	case t.kind == schema.Float32 || t.kind == schema.Float64:
		if v, err := strconv.ParseFloat(string(value), 64); err == nil {
			return decode.AppendFloat(dst, v, 64)
		}
	case t.logical.Kind != decode.Plain:
		if v, whole := decode.ParseWhole(value); whole {
			return t.logical.AppendInt(dst, v)
		}
	}
	return append(dst, value...)
}
