package infer

// Discovery of the fields in a topic's values or keys.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/ingest/decode/avro"
	"nyala/ingest/decode/json"
	"nyala/ingest/decode/protobuf"
	"nyala/ingest/evolve"
	"nyala/internal/recordformat"
	"nyala/store/schema"
)

// shape is the common structure of a set of values.
type shape struct {
	field
	format   configs.Format
	why      string
	warning  string   // why the format may be the wrong one, or ""
	typed    bool     // the decoder lists the types that schemas declare
	rows     string   // decode.WholeValue if the fields are those of each value's elements
	envelope string   // see draft
	rejected []string // why records are dead letters under any definition
	source
}

// source is what the format or the producer of a topic determines.
type source struct {
	settings []string // of the connector, each as "key: value"
	time     string   // the column with the time of each row; "" if it must be guessed
}

var errNothing = errors.New("it has no records with a value")

// shapeOf infers the shape of the records' values. If there are none, it queries the registry for
// the topic's subject with the given suffix.
func (in *inference) shapeOf(ctx context.Context, records []decode.Record, suffix, rows string) (*shape, error) {
	if suffix == "-key" { // the given settings are for values
		in = &inference{Sample: in.Sample, registry: in.registry}
	}
	votes, err := in.formatOf(ctx, records)
	format := votes.most
	if in.given != nil {
		format = in.given.Format
	} else if err != nil {
		return nil, err
	}
	why := fmt.Sprintf("%d of the records %s", votes.counts[votes.most], signs[format])
	if rows == decode.WholeValue {
		format, why = configs.FormatJSON, "the records are lists of JSON objects"
	}
	s := &shape{format: format, why: why, rows: rows, typed: !isJSON(format) && !lacksSchemas(format, records)}
	if in.given == nil && recordformat.Of(format).Opaque {
		s.warning = votes.rawWarning()
	}
	s.time = recordformat.Of(format).TimeField
	if recordformat.Of(format).Nanoseconds {
		s.settings = in.influxPrecision()
	}
	switch f := recordformat.Of(format); {
	case format == "":
		err = in.shapeOfSubject(ctx, s, in.Topic+suffix)
	case f.Opaque:
		s.merge([]decode.Field{{Name: "value", Type: schema.Type{Kind: textOrBinary(records)}}}, declared)
	case f.JSONSchemas:
		err = in.declaredByRecords(ctx, s, records)
		fallthrough
	default:
		err = errors.Join(err, in.listRoot(ctx, s, records))
	}
	s.addLogTime()
	if len(s.fields) > fieldsMax {
		return nil, fmt.Errorf("its records have more than %d distinct fields: use format: raw with one column of type json", fieldsMax)
	}
	return s, err
}

func (in *inference) listRoot(ctx context.Context, s *shape, records []decode.Record) (err error) {
	from := observed
	if s.typed {
		from = declared
	}
	s.rejected, err = in.list(ctx, s, s.rows, records, func(fields []decode.Field) { s.merge(fields, from) })
	if err == nil && len(s.fields) == 0 && len(s.rejected) > 0 {
		err = fmt.Errorf("%w as %s: %s", errUnreadable, s.format, s.rejected[0])
	}
	return err
}

// list reads the rows at a path into a table without columns, and returns the reasons of the dead
// letters. listed receives their fields, which are all unknown; it may be nil.
func (in *inference) list(ctx context.Context, s *shape, rows string, records []decode.Record,
	listed func([]decode.Field)) ([]string, error) {
	d := newDraft(in.Topic, s)
	d.rows = rows
	d.addPosition()
	t, err := in.try(ctx, d, records, listed)
	if err != nil {
		return nil, err
	}
	return t.Refused, nil
}

