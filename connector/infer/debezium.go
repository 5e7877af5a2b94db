package infer

// Inference for Debezium events: columns for the source table, and a history table for events
// without a key.

import (
	"bytes"
	"context"
	"slices"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/ingest/decode/debezium"
	"nyala/internal/recordformat"
	"nyala/store/schema"
)

// hasEvents reports whether the records are Debezium events, as opposed to other Kafka Connect
// JSON.
func (in *inference) hasEvents(d *draft) bool {
	format := recordformat.Of(d.format)
	return format.Debezium && (format.NeedsSchema() || slices.ContainsFunc(in.Records, isChangeEvent))
}

// isRouted reports whether Debezium has added the source table to a key.
func isRouted(keys []decode.Record, s *shape) bool {
	return s.byName[debezium.RoutedField] != nil ||
		slices.ContainsFunc(keys, func(r decode.Record) bool { return bytes.Contains(r.Value, []byte(`"`+debezium.RoutedField+`"`)) })
}

// addOrigin adds and returns the columns that identify the source table, if the topic may carry
// several tables. It uses all such fields that the events have, because a future shard may differ
// in any of them.
func (in *inference) addOrigin(ctx context.Context, d *draft, routed bool) (origin []*column, err error) {
	probe := newDraft(in.Topic, &shape{format: d.format})
	probe.changes, probe.history = false, true
	fields := map[*column]string{}
	for _, field := range debezium.TableFields {
		for _, path := range []string{"source." + field, "__" + field} { // ExtractNewRecordState may add the second
			c := probe.newColumn(stringType, field)
			c.path, probe.columns, fields[c] = path, append(probe.columns, c), field
		}
	}
	probe.addPosition()
	t, err := in.try(ctx, probe, in.Records, nil)
	if err != nil {
		return nil, err
	}
	for i, c := range probe.columns {
		values := &t.Rows.Columns[i]
		for row := 1; row < values.Rows && values.Nulls == 0; row++ {
			routed = routed || !bytes.Equal(values.Bytes(row), values.Bytes(0))
		}
		if values.Rows > 0 && values.Nulls == 0 {
			origin = append(origin, c)
		}
	}
	if !routed || !slices.ContainsFunc(origin, func(c *column) bool { return fields[c] == "table" || fields[c] == "collection" }) {
		return nil, nil
	}
	for _, c := range origin {
		c.Name, c.why = d.names.For("source", fields[c]), "the topic carries several source tables"
	}
	d.columns = append(d.columns, origin...)
	return origin, nil
}

// keepHistory stores each event as a row. Without a key, an update or a delete cannot identify its
// row.
func (in *inference) keepHistory(ctx context.Context, d *draft) error {
	d.changes, d.history = false, true
	op := d.newColumn(stringType, "op")
	op.path, op.why, d.columns = "__op", "c insert, r snapshot, u update, d delete, t truncation", append(d.columns, op)
	t, err := in.try(ctx, d, in.Records, nil)
	if err == nil && t.Rows.Columns[len(d.columns)-1].Nulls > 0 { // a flattened row has op only with add.fields
		*op = *d.newColumn(schema.Type{Kind: schema.Bool}, "deleted")
		op.path = deletedField
	}
	if err != nil {
		return err
	}
	in.guessRanges(d, t)
	d.keyWhy = "The records have no key, so this is a history table: each change is a row, including each delete.\n" +
		"To mirror the source table instead, use the columns that identify its rows as the primary key and the hash,\n" +
		"make them not nullable, remove the range, and set write: changes."
	return nil
}

const noSchemasWarning = "these events have no schemas, so decimals are base64 text, and dates and times are numbers: " +
	"set schemas.enable=true on the converters, or declare those types yourself and set the connector's decimals"

// lacksSchemas reports whether the values of Debezium's events come without their logical types.
func lacksSchemas(format configs.Format, records []decode.Record) bool {
	return recordformat.Of(format).InlineSchemas && slices.ContainsFunc(records, func(r decode.Record) bool {
		_, framed := decode.FrameOf(&r)
		return !framed && hasChange(membersOf(r.Value))
	})
}

// hasDocuments reports whether the rows are MongoDB's, which describe their own types.
func (s *shape) hasDocuments() bool { return isDebezium(s.format) && s.byName[debezium.IDField] != nil }

// sourceKey returns the columns for the fields of Debezium's keys, which are the primary key of the
// source table, or nil. They get the types that take all of the source's values.
func (in *inference) sourceKey(ctx context.Context, d *draft, keys *shape) ([]*column, error) {
	next := d.clone()
	next.key = nil
	for _, f := range keys.fields {
		if f.name == debezium.RoutedField { // the columns of addOrigin replace it
			continue
		}
		i := d.columnOf(f.name)
		if i < 0 || f.name == "id" && d.columnOf(debezium.IDField) >= 0 { // MongoDB's 7 and "7" are two documents
			return nil, nil
		}
		c := *d.columns[i]
		c.Type, c.Fields, c.unit, c.why = c.from.kind, nil, "", ""
		next.columns[i], next.key = &c, append(next.key, &c)
	}
	if ok, err := in.isKey(ctx, next); !ok {
		return nil, err
	}
	d.columns = next.columns
	return next.key, nil
}
