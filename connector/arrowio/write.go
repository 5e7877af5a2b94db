package arrowio

// Writes batches as an Arrow stream.

import (
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"nyala/store/batch"
	"nyala/store/schema"
)

// ContentType is the media type of an Arrow stream.
const ContentType = "application/vnd.apache.arrow.stream"

// Writer writes a record batch for each batch, or several for large nested values. It writes nothing
// until the first batch or Close.
type Writer struct {
	columns []schema.Column
	schema  *arrow.Schema
	out     *ipc.Writer
}

// NewWriter creates a Writer for batches with these columns.
func NewWriter(columns []schema.Column, w io.Writer) *Writer {
	s := arrow.NewSchema(fieldsOf(columns), nil)
	return &Writer{columns: columns, schema: s, out: ipc.NewWriter(w, ipc.WithSchema(s))}
}

// Write implements query.RowWriter.
func (w *Writer) Write(b *batch.Batch) error {
	if !schema.HasNested(w.columns) || b.Rows == 0 {
		return w.write(b)
	}
	rows, size := batch.NewBuilder(w.columns, b.Rows), 0
	for row := range b.Rows {
		for i := range b.Columns {
			rows.Columns[i].AppendCell(&b.Columns[i], row)
			if w.columns[i].Type.Nested() {
				size += w.columns[i].SlotBytes() + w.columns[i].MemberBytes(b.Columns[i].Value(row).Bytes)
			}
		}
		if size < slotBytesMax && row < b.Rows-1 {
			continue
		} else if err := w.write(new(rows.View())); err != nil {
			return err
		}
		rows.Reset()
		size = 0
	}
	return nil
}

// slotBytesMax ends a record batch, because the null fields of small cells can take any amount of memory.
const slotBytesMax = 16 << 20

func (w *Writer) write(b *batch.Batch) error {
	columns := make([]arrow.Array, len(b.Columns))
	for i := range b.Columns {
		data, err := dataOf(&w.columns[i], w.schema.Field(i).Type, &b.Columns[i])
		if err != nil {
			return err
		}
		columns[i] = array.MakeFromData(data)
	}
	return w.out.Write(array.NewRecordBatch(w.schema, columns, int64(b.Rows)))
}

// Close ends the stream. It does not close the underlying writer.
func (w *Writer) Close() error { return w.out.Close() }

var arrowTypes = map[schema.Kind]arrow.DataType{
	schema.Bool:      arrow.FixedWidthTypes.Boolean,
	schema.Int8:      arrow.PrimitiveTypes.Int8,
	schema.Int16:     arrow.PrimitiveTypes.Int16,
	schema.Int32:     arrow.PrimitiveTypes.Int32,
	schema.Int64:     arrow.PrimitiveTypes.Int64,
	schema.Float32:   arrow.PrimitiveTypes.Float32,
	schema.Float64:   arrow.PrimitiveTypes.Float64,
	schema.String:    arrow.BinaryTypes.String,
	schema.JSON:      arrow.BinaryTypes.String,
	schema.Binary:    arrow.BinaryTypes.Binary,
	schema.UUID:      &arrow.FixedSizeBinaryType{ByteWidth: 16},
	schema.Date:      arrow.FixedWidthTypes.Date32,
	schema.Timestamp: arrow.FixedWidthTypes.Timestamp_us,
}

func fieldsOf(columns []schema.Column) []arrow.Field {
	fields := make([]arrow.Field, len(columns))
	for i, c := range columns {
		f, children := &fields[i], fieldsOf(c.Fields)
		*f = arrow.Field{Name: c.Name, Type: arrowTypes[c.Type.Kind], Nullable: c.Nullable}
		switch c.Type.Kind {
		case schema.Decimal: // few readers support decimal64
			f.Type = &arrow.Decimal128Type{Precision: int32(c.Type.Precision), Scale: int32(c.Type.Scale)}
		case schema.UUID:
			f.Metadata = arrow.NewMetadata([]string{ipc.ExtensionTypeKeyName, ipc.ExtensionMetadataKeyName}, []string{"arrow.uuid", ""})
		case schema.List:
			f.Type = arrow.ListOfField(children[0])
		case schema.Map:
			f.Type = arrow.MapOfFields(children[0], children[1])
		case schema.Struct:
			f.Type = arrow.StructOf(children...)
		case schema.Bool, schema.Int8, schema.Int16, schema.Int32, schema.Int64, schema.Float32, schema.Float64, schema.String,
			schema.Binary, schema.Date, schema.Timestamp, schema.JSON:
		}
	}
	return fields
}

// dataOf returns the values of a column. Those of a nested one are split into a column for each child,
// one level at a time.
func dataOf(c *schema.Column, t arrow.DataType, values *batch.Column) (arrow.ArrayData, error) {
	buffers := buffersOf(values)
	if !c.Type.Nested() {
		return array.NewData(t, values.Rows, buffers, nil, values.Nulls, 0), nil
	}
	inner, offsets, fits := batch.NewBuilder(c.Fields, values.Rows), make([]int32, 1, values.Rows+1), true
	for row := range values.Rows {
		items := 0
		c.EachItem(values.Value(row).Bytes, func(f *schema.Column, item []byte) {
			v := schema.ItemValue(f.Type, item)
			inner.Columns[items%len(c.Fields)].AppendValue(v)
			items, fits = items+1, fits && f.Type.Fits(v)
		})
		offsets = append(offsets, int32(inner.Rows()))
	}
	if !fits {
		return nil, fmt.Errorf("arrowio: a field of %s was widened during the read: retry", c.Name)
	}
	parent := t.(arrow.NestedType)
	if c.Type.Kind == schema.Map {
		parent = t.(*arrow.MapType).Elem().(arrow.NestedType)
	}
	children := make([]arrow.ArrayData, len(c.Fields))
	for i, f := range parent.Fields() {
		var err error
		if children[i], err = dataOf(&c.Fields[i], f.Type, new(inner.Columns[i].View())); err != nil {
			return nil, err
		}
	}
	if c.Type.Kind == schema.Map {
		children = []arrow.ArrayData{array.NewData(parent, inner.Rows(), []*memory.Buffer{nil}, children, 0, 0)}
	}
	buffers = buffers[:1]
	if c.Type.Kind != schema.Struct {
		buffers = append(buffers, memory.NewBufferBytes(batch.BytesOf(offsets)))
	}
	return array.NewData(t, values.Rows, buffers, children, values.Nulls, 0), nil
}

func buffersOf(c *batch.Column) []*memory.Buffer {
	buffers, values := []*memory.Buffer{nil}, c.Values
	if c.Nulls > 0 {
		buffers[0] = memory.NewBufferBytes(c.Valid)
	}
	switch {
	case c.Type.Layout() == schema.Bytes:
		buffers = append(buffers, memory.NewBufferBytes(batch.BytesOf(c.Offsets)))
	case c.Type.Kind == schema.Decimal:
		wide := make([]int64, 0, 2*c.Rows)
		for i := range c.Rows {
			v := c.Value(i)
			wide = append(wide, v.Int, v.High+v.Int>>63)
		}
		values = batch.BytesOf(wide)
	}
	return append(buffers, memory.NewBufferBytes(values))
}
