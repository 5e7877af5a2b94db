package fastpath

// A node's response, as the rows of the result or as a table for DuckDB.

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"time"

	"nyala/connector/internal/aggregate"
	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/read/query"
	"nyala/internal/jsonpath"
	"nyala/store/batch"
	"nyala/store/schema"
)

// eachBatch passes on the batches of a response, once it has checked that DuckDB would have the same groups.
func (p *Plan) eachBatch(response io.Reader, use func(*batch.Batch) error) error {
	fields := p.fields()
	for in := query.NewStreamReader(response); ; {
		b, err := in.Next()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}

		if len(b.Columns) != len(fields) {
			return fmt.Errorf("got %d columns from the node, want %d", len(b.Columns), len(fields))
		}
		for i, key := range p.keys {
			if err := p.checkKey(key, &b.Columns[i]); err != nil {
				return err
			}
		}
		if err := use(b); err != nil {
			return err
		}
	}
}

func (p *Plan) checkKey(key *field, c *batch.Column) error {
	if key.bucket.isNone() && !key.isProperty {
		return nil
	}

	for row := range c.NotNull() {
		switch {
		case key.isProperty:
			if jsonpath.KindOf(c.Bytes(row)) != jsonpath.String {
				return fmt.Errorf("property %s has a value that is not a string", key.term)
			}
		case c.Type.Kind != schema.Timestamp:
			if start := c.Int(row); start < 0 { // DuckDB rounds towards zero, and the node downwards
				return fmt.Errorf("%s has a negative value", key.term)
			}
		case !p.zone.agrees(key.bucket, time.UnixMicro(c.Int(row))):
			return fmt.Errorf("%s has a time in a distant year, or near an unusual change of the clocks", key.term)
		}
	}
	return nil
}

// Rows passes on each row of the result, for a plan that needs no DuckDB. Its values are those that
// pgvalue.Type.Expression would return, and are valid during the call. Null is nil.
func (p *Plan) Rows(response io.Reader, use func(row [][]byte) error) error {
	positions := make([]int, len(p.outputs))
	for i, o := range p.outputs {
		positions[i] = slices.Index(p.fields(), o.field)
	}

	row, text, seen := make([][]byte, len(p.outputs)), make([]byte, 0, 1024), 0
	return p.eachBatch(response, func(b *batch.Batch) (err error) {
		for at := range b.Rows {
			seen++
			if seen <= p.offset || (p.limit >= 0 && seen > p.offset+p.limit) {
				continue
			}

			text = text[:0]
			for i, o := range p.outputs {
				c, start := &b.Columns[positions[i]], len(text)
				if c.IsNull(at) {
					row[i] = nil
					continue
				}
				if text, err = p.appendOutput(text, o, c.Type, c.Value(at)); err != nil {
					return err
				}
				row[i] = text[start:]
			}
			if err := use(row); err != nil {
				return err
			}
		}
		return nil
	})
}

var errOverflow = errors.New("a sum is too large for its type")

func (p *Plan) appendOutput(text []byte, o output, t schema.Type, v schema.Value) ([]byte, error) {
	switch {
	case o.field.isProperty:
		return append(text, jsonpath.ValueOf(v.Bytes).Text...), nil
	case t.Kind == schema.Timestamp:
		return p.appendTime(text, o.Type, v.Int), nil
	case t.Kind == schema.Date:
		return strconv.AppendInt(text, v.Int, 10), nil
	case t.Kind == schema.Binary:
		return hex.AppendEncode(text, v.Bytes), nil
	case o.Type == dialect.Bigint && v.High != 0:
		return nil, errOverflow
	case o.Type == dialect.Real && math.Abs(v.Float) > math.MaxFloat32 && !math.IsInf(v.Float, 0):
		return nil, errOverflow
	case o.Type == dialect.Real:
		return appendFloat(text, float64(float32(v.Float)), 32), nil
	case o.Type == dialect.Double:
		return appendFloat(text, v.Float, 64), nil
	}
	return schema.AppendText(text, t, v), nil
}

// appendTime appends a time as microseconds, as the days of its date, or as seconds.
func (p *Plan) appendTime(text []byte, as dialect.Type, micros int64) []byte {
	switch as {
	case dialect.Timestamptz:
		return strconv.AppendInt(text, micros, 10)
	case dialect.Date:
		year, month, day := time.UnixMicro(micros).In(p.zone.Location).Date()
		return strconv.AppendInt(text, time.Date(year, month, day, 0, 0, 0, 0, time.UTC).Unix()/daySeconds, 10)
	case dialect.Double:
		return appendFloat(text, float64(micros/1e6), 64)
	}
	return strconv.AppendInt(text, micros/1e6, 10)
}

