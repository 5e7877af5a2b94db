package decode

// Columns that are constant, or filled from the topic, partition, offset, timestamp, key or
// headers.

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"nyala/store/schema"
)

// addedColumn is a column that is filled from a record's topic, partition, offset, timestamp, key
// or headers.
type addedColumn struct {
	column int
	part   recordPart
	header string
	value  schema.Value // set for a constant
	source int          // for fromTime: the column that it copies
}

type recordPart uint8

const (
	fromTopic recordPart = iota
	fromPartition
	fromOffset
	fromIdentity // the offset, in the primary key or the version column
	fromIndex
	fromTimestamp
	fromKey
	fromHeader
	fromType
	fromSettings
	fromTime
)

// ConstantPrefix marks a constant in Options.Add. It is followed by the value, in the syntax of
// schema.ParseValue.
const ConstantPrefix = "="

// TimePrefix is followed by a timestamp column in Options.Add. The added column copies it, and takes
// the record's timestamp if it is null.
const TimePrefix = "time."

const headerPrefix = "headers."

var origins = map[string]recordPart{
	"index": fromIndex,
	"topic": fromTopic, "partition": fromPartition, "offset": fromOffset, "timestamp": fromTimestamp, "key": fromKey,
	"type": fromType,
}

// takes lists the column kinds that each origin fits. A key or header fits any kind, as text.
var takes = map[recordPart][]schema.Kind{
	fromTopic:     {schema.String},
	fromType:      {schema.String},
	fromPartition: {schema.Int32, schema.Int64},
	fromOffset:    {schema.Int64},
	fromIndex:     {schema.Int32, schema.Int64},
	fromTimestamp: {schema.Timestamp, schema.Int64},
	fromTime:      {schema.Timestamp},
}

func compileAdded(o Options) (out []addedColumn, err error) {
	var errs []error
	for i, column := range o.Schema.Columns {
		source, ok := o.Add[column.Name]
		if !ok || o.Unread[i] {
			continue
		}

		added := addedColumn{column: i}
		if text, constant := strings.CutPrefix(source, ConstantPrefix); constant {
			added.part = fromSettings
			if added.value, err = schema.ParseValue(column.Type, text); err != nil {
				err := &SettingError{Setting: "constants", Err: fmt.Errorf("column %s: %w", column.Name, err)}
				errs = append(errs, fmt.Errorf("decode: %w", err))
			}
		} else if name, copies := strings.CutPrefix(source, TimePrefix); copies {
			added.part = fromTime
			added.source = o.Schema.Position(name)
			if added.source < 0 || o.Schema.Columns[added.source].Type.Kind != schema.Timestamp {
				errs = append(errs, fmt.Errorf("decode: add: column %s: table has no timestamp column %q", column.Name, name))
			}
		} else if added.part, ok = origins[source]; !ok {
			if added.header, ok = strings.CutPrefix(source, headerPrefix); !ok || added.header == "" {
				errs = append(errs,
					fmt.Errorf("decode: add: column %s: got %q, want topic, partition, offset, timestamp, key or headers.NAME",
						column.Name, source))
				continue
			}
			added.part = fromHeader
		}

		if kinds := takes[added.part]; kinds != nil && !slices.Contains(kinds, kindOfInput(&column)) {
			errs = append(errs, fmt.Errorf("decode: add: column %s of type %s cannot take the %s, want %s",
				column.Name, column.Type, source, kinds[0]))
		}

		// An offset that identifies or orders rows is counted from the record's OffsetBase.
		if added.part == fromOffset && (column.IsVersion || slices.Contains(o.Schema.Key, i)) {
			added.part = fromIdentity
		}
		out = append(out, added)
	}

	// The loop above visits only the table's columns, so it cannot notice a wrong name.
	for name := range o.Add {
		if o.Schema.Position(name) < 0 {
			errs = append(errs, fmt.Errorf("decode: add: table has no column %q", name))
		}
	}
	return out, errors.Join(errs...)
}

