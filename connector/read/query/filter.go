package query

// Conditions that tablets do not evaluate themselves, and the columns that are derived from paths.

import (
	"math/bits"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/where"
)

// filtered is a stream of the rows that satisfy a condition.
type filtered struct {
	Stream
	filter    *where.Filter // nil accepts all rows
	columns   []schema.Column
	derived   map[schema.ColumnID]*where.Path
	builder   *batch.Builder
	selection []uint64
	scratch   []byte
}

// Filter returns the rows of in that satisfy p.Rest, projected to columns, which may be paths of
// p.Columns. in has the columns p.Fetch.
func (p *Plan) Filter(in Stream, columns []schema.Column) (_ Stream, err error) {
	if p.Rest == nil && len(p.derived) == 0 {
		return in, nil
	}
	f := &filtered{Stream: in, columns: columns, derived: p.derived, builder: batch.NewBuilder(columns, 0)}
	if p.Rest != nil {
		f.filter, err = where.NewFilter(p.Rest, p.Schema)
	}
	return f, err
}

// Next implements Stream. The rows are valid until the next call.
func (f *filtered) Next() (*batch.Batch, error) {
	for {
		b, err := f.Stream.Next()
		if err != nil {
			return nil, err
		}
		if out := f.choose(b); out.Rows > 0 {
			return out, nil
		}
	}
}

func (f *filtered) choose(b *batch.Batch) *batch.Batch {
	f.selection = batch.SelectAll(f.selection, b.Rows)
	if f.filter != nil {
		f.filter.Apply(b, f.selection)
	}
	out := &batch.Batch{Rows: batch.CountBits(f.selection), Columns: make([]batch.Column, len(f.columns))}
	f.builder.Reset()
	for i := range f.columns {
		id, to := f.columns[i].ID, &f.builder.Columns[i]
		path := f.derived[id]
		if path != nil {
			id = path.IDs[0]
		}
		from := b.Column(id)
		if path == nil && out.Rows == b.Rows {
			out.Columns[i] = *from
			continue
		}
		for at, w := range f.selection {
			for ; w != 0; w &= w - 1 {
				v := from.Value(at*64 + bits.TrailingZeros64(w))
				if path != nil {
					v = path.Value(v, &f.scratch)
				}
				to.AppendValue(v)
			}
		}
		out.Columns[i] = to.View()
	}
	return out
}
