package sequences_test

// The formats in which the model's records are sent.

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"pgregory.net/rapid"
)

// format is what a connector's format can express, and how.
type format struct {
	writes, unknown []string // the values of write and on_unknown_field
	changes         []string // the operations with write: changes
	fields          []string // the top-level fields that records can have; nil means all
	dense           bool     // a record has every field, so an absent one is null
	typed           bool     // n is always an integer
	byCell          bool     // a record has one field
	tombstones      bool     // a delete has no value, and so no version
	source          object   // of the table; nil: the cluster learns it
	settings        func(*rapid.T, *definition) object
	encode          func(*definition, write) (key, value []byte)
}

func (f *format) carries(field string) bool {
	return f.fields == nil || slices.Contains(f.fields, field)
}

var (
	anyUnknown = []string{"ignore", "ignore", "dead_letter", "evolve"}
	flatFields = []string{"customer", "n", "consent"}
	changes    = []string{"changes"}
)

var formats = map[string]*format{
	"json": {writes: []string{"upsert", "merge", "changes", "insert"}, unknown: anyUnknown, changes: []string{"upsert", "upsert", "delete"},
		settings: jsonSettings, encode: encodeJSON},
	"envelope": {writes: changes, unknown: anyUnknown, changes: []string{"upsert", "merge", "delete", "truncate"},
		settings: fixed(object{"on_truncate": "apply", "envelope": object{"op": "op", "row": "new", "before": "old", "table": []any{"of"},
			"upsert": []any{"upsert"}, "merge": []any{"merge"}, "delete": []any{"delete"}, "truncate": []any{"truncate"},
			"skip": []any{"ping"}, "key": "key", "types": "types", "before_prefix": "BI_"}}),
		source: object{"table": "t", "key": []any{"id"}, "shared": true, "labels": true},
		encode: func(d *definition, w write) (key, value []byte) {
			return nil, []byte(jsonOf(object{"op": w.op, "of": "t", "new": d.objectOf(w)}))
		}},
	"maxwell": {writes: changes, unknown: anyUnknown, changes: []string{"upsert", "upsert", "delete"}, fields: flatFields,
		settings: fixed(object{"envelope": object{"like": "maxwell", "only": "shop.t"}}),
		encode: func(d *definition, w write) (key, value []byte) {
			op := strings.Replace(w.op, "upsert", "insert", 1)
			return []byte(jsonOf(object{"database": "shop", "table": "t", "pk.id": w.id})),
				[]byte(jsonOf(object{"database": "shop", "table": "t", "type": op, "ts": 1, "data": d.objectOf(w)}))
		}},
	"debezium-json": {writes: changes, unknown: []string{"ignore", "evolve"}, changes: []string{"upsert", "upsert", "delete"},
		fields: flatFields, settings: fixed(object{"format": "debezium-json", "decimals": "text"}), encode: encodeDebezium},
	"csv": {writes: []string{"upsert", "merge", "insert"}, unknown: []string{"ignore"}, fields: flatFields, dense: true,
		settings: csvSettings, encode: encodeCSV},
	"avro": {writes: []string{"upsert", "changes", "merge", "insert"}, unknown: []string{"ignore", "evolve"},
		changes: []string{"upsert", "upsert", "delete"}, fields: append([]string{"geo"}, flatFields...), dense: true, typed: true,
		tombstones: true, settings: avroSettings, encode: encodeAvro},
	"protobuf": {writes: []string{"upsert", "insert"}, unknown: []string{"ignore", "evolve"}, fields: flatFields, dense: true, typed: true,
		settings: protobufSettings, encode: encodeProtobuf},
	"hbase": {writes: changes, unknown: []string{"ignore"}, changes: []string{"merge", "merge", "delete cell", "delete"},
		fields: flatFields, byCell: true, settings: fixed(object{"format": "hbase"}), encode: encodeHBase},
}

func fixed(settings object) func(*rapid.T, *definition) object {
	return func(*rapid.T, *definition) object { return settings }
}

// objectOf returns a write as a record has it.
func (d *definition) objectOf(w write) object {
	o := w.fields.nested()
	o["id"], o["v"] = w.id, w.version
	if d.ranges == "day" {
		o["day"] = today
	}
	return o
}

func jsonSettings(t *rapid.T, _ *definition) object {
	return pick(t, "wrapping", object{}, object{}, object{"rows": "batch"}, object{"cloudevents": true})
}

func encodeJSON(d *definition, w write) (key, value []byte) {
	o := d.objectOf(w)
	if w.op == "delete" {
		o["__deleted"] = true
	}
	if d.formatSettings["rows"] != nil {
		o = object{"batch": []any{o}}
	} else if d.formatSettings["cloudevents"] != nil {
		o = object{"specversion": "1.0", "id": "1", "source": "s", "type": "t", "data": o}
	}
	return nil, []byte(jsonOf(o))
}

func encodeDebezium(d *definition, w write) (key, value []byte) {
	event := object{"op": "c", "before": nil, "after": d.objectOf(w), "source": object{"table": "t"}}
	if w.op == "delete" {
		event["op"], event["before"], event["after"] = "d", event["after"], nil
	}
	return []byte(jsonOf(object{"id": w.id})), []byte(jsonOf(event))
}