// readValues collects the values of the listed fields, by decoding the records into a column for
// each. A json column keeps them as they are written, but rejects NaN, and other formats' text.
func (in *inference) readValues(ctx context.Context, s *shape) error {
	for asWritten := isJSON(s.format) && !s.typed || s.hasDocuments(); ; asWritten = false {
		d := newDraft(in.Topic, s)
		for _, f := range s.fields {
			if path, err := evolve.Path(f.name); err == nil && configs.IsPath(path) && f.kind.Valid() {
				c := d.newColumn(f.kind, f.name)
				c.Field, c.from, d.columns = path, f, append(d.columns, c)
				if asWritten {
					c.Type = jsonType
				}
			}
		}
		d.addPosition()
		t, err := in.try(ctx, d, in.Records, nil)
		if err != nil {
			return err
		} else if asWritten && len(t.Refused) > len(s.rejected) {
			continue
		}
		for i, c := range d.columns {
			switch guessable := c.Type == jsonType || c.Type == stringType || c.Type.Kind == schema.Int64; {
			case c.from.origin == unchecked:
			case asWritten:
				c.from.origin = observed
			case !guessable: // the column has lost how they were written
				c.from.origin = declared
			}
			for row := range t.Rows.Rows {
				if v := t.Rows.Columns[i].Value(row); !v.Null && c.Type == jsonType {
					c.from.add(bytes.TrimSpace(v.Bytes))
				} else if !v.Null {
					c.from.add(c.AppendJSON(nil, v))
				}
			}
		}
		return nil
	}
}

var errUnreadable = errors.New("its records cannot be read")

// declaredByRecords adds the fields of the JSON Schemas that the records refer to. The decoder does
// not read those schemas.
func (in *inference) declaredByRecords(ctx context.Context, s *shape, records []decode.Record) error {
	seen := map[decode.SchemaID]bool{}
	for i := range records {
		frame, framed := decode.FrameOf(&records[i])
		if !framed || seen[frame.ID] || in.registry == nil {
			continue
		}
		seen[frame.ID] = true
		if found, err := in.registry.Fetch(ctx, frame.ID); err == nil {
			s.declare(found)
		} else if !errors.Is(err, decode.ErrUnknownSchema) {
			return err
		}
	}
	return nil
}

// declare adds the fields of a JSON Schema.
func (s *shape) declare(w *decode.WriterSchema) {
	root := &field{}
	root.describe(json.Declared(w, nil), unchecked)
	if s.rows != "" {
		root = root.open().each()
	}
	for _, declared := range root.schemas {
		if kind, children := declared.Children(); kind == schema.Struct {
			s.schemas = append(s.schemas, declared)
			s.merge(children, unchecked)
		}
	}
}

func (in *inference) shapeOfSubject(ctx context.Context, s *shape, subject string) error {
	if in.registry == nil {
		return fmt.Errorf("%w: produce some, or pass --schema-registry URL", errNothing)
	}
	found, err := in.registry.Newest(ctx, subject)
	if errors.Is(err, decode.ErrUnknownSchema) {
		return fmt.Errorf("%w, and the registry has no subject %s: produce some records first", errNothing, subject)
	} else if err != nil {
		return err
	}
	s.format, s.why = formatOfSchema(found), "the registry's subject "+subject+" has such a schema"
	s.typed = !isJSON(s.format)
	var fields []decode.Field
	switch found.Type {
	case decode.Protobuf:
		fields, err = protobuf.Fields(found, "")
	case decode.JSONSchema:
		s.declare(found)
	default:
		fields, err = avro.Fields(found)
	}
	if names := namesOf(fields); isDebezium(s.format) && isEnvelope(names) {
		fields = fields[slices.Index(names, "after")].Fields
	} else if isDebezium(s.format) {
		fields = slices.DeleteFunc(fields, func(f decode.Field) bool { return strings.HasPrefix(f.Name, "__") })
	}
	s.merge(fields, declared)
	return err
}

func textOrBinary(records []decode.Record) schema.Kind {
	binary := func(r decode.Record) bool {
		_, framed := decode.FrameOf(&r)
		return framed || !utf8.Valid(r.Value) || slices.Contains(r.Value, 0)
	}
	if len(records) == 0 || slices.ContainsFunc(records, binary) {
		return schema.Binary
	}
	return schema.String
}
