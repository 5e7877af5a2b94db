package decode

// Columns that are constant, or filled from the topic, partition, offset, timestamp, key or
// headers.

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"nyala/internal/rule"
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
	for i, c := range o.Schema.Columns {
		source, ok := o.Add[c.Name]
		if !ok || o.Unread[i] {
			continue
		}
		a := addedColumn{column: i}
		if text, constant := strings.CutPrefix(source, ConstantPrefix); constant {
			a.part = fromSettings
			if a.value, err = schema.ParseValue(c.Type, text); err != nil {
				errs = append(errs, fmt.Errorf("decode: %w", &SettingError{"constants", fmt.Errorf("column %s: %w", c.Name, err)}))
			}
		} else if name, copies := strings.CutPrefix(source, TimePrefix); copies {
			a.part, a.source = fromTime, o.Schema.Position(name)
			if a.source < 0 || o.Schema.Columns[a.source].Type.Kind != schema.Timestamp {
				errs = append(errs, fmt.Errorf("decode: add: column %s: table has no timestamp column %q", c.Name, name))
			}
		} else if a.part, ok = origins[source]; !ok {
			if a.header, ok = strings.CutPrefix(source, headerPrefix); !ok || a.header == "" {
				errs = append(errs,
					fmt.Errorf("decode: add: column %s: got %q, want topic, partition, offset, timestamp, key or headers.NAME",
						c.Name, source))
				continue
			}
			a.part = fromHeader
		}
		if kinds := takes[a.part]; kinds != nil && !slices.Contains(kinds, kindOfInput(&c)) {
			errs = append(errs, fmt.Errorf("decode: add: column %s of type %s cannot take the %s, want %s",
				c.Name, c.Type, source, kinds[0]))
		}
		if a.part == fromOffset && (c.IsVersion || slices.Contains(o.Schema.Key, i)) {
			a.part = fromIdentity
		}
		out = append(out, a)
	}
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
func (row *Row) add(a *addedColumn, r *Record) Reason {
	k := &row.Columns[a.column]
	if slices.Contains(row.deferred, a.column) {
		k.AppendValue(placeholder)
		row.Filled++
		return ""
	}
	text, what := r.Key, "the record's key"
	switch a.part {
	case fromSettings:
		k.AppendValue(a.value)
		row.Expanded += len(a.value.Bytes)
	case fromTopic:
		k.AppendScratch(append(k.Scratch(), r.Topic...))
	case fromType:
		if r.Value == nil || row.TypeName == "" {
			return ""
		}
		k.AppendScratch(append(k.Scratch(), row.TypeName...))
		row.Expanded += len(row.TypeName)
	case fromPartition:
		k.AppendInt(int64(r.Partition))
	case fromOffset:
		k.AppendInt(r.Offset)
	case fromIdentity:
		k.AppendInt(r.OffsetBase + r.Offset)
	case fromIndex:
		if r.Value == nil && slices.Contains(row.Options.Schema.Key, a.column) {
			row.Fault.Got = "a tombstone"
			return row.Stop(BadKey, a.column, 0, "a primary key without the index: a tombstone cannot delete all rows of a batch")
		}
		k.AppendInt(int64(r.Element))
	case fromTime:
		if source := row.Columns[a.source].View(); source.Rows > row.Above && !source.IsNull(row.Above) {
			row.appendTime(a.column, source.Int(row.Above), "")
			break
		}
		fallthrough
	case fromTimestamp:
		if r.Timestamp < 0 && rule.Applies(rule.MissingKafkaTimestamp, row.Options.Rules) {
			return "" // Kafka writes -1 for none
		}
		if k.Type.Kind == schema.Int64 {
			k.AppendInt(r.Timestamp)
		} else {
			row.appendTime(a.column, r.Timestamp*1000, "")
		}
	case fromHeader:
		text, what = r.Header(a.header), "a header"
		fallthrough
	case fromKey:
		if text == nil {
			return ""
		}
		if a.part == fromKey && row.KeyColumn != nil {
			return row.addKey(a.column, text)
		}
		if reason := row.BareText(a.column, text); reason != "" {
			row.Fault.Got = fmt.Sprintf("%s of %d bytes", what, len(text))
			return row.Stop(reason, a.column, 0, "")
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
	k := &row.Columns[column]
	//nyala:allow kinds the other kinds take the general path
	switch k.Type.Kind {
	case schema.Binary:
		k.AppendBytes(text)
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
		k.AppendBytes(text[i:next])
		return ""
	case schema.Bool:
		if rule.Applies(rule.LenientConversions, row.Options.Rules) {
			break
		}
		if s := string(text); s != "true" && s != "false" {
			return BadType
		}
		k.AppendBool(text[0] == 't')
		return ""
	case schema.String:
		if !utf8.Valid(text) {
			return BadUTF8
		}
	}
	return row.Text(column, text)
}