// schemaFields lists the fields of a dense format in their order, after id and v.
func (d *definition) schemaFields() []string {
	names := slices.Clone(d.format.fields)
	if d.on[optHashColumns] {
		names = append(names, "email")
	}
	if d.on[optDropFields] {
		names = append(names, "card")
	}
	return names
}

func csvSettings(t *rapid.T, d *definition) object {
	csv := object{"separator": ";", "null_text": "NULL", "quotes": chance(t, 2, "quotes"), "header": chance(t, 2, "header")}
	if csv["header"] == false {
		csv["names"] = append([]string{"id", "v"}, d.schemaFields()...)
	}
	return object{"format": "csv", "csv": csv}
}

func encodeCSV(d *definition, w write) (key, value []byte) {
	if d.formatSettings["csv"].(object)["header"] == true {
		value = fmt.Appendf(value, "id;v;%s\n", strings.Join(d.schemaFields(), ";"))
	}
	value = fmt.Appendf(value, "%d;%d", w.id, w.version)
	for _, name := range d.schemaFields() {
		value = fmt.Append(value, ";", cmp.Or[any](w.fields[name], "NULL"))
	}
	return nil, value
}

func avroSettings(t *rapid.T, d *definition) object {
	optional := func(name string, kind any) any { return object{"name": name, "type": []any{"null", kind}} }
	record := func(name string, fields ...any) any { return object{"type": "record", "name": name, "fields": fields} }
	kinds := object{"n": "long", "consent": "boolean", "geo": record("Geo", optional("country", "string"), optional("city", "string"))}
	fields := []any{object{"name": "id", "type": "long"}, object{"name": "v", "type": "long"}}
	for _, name := range d.schemaFields() {
		kind, special := kinds[name]
		if !special {
			kind = "string"
		}
		fields = append(fields, optional(name, kind))
	}
	s := object{"format": "avro", "schema": jsonOf(record("Event", fields...))}
	if d.write == "changes" && chance(t, 2, "key_schema") {
		s["key_schema"] = jsonOf(record("Key", fields[0]))
	} else if d.write == "changes" {
		s["key_format"] = "text"
	}
	if d.unknown == "evolve" {
		s["nested"] = pick(t, "nested", "json", "typed")
	}
	return s
}

func encodeAvro(d *definition, w write) (key, value []byte) {
	key = fmt.Append(nil, w.id)
	if d.formatSettings["key_schema"] != nil {
		key = appendAvro(nil, w.id)
	}
	if w.op == "delete" {
		return key, nil
	}
	return key, appendAvroFields(appendAvro(appendAvro(nil, w.id), w.version), w.fields.nested(), d.schemaFields()...)
}

func appendAvroFields(b []byte, o object, names ...string) []byte {
	for _, name := range names {
		if o[name] == nil {
			b = append(b, 0)
		} else {
			b = appendAvro(append(b, 2), o[name])
		}
	}
	return b
}

func appendAvro(b []byte, v any) []byte {
	switch v := v.(type) {
	case int:
		return binary.AppendVarint(b, int64(v))
	case string:
		return append(appendAvro(b, len(v)), v...)
	case object:
		return appendAvroFields(b, v, "country", "city")
	}
	return append(b, bits[v.(bool)])
}

var bits = map[bool]byte{false: 0, true: 1}

func protobufSettings(t *rapid.T, d *definition) object {
	text := `syntax = "proto3"; message Other {} message Event { int64 id = 1; int64 v = 2;`
	for i, name := range d.schemaFields() {
		text += fmt.Sprintf(" optional %s %s = %d;", cmp.Or(map[string]string{"n": "int64", "consent": "bool"}[name], "string"), name, i+3)
	}
	return object{"format": "protobuf", "schema": text + " }", "message": "Event", "length_prefixed": chance(t, 2, "length_prefixed")}
}

func encodeProtobuf(d *definition, w write) (key, value []byte) {
	o := d.objectOf(w)
	for i, name := range append([]string{"id", "v"}, d.schemaFields()...) {
		tag := byte(i+1) << 3
		switch v := o[name].(type) {
		case int:
			value = binary.AppendUvarint(append(value, tag), uint64(v))
		case bool:
			value = append(value, tag, bits[v])
		case string:
			value = append(binary.AppendUvarint(append(value, tag|2), uint64(len(v))), v...)
		}
	}
	if d.formatSettings["length_prefixed"] == true {
		value = append(binary.AppendUvarint(nil, uint64(len(value))), value...)
	}
	return nil, value
}

// encodeHBase writes the delete of a row as that of its only family.
func encodeHBase(d *definition, w write) (key, value []byte) {
	var qualifier, content string
	for path, v := range w.fields {
		qualifier, content = path, fmt.Sprint(v)
		if flag, ok := v.(bool); ok {
			content = map[bool]string{false: "\x00", true: "\xff"}[flag]
		}
	}
	if d.on[optQualifiers] && qualifier != "" {
		qualifier = qualifierOf(w.id)
	}
	row := d.keyLayout.encode(w.id)
	for _, v := range []any{row, w.version, w.op != "merge", content, qualifier, "d", "t"} {
		value = appendAvro(value, v)
	}
	return nil, value
}
