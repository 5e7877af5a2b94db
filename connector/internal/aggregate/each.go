package aggregate

// The key each(list), which counts a row once for each of its elements.

import (
	"errors"
	"slices"

	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/where"
)

// A batch of expanded rows ends at either limit, however long a list is.
const expandedRows, expandedBytes = 4096, 256 << 10

// eachKey is the list whose elements are a key.
type eachKey struct {
	key      int // position in Plan.keys
	input    int // position of the list in Plan.Inputs
	elements *where.Path
}

// bindEach returns the column of an input's elements.
func (p *Plan) bindEach(input int) (schema.Column, error) {
	if p.each != nil {
		return schema.Column{}, errors.New("a request may have only one each: for combinations of two lists, use SQL")
	}
	elements, err := where.PathOf(&p.Inputs[input]).Elements()
	if err != nil {
		return schema.Column{}, err
	}
	p.each = &eachKey{key: len(p.keys), input: input, elements: elements}
	return elements.Column, nil
}

// Expand turns rows that have the plan's Inputs into those that Groups takes. With each, a row is
// repeated for each element, which follows the Inputs.
func (p *Plan) Expand(in query.Stream) query.Stream {
	if p.each == nil {
		return in
	}
	return &expanded{Stream: in, eachKey: p.each, from: &batch.Batch{}, builder: batch.NewBuilder(p.rows, 0)}
}

// setRows completes a plan whose Inputs are final.
func (p *Plan) setRows() {
	p.rows = p.Inputs
	if p.each != nil {
		p.rows = append(slices.Clip(p.Inputs), p.each.elements.Column)
		p.keys[p.each.key].input = len(p.Inputs)
	}
}

type expanded struct {
	query.Stream
	*eachKey
	from    *batch.Batch
	next    int    // the row of from after the current one
	left    []byte // the elements of the current row that have not been returned
	scratch []byte
	builder *batch.Builder
}

// Next implements query.Stream. The rows are valid until the next call.
func (e *expanded) Next() (*batch.Batch, error) {
	e.builder.Reset()
	for rows, bytes := 0, 0; rows < expandedRows && bytes < expandedBytes && (rows == 0 || len(e.left) > 0 || e.next < e.from.Rows); {
		switch {
		case len(e.left) > 0:
			rows, bytes = rows+1, bytes+e.appendRow()
		case e.next < e.from.Rows:
			e.left = e.elements.Value(e.from.Columns[e.input].Value(e.next), &e.scratch).Bytes
			e.next++
		default:
			b, err := e.Stream.Next()
			if err != nil {
				return nil, err
			}
			e.from, e.next = b, 0
		}
	}
	out := e.builder.View()
	return &out, nil
}

// appendRow appends the current row with its next element, and returns the size of their texts.
func (e *expanded) appendRow() (bytes int) {
	for i := range e.from.Columns {
		v := e.from.Columns[i].Value(e.next - 1)
		if e.from.Columns[i].Type.Nested() {
			v.Bytes = nil // count needs only whether it is null, and a copy for each element would be quadratic
		}
		e.builder.Columns[i].AppendValue(v)
		bytes += len(v.Bytes)
	}
	var item []byte
	item, e.left = schema.NextItem(e.left)
	e.builder.Columns[len(e.from.Columns)].AppendValue(schema.ItemValue(e.elements.Type, item))
	return bytes + len(item)
}
