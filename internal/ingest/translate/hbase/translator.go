package hbase

// The merge that a record becomes.

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"nyala/ingest/decode"
	"nyala/internal/ingest/translate"
	"nyala/store/batch"
	"nyala/store/schema"
)

type translator struct {
	decode.Options
	key, version, cellVersions *schema.Column

	columns map[string]*schema.Column // by cell; nil for one that is dropped
	rowKey  *Layout                   // nil: key takes the entire row key
	object  []byte

	qualifiers *qualifiers // nil: each qualifier has a column
}

// New creates the format.
func New(o decode.Options) (decode.Format, error) {
	s := o.Schema
	t := &translator{Options: o, columns: map[string]*schema.Column{}}
	key := slices.IndexFunc(s.Key, func(i int) bool { return o.Add[s.Columns[i].Name] == "" })
	if s.CellVersionsColumn() < 0 || key < 0 {
		return nil, errors.New("decode: the format hbase needs a table with cell_versions, and a column for the row key")
	}
	if slices.ContainsFunc(o.Tested, func(i int) bool { return !slices.Contains(s.Key, i) }) {
		return nil, &decode.SettingError{Setting: "where",
			Err: errors.New("a record of HBase has only one cell, so a condition can test only the primary key")}
	}
	t.key = &s.Columns[s.Key[key]]
	t.version = &s.Columns[s.VersionColumn()]
	t.cellVersions = &s.Columns[s.CellVersionsColumn()]
	for _, path := range o.DroppedPaths() {
		t.columns[strings.Join(path, ".")] = nil
	}
	for i := range s.Columns {
		if c := &s.Columns[i]; c.Cell != "" && o.Path(i) != nil {
			t.columns[c.Cell] = c
		}
	}
	var err error
	if t.qualifiers, err = newQualifiers(&t.Options); err != nil {
		return nil, err
	}
	if err := t.setRowKey(); err != nil {
		return nil, err
	}
	return translate.New(o, t)
}

// Translate implements translate.Translator.
func (t *translator) Translate(record *decode.Record, out *translate.Rows) error {
	r, ok := Parse(record.Value)
	if !ok {
		return &decode.BadRecord{Reason: decode.BadSyntax, Got: fmt.Sprintf("another value of %d bytes", len(record.Value)),
			Want: "an HBaseKafkaEvent in bare Avro, as HBase's Kafka proxy writes it"}
	}
	cell, qualified := t.qualifiers.cellOf(&r)
	column, known := t.columns[cell]
	unwanted := column == nil && (known || (!t.Evolve && !t.RefuseUnknownFields)) && !strings.HasSuffix(cell, batch.AllCells)
	if unwanted && r.Delete {
		// It may be the last cell of a row from before the drop.
		unwanted = !slices.ContainsFunc(t.Schema.Dropped, func(d schema.Former) bool { return d.Cell == cell })
	}
	unwanted = unwanted || (r.Delete && t.qualifiers != nil && !qualified) // of another family
	if (unwanted && !t.Probe) || (t.HBase.Table != "" && t.HBase.Table != string(r.Table)) {
		return nil
	}
	err := t.beginRow(r.Row)
	if err == nil && qualified {
		t.object, err = t.qualifiers.append(t.object, &r)
	}
	if err != nil {
		return err
	}
	versions, types := `:{"cells":{`, []decode.Field{}
	switch {
	case r.Delete:
		versions = `:{"deleted":{`
	case column != nil:
		if err := t.appendMember(cell, column, r.Value, t.encodingOf(cell)); err != nil {
			return err
		}
	default:
		t.object = append(decode.AppendQuoted(t.object, []byte(cell)), ":0,"...)
		types = []decode.Field{translate.Field(cell, t.kindOfNew(cell, r.Value))}
	}
	b := append(decode.AppendQuoted(t.object, []byte(t.version.Name)), ':')
	b = append(strconv.AppendInt(b, r.Timestamp, 10), ',')
	b = append(decode.AppendQuoted(b, []byte(t.cellVersions.Name)), versions...)
	b = append(decode.AppendQuoted(b, []byte(cell)), ':')
	b = append(strconv.AppendInt(b, r.Timestamp, 10), "}}}"...)
	out.Add(batch.Merge, b, types)
	if cap(b) > translate.KeptBytesMax {
		b = nil
	}
	t.object = b
	return nil
}

func (t *translator) appendMember(name string, c *schema.Column, value []byte, encoding string) error {
	object, want := appendEncoded(append(decode.AppendQuoted(t.object, []byte(name)), ':'), value, c, encoding)
	if want != "" {
		return &decode.BadRecord{Reason: decode.BadType, Column: c.Name, Got: fmt.Sprintf("a value of %d bytes", len(value)), Want: want}
	}
	t.object = append(object, ',')
	return nil
}

func (t *translator) setRowKey() (err error) {
	parts := t.HBase.RowKey
	if len(parts) == 0 && t.HBase.Encoding == Phoenix {
		parts = []decode.KeyPart{{Column: t.key.Name}}
	}
	if len(parts) > 0 {
		t.rowKey, err = NewLayout("row key", parts, &t.Options)
	}
	return err
}

// beginRow starts the object with the columns of the row key.
func (t *translator) beginRow(key []byte) (err error) {
	t.object = append(t.object[:0], '{')
	if t.rowKey == nil {
		return t.appendMember(t.key.Name, t.key, key, Bytes)
	}
	t.object, err = t.rowKey.Append(t.object, key)
	return err
}

func (t *translator) encodingOf(cell string) string {
	switch {
	case slices.Contains(t.HBase.Text, cell):
		return Text
	case slices.Contains(t.HBase.Unsigned, cell):
		return phoenixUnsigned
	}
	return cmp.Or(t.HBase.Encoding, Bytes)
}

// kindOfNew returns the type of the column that evolve adds for a cell. It is binary if the value
// shows none, because a wrong guess would misread all later values.
func (t *translator) kindOfNew(cell string, value []byte) schema.Kind {
	switch {
	case t.HBase.Encoding == Phoenix && IsPhoenixEmptyCell(cell):
		return schema.Bool
	case t.HBase.Encoding == Phoenix:
		return PhoenixKindOf(value)
	case IsZero(value), len(value) == 0:
		return schema.Binary
	}
	return KindOf(value)
}
