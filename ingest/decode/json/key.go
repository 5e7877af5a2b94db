package json

// Columns that take the record's key, and keys that are a single value.

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"nyala/ingest/decode"
	"nyala/internal/recordformat"
	"nyala/store/schema"
)

func (d *Decoder) takesKey(column int) bool { return d.Options.Add[d.table[column].Name] == "key" }

// bareKey reads a tombstone's key that the settings declare to be a single value.
func (d *Decoder) bareKey(columns []int, key []byte) decode.Reason {
	if key == nil || len(columns) != 1 {
		d.Fault.Got = fmt.Sprintf("a key of %d bytes for %d columns", len(key), len(columns))
		return d.Stop(decode.BadKey, -1, 0, "the value of the primary key's only column, as key_format says")
	}
	if d.Took(columns[0], 0, d.BareKey(columns[0], key)) != "" {
		d.Fault.Got = fmt.Sprintf("a key of %d bytes", len(key))
		return decode.BadKey
	}
	return ""
}

// keyColumn implements decode.Row.KeyColumn. A JSON key is treated like an Avro key: the column
// takes the field with its name, or else the only field, or else the entire key.
func (d *Decoder) keyColumn(column int, key []byte) decode.Reason {
	kind := d.table[column].Type.Kind
	switch {
	case d.Options.KeyFormat.Bare():
		return d.BareKey(column, key)
	case kind == schema.Binary:
		return d.BareText(column, key)
	}

	// A key that is not JSON is bare text, unless it starts with a zero byte, as binary keys do.
	defer d.dropLargeScratch()
	value := d.unframedKey(key, kind)
	if value == nil {
		if len(key) > 0 && key[0] == 0 {
			return d.Refuse(decode.BadType, "a key of text or JSON; a column of type binary takes any bytes")
		}
		return d.BareText(column, key)
	}

	if value[0] == '{' && kind != schema.JSON {
		member := keyMember(value, d.table[column].Name)
		if member == nil && kind == schema.String {
			return d.BareText(column, value)
		} else if member == nil {
			return d.Refuse(decode.BadType, "a key with a field named like the column, or with only one field")
		}
		value = member
	}

	if value[0] == 'n' {
		d.Null(column)
		return ""
	}
	_, reason := d.slowCell(value, 0, column, 0)
	return reason
}

// unframedKey returns a key's JSON value, without a registry header or Kafka Connect's envelope. It
// returns nil for a key that must be read as plain text.
func (d *Decoder) unframedKey(key []byte, kind schema.Kind) []byte {
	text := bytes.TrimPrefix(key, []byte(byteOrderMark))
	framed := len(key) > headerBytes && key[0] == 0 && binary.BigEndian.Uint32(key[1:]) > 0
	if framed {
		text = key[headerBytes:]
	}
	at := decode.Space(text, 0)
	end, reason := decode.SkipValue(text, at, 0)
	if reason != "" || decode.Space(text, end) != len(text) {
		return nil
	}
	value := text[at:end]
	// Digits after a header, also in quotes, could also be the end of a binary number.
	mayBeLong := len(key) == decode.LongKeyBytes && !recordformat.Of(d.Options.Format).JSONSchemas
	if value[0] != '{' && value[0] != '"' && (!framed || mayBeLong) {
		return nil
	}
	if framed && mayBeLong && kind != schema.String && kind != schema.JSON {
		return nil
	}
	if members, payload := membersOf(value, "payload"); members == 2 && payload != nil {
		if _, schema := membersOf(value, "schema"); schema != nil && (schema[0] == '{' || schema[0] == 'n') {
			return payload
		}
	}
	return value
}

// keyMember returns a valid object's member with that name, or else its only member, or nil.
func keyMember(object []byte, name string) []byte {
	members, value := membersOf(object, name)
	if m := decode.MembersOf(object); members == 1 && m.Next() {
		return m.Value
	}
	return value
}

// membersOf counts the members of a valid object, and returns the last one with that name.
func membersOf(object []byte, name string) (members int, value []byte) {
	if object[0] != '{' {
		return 0, nil
	}
	for found, at := range decode.FieldsOf(object, 0) {
		members++
		if string(found) == name {
			end, _ := decode.SkipValue(object, at, 0)
			value = object[at:end]
		}
	}
	return members, value
}