// kindOfInput returns the kind of the values that a column takes. A date with round takes timestamps.
func kindOfInput(c *schema.Column) schema.Kind {
	if c.Round.IsSet() {
		return schema.Timestamp
	}
	return c.Type.Kind
}

// add fills one added column. If the key or header is absent, complete fills in the default.
func (row *Row) add(added *addedColumn, record *Record) Reason {
	builder := &row.Columns[added.column]
	if slices.Contains(row.deferred, added.column) {
		builder.AppendValue(placeholder)
		row.Filled++
		return ""
	}

	// A case that returns early without a reason leaves the column empty for complete.
	text, what := record.Key, "the record's key"
	switch added.part {
	case fromSettings:
		builder.AppendValue(added.value)
		row.Expanded += len(added.value.Bytes)
	case fromTopic:
		builder.AppendScratch(append(builder.Scratch(), record.Topic...))
	case fromType:
		if record.Value == nil || row.TypeName == "" {
			return ""
		}
		builder.AppendScratch(append(builder.Scratch(), row.TypeName...))
		row.Expanded += len(row.TypeName)
	case fromPartition:
		builder.AppendInt(int64(record.Partition))
	case fromOffset:
		builder.AppendInt(record.Offset)
	case fromIdentity:
		builder.AppendInt(record.OffsetBase + record.Offset)
	case fromIndex:
		if record.Value == nil && slices.Contains(row.Options.Schema.Key, added.column) {
			row.Fault.Got = "a tombstone"
			return row.Stop(BadKey, added.column, 0, "a primary key without the index: a tombstone cannot delete all rows of a batch")
		}
		builder.AppendInt(int64(record.Element))
	case fromTime:
		// Without a time in the source column, the record's timestamp takes its place.
		if source := row.Columns[added.source].View(); source.Rows > row.Above && !source.IsNull(row.Above) {
			row.appendTime(added.column, source.Int(row.Above), "")
			break
		}
		fallthrough
	case fromTimestamp:
		if record.Timestamp < 0 {
			return "" // Kafka writes -1 for none
		}
		if builder.Type.Kind == schema.Int64 {
			builder.AppendInt(record.Timestamp)
		} else {
			row.appendTime(added.column, record.Timestamp*1000, "")
		}
	case fromHeader:
		text, what = record.Header(added.header), "a header"
		fallthrough
	case fromKey:
		if text == nil {
			return ""
		}
		if added.part == fromKey && row.KeyColumn != nil {
			return row.addKey(added.column, text)
		}
		if reason := row.BareText(added.column, text); reason != "" {
			row.Fault.Got = fmt.Sprintf("%s of %d bytes", what, len(text))
			return row.Stop(reason, added.column, 0, "")
		}
	}
	row.Filled++
	return ""
}

// addKey lets the format fill a column from the record's key.
func (row *Row) addKey(column int, key []byte) Reason {
	filled := row.Filled
	reason := row.KeyColumn(column, key)
	row.Filled = filled // whether or not the format counted it
	if reason == "" {
		return row.Took(column, 0, "")
	}
	if row.Fault.Got == "" {
		row.Fault.Got = fmt.Sprintf("the record's key of %d bytes", len(key))
	}
	row.Fault.Column = column
	row.adviseKeyFormat(key)
	return reason
}

// BareText appends text from outside the value: a key or a header. A binary column takes the bytes
// unchanged, and a json column takes JSON text. Other columns convert it like a string.
func (row *Row) BareText(column int, text []byte) Reason {
	builder := &row.Columns[column]
	//nyala:allow kinds the other kinds take the general path
	switch builder.Type.Kind {
	case schema.Binary:
		builder.AppendBytes(text)
		return ""
	case schema.JSON:
		i := Space(text, 0)
		next, reason := SkipValue(text, i, 0)
		if reason != "" {
			return reason
		}
		if Space(text, next) != len(text) {
			return BadSyntax
		}
		builder.AppendBytes(text[i:next])
		return ""
	case schema.String:
		if !utf8.Valid(text) {
			return BadUTF8
		}
	}
	return row.Text(column, text)
}
