package transform

// Fields that are counted or tested, but whose values no column stores.

import (
	"errors"
	"maps"
	"slices"

	"nyala/ingest/decode"
	"nyala/internal/recordformat"
	"nyala/store/batch"
	"nyala/store/schema"
)

// fieldReader reads some fields of a record, whatever their types. It decodes the record a second time,
// so that the formats need no special case, and a connector that uses no such field pays nothing.
type fieldReader struct {
	probe  decode.Format
	rows   *batch.Builder // the probe's output
	isText bool           // the format has only text; otherwise the values are JSON
}

// newFieldReader creates a reader of the columns at some positions in s, which is a copy of the table's
// schema. o has their paths.
func newFieldReader(o decode.Options, s *schema.Schema, positions []int,
	newFormat func(decode.Options) (decode.Format, error)) (_ *fieldReader, err error) {
	format := recordformat.Of(o.Format)
	if o.Changes || o.Envelope != nil || format.Debezium || format.Cells || format.Opaque {
		return nil, errors.New("change streams and the formats raw and hbase read only the fields that have a column")
	}

	f := &fieldReader{isText: format.Delimited}
	kind := schema.JSON
	if f.isText {
		kind = schema.String
	}
	for _, i := range positions {
		c := &s.Columns[i]
		*c = schema.Column{ID: c.ID, Name: c.Name, Since: c.Since, Type: schema.Type{Kind: kind}, Nullable: true}
	}

	// The probe sees the record as it is, and the format of the rows has checked it.
	o.Schema = s
	o.Op = batch.Upsert
	o.Unread = map[int]bool{}
	o.Check = nil
	o.Counted = nil
	o.Drop = nil
	o.Ignored = nil
	o.Tested = nil
	o.OtherRescues = nil
	if f.probe, err = probeOf(o, func(i int) bool { return slices.Contains(positions, i) }, newFormat); err != nil {
		return nil, err
	}
	f.rows = batch.NewBuilder(f.probe.AsRow().Options.Schema.Columns, 1)
	return f, nil
}

// read decodes a record, or its current element.
func (f *fieldReader) read(r *decode.Record) error {
	f.rows.Reset()
	_, err := decode.Decode(f.probe, r, f.rows)
	return err
}

// value returns a field of the record that was read last. It is empty if the field is absent or null.
func (f *fieldReader) value(position int) []byte {
	v, _ := last(&f.rows.Columns[position])
	if v.Null || (!f.isText && string(v.Bytes) == "null") {
		return nil
	}
	return v.Bytes
}

// release forgets the current batch.
func (f *fieldReader) release() {
	if batches, ok := f.probe.(*decode.Batches); ok {
		batches.Release()
	}
}

// ignoreField keeps a field that only a fieldReader reads from counting as unknown.
func ignoreField(o *decode.Options, path []string) {
	// An object that no column reads is one unknown field, whatever is ignored inside it. But if it would
	// only be rescued or get a column, its other fields must not be lost.
	for o.RefuseUnknownFields && len(path) > 1 && path[len(path)-2] != recordColumn.Name && !o.Reads(path[:len(path)-1]) {
		path = path[:len(path)-1]
	}
	if !o.Reads(path) {
		o.Ignored = append(slices.Clip(o.Ignored), decode.JoinPath(path))
	}
}

// withField returns a copy of fields with one more.
func withField(fields map[string]string, column string, path []string) map[string]string {
	out := map[string]string{column: decode.JoinPath(path)}
	maps.Copy(out, fields)
	return out
}