// appendFloat appends a float as DuckDB prints it.
func appendFloat(text []byte, f float64, bits int) []byte {
	switch {
	case math.IsNaN(f):
		return append(text, "nan"...)
	case math.IsInf(f, 1):
		return append(text, "inf"...)
	case math.IsInf(f, -1):
		return append(text, "-inf"...)
	}

	// The nearest real to 0.0001 is below it, but has its digits.
	least, limit := 1e-4, 1e16
	if bits == 32 {
		least, limit = float64(float32(least)), float64(float32(limit))
	}
	if size := math.Abs(f); f != 0 && (size < least || size >= limit) {
		return strconv.AppendFloat(text, f, 'e', -1, bits)
	}

	start := len(text)
	text = strconv.AppendFloat(text, f, 'f', -1, bits)
	if bytes.IndexByte(text[start:], '.') < 0 {
		text = append(text, ".0"...)
	}
	return text
}

// SQL returns the statement that DuckDB finishes, with the values of a response. It calls grow with
// each increase of their size, and stops if that fails.
func (p *Plan) SQL(response io.Reader, grow func(bytes int) error) (string, error) {
	fields := p.fields()
	arrays, groups := make([][]byte, len(fields)), 0
	err := p.eachBatch(response, func(b *batch.Batch) error {
		groups += b.Rows
		if p.groupsMax > 0 && groups > p.groupsMax {
			return fmt.Errorf("%w: its keys and FILTERs need more than %d", aggregate.ErrTooManyGroups, p.groupsMax)
		}

		for i, f := range fields {
			before := len(arrays[i])
			arrays[i] = appendColumn(arrays[i], f, &b.Columns[i])
			if err := grow(len(arrays[i]) - before); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	return p.sql(arrays), nil
}

// appendColumn appends to the elements of a JSON array.
func appendColumn(elements []byte, f *field, c *batch.Column) []byte {
	column := &schema.Column{Type: c.Type}
	if c.Type.Nested() {
		column = f.column
	}

	for row := range c.Rows {
		if len(elements) > 0 {
			elements = append(elements, ',')
		}
		if v := c.Value(row); f.isProperty && !v.Null {
			elements = append(elements, v.Bytes...)
		} else {
			elements = appendJSON(elements, column, v)
		}
	}
	return elements
}

// appendJSON appends a value whose scalars are strings, which DuckDB casts without a loss.
func appendJSON(text []byte, c *schema.Column, v schema.Value) []byte {
	switch kind := c.Type.Kind; {
	case v.Null:
		return append(text, "null"...)
	case c.Type.Nested():
		return appendNested(text, c, v.Bytes)
	case kind == schema.String || kind == schema.JSON:
		return schema.AppendJSONString(text, v.Bytes)
	case kind == schema.Binary:
		text = append(text, '"')
		for i := range v.Bytes {
			text = hex.AppendEncode(append(text, `\\x`...), v.Bytes[i:i+1])
		}
	case isFloat(c.Type):
		text = appendFloat(append(text, '"'), v.Float, 8*c.Type.Width())
	default:
		text = schema.AppendText(append(text, '"'), c.Type, v)
	}
	return append(text, '"')
}

func appendNested(text []byte, c *schema.Column, cell []byte) []byte {
	opening, closing := byte('{'), byte('}')
	if c.Type.Kind == schema.List {
		opening, closing = '[', ']'
	}
	text = append(text, opening)

	appendItem := func(name []byte, of *schema.Column, item []byte) {
		if text[len(text)-1] != opening {
			text = append(text, ',')
		}
		if c.Type.Kind != schema.List {
			text = append(schema.AppendJSONString(text, name), ':')
		}
		text = appendJSON(text, of, schema.ItemValue(of.Type, item))
	}

	if c.Type.Kind == schema.Struct {
		for i := range c.Fields {
			item, _ := schema.FieldOf(cell, c.Fields[i].ID)
			appendItem([]byte(c.Fields[i].Name), &c.Fields[i], item)
		}
		return append(text, closing)
	}

	for len(cell) > 0 {
		var key, item []byte
		if c.Type.Kind == schema.Map {
			key, cell = schema.NextItem(cell)
		}
		item, cell = schema.NextItem(cell)
		appendItem(key, c.Element(), item)
	}
	return append(text, closing)
}
