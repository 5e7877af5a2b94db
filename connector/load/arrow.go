package load

// Typed rows as an Arrow stream.

import (
	"bytes"
	"errors"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// arrowPart collects the rows of one request. The encoding is deterministic, so a part can be
// resent.
type arrowPart struct {
	names   [][]byte
	columns []array.Builder // nil until a column's first value determines its type
	rows    int
}

func newArrowPart(names [][]byte) *arrowPart {
	return &arrowPart{names: names, columns: make([]array.Builder, len(names))}
}

// append adds the Values of a rowfile.Row. All values of a column have one type.
func (p *arrowPart) append(values []any) {
	for i, value := range values {
		switch v := value.(type) {
		case bool:
			p.column(i, arrow.FixedWidthTypes.Boolean).(*array.BooleanBuilder).Append(v)
		case int64:
			p.column(i, arrow.PrimitiveTypes.Int64).(*array.Int64Builder).Append(v)
		case float32:
			p.column(i, arrow.PrimitiveTypes.Float32).(*array.Float32Builder).Append(v)
		case float64:
			p.column(i, arrow.PrimitiveTypes.Float64).(*array.Float64Builder).Append(v)
		case string:
			p.column(i, arrow.BinaryTypes.String).(*array.StringBuilder).Append(v)
		case []byte:
			p.column(i, arrow.BinaryTypes.Binary).(*array.BinaryBuilder).Append(v)
		}
	}
	p.rows++
}

// column returns the builder of a column, filled with nulls up to the current row.
func (p *arrowPart) column(i int, t arrow.DataType) array.Builder {
	if p.columns[i] == nil {
		p.columns[i] = array.NewBuilder(memory.DefaultAllocator, t)
	}
	b := p.columns[i]
	for b.Len() < p.rows {
		b.AppendNull()
	}
	return b
}

// stream finishes the part, and returns its encoding.
func (p *arrowPart) stream() ([]byte, error) {
	fields, columns := make([]arrow.Field, len(p.names)), make([]arrow.Array, len(p.names))
	for i, name := range p.names {
		columns[i] = p.column(i, arrow.Null).NewArray()
		fields[i] = arrow.Field{Name: string(name), Type: columns[i].DataType(), Nullable: true}
	}
	var out bytes.Buffer
	s := arrow.NewSchema(fields, nil)
	w := ipc.NewWriter(&out, ipc.WithSchema(s))
	err := errors.Join(w.Write(array.NewRecordBatch(s, columns, int64(p.rows))), w.Close())
	return out.Bytes(), err
}
