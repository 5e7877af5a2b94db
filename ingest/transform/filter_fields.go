package transform

// The paths of a condition that begin with $, and test a record's field instead of a column.

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"nyala/ingest/decode"
	"nyala/store/schema"
	"nyala/store/where"
)

// recordColumn is what a condition sees of the record itself: a JSON object with the fields that it tests.
// A field needs the prefix, because a misspelt column would otherwise be a field that is always absent.
var recordColumn = schema.Column{ID: math.MaxInt32, Name: "$", Type: schema.Type{Kind: schema.JSON}, Nullable: true}

var errEntireRecord = errors.New("$ is the entire record, want one of its fields, such as $.status")

// BindWhere binds a connector's condition. If that tests fields, the returned schema is a copy of s with
// one more column, which stands for the record. Otherwise it is s.
func BindWhere(text, table string, s *schema.Schema) (*where.Condition, *schema.Schema, error) {
	// In a condition on columns alone, $ remains a value, as in: currency = $.
	condition, err := where.BindLasting(text, table, s)
	if e, ok := errors.AsType[*where.Error](err); !ok || !strings.HasPrefix(e.Near, recordColumn.Name) {
		return condition, s, err
	}

	wide := withNullable(s, nil)
	wide.Columns = append(wide.Columns, recordColumn)
	condition, err = where.BindLasting(text, table, wide)
	return condition, wide, err
}

// testedFields builds the value of recordColumn.
type testedFields struct {
	*fieldReader
	tree   decode.PathTree // its columns are those of the fieldReader
	paths  [][]string
	object []byte // scratch
}

// newTestedFields takes the results of BindWhere.
func newTestedFields(condition *where.Condition, wide *schema.Schema, o decode.Options,
	newFormat func(decode.Options) (decode.Format, error)) (_ *testedFields, err error) {
	t := &testedFields{}
	s := withNullable(o.Schema, nil)
	if condition.TestsNull(recordColumn.ID) {
		return nil, errEntireRecord
	}
	var positions []int
	for _, path := range condition.Paths() {
		names := path.RecordNames(wide)
		if path.IDs[0] != recordColumn.ID || len(names) == 0 {
			continue
		}
		field, err := fieldPath(&o, names)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(t.paths, func(listed []string) bool { return slices.Equal(listed, field) }) {
			continue
		}
		c := schema.Column{ID: recordColumn.ID - schema.ColumnID(len(positions)), Name: fmt.Sprint("$", len(positions)), Since: s.Version}
		t.tree.Add(names, len(s.Columns))
		t.paths = append(t.paths, field)
		positions = append(positions, len(s.Columns))
		s.Columns = append(s.Columns, c)
		o.Fields = withField(o.Fields, c.Name, field)
	}
	if positions == nil {
		return nil, errEntireRecord
	}

	t.fieldReader, err = newFieldReader(o, s, positions, newFormat)
	return t, err
}

// fieldPath returns the names after $ as a path of the setting fields. In a batch, $ means the same in both
// settings: the record that is around the rows.
func fieldPath(o *decode.Options, names []string) ([]string, error) {
	if o.Rows == "" || o.Rows == decode.WholeValue {
		return names, nil
	}
	if array := o.RowsArrays()[0]; len(names) >= len(array) && slices.Equal(names[:len(array)], array) {
		return nil, errors.New("$ reaches only the fields around the rows of a batch: give a field of the rows a column, and test that")
	}
	return append([]string{recordColumn.Name}, names...), nil
}

// of returns the object for a record. It is valid until the next call.
func (t *testedFields) of(r *decode.Record) (schema.Value, error) {
	if err := t.read(r); err != nil {
		return schema.Null, err
	}
	t.object = t.appendValue(t.object[:0], &t.tree)
	return schema.Value{Bytes: t.object}, nil
}

// appendValue appends a field as JSON, or an object with the tested fields inside it.
func (t *testedFields) appendValue(to []byte, field *decode.PathTree) []byte {
	if field.Columns == nil {
		to = append(to, '{')
		for name, inside := range field.Inside {
			to = append(schema.AppendJSONString(to, []byte(name)), ':')
			to = append(t.appendValue(to, inside), ',')
		}
		to[len(to)-1] = '}'
		return to
	}

	switch v := t.value(field.Columns[0]); {
	case len(v) == 0:
		return append(to, "null"...)
	case t.isText && !decode.IsNumber(v) && string(v) != "true" && string(v) != "false":
		return schema.AppendJSONString(to, v)
	default:
		return append(to, v...)
	}
}
