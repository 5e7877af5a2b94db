package nested

// Random columns, values and schema changes.

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"nyala/store/schema"
)

// Column returns a nullable list, map or struct of at most depth levels. It has no name and no ids:
// see schema.Numbered.
func Column(r *rand.Rand, depth int) (c schema.Column) {
	switch r.IntN(3) {
	case 0:
		c = schema.ListOf(child(r, depth-1))
	case 1:
		c = schema.MapOf(child(r, depth-1))
	default:
		fields := make([]schema.Column, 1+r.IntN(4))
		for i := range fields {
			fields[i] = child(r, depth-1)
			fields[i].Name = fmt.Sprint("f", i)
		}
		c = schema.StructOf(fields...)
	}
	c.Nullable = true
	return c
}

func child(r *rand.Rand, depth int) schema.Column {
	if depth > 0 && r.IntN(2) == 0 {
		return Column(r, depth)
	}
	t := schema.Type{Kind: schema.Bool + schema.Kind(r.IntN(int(schema.JSON)))}
	if t.Kind == schema.Decimal {
		t.Precision, t.Scale = []uint8{5, 9, 10, 18, 19, 38}[r.IntN(6)], uint8(r.IntN(5))
	}
	return schema.Column{Type: t}
}

// Value returns a canonical value of a column of any type. Nulls and empty values occur at every
// level. Floats are finite, and times are in the years 1900 to 2100, so that every engine has them.
func Value(r *rand.Rand, c *schema.Column) schema.Value {
	if c.Nullable && r.IntN(6) == 0 {
		return schema.Null
	}
	if !c.Type.Nested() {
		return leaf(r, c.Type)
	}
	cell := []byte{}
	switch {
	case r.IntN(6) == 0:
	case c.Type.Kind == schema.Struct:
		for i := range c.Fields {
			if f, v := &c.Fields[i], Value(r, &c.Fields[i]); !v.Null {
				cell = appendItem(schema.AppendFieldID(cell, f.ID), f, v)
			}
		}
	default:
		keys := []string{"", "a", "a b", "plan", "ü"}
		for _, i := range slices.Sorted(slices.Values(r.Perm(len(keys))[:1+r.IntN(4)])) {
			if c.Type.Kind == schema.Map {
				cell = schema.AppendItem(cell, []byte(keys[i]))
			}
			cell = appendItem(cell, c.Element(), Value(r, c.Element()))
		}
	}
	return schema.Value{Bytes: cell}
}

func appendItem(cell []byte, c *schema.Column, v schema.Value) []byte {
	if v.Null {
		return schema.AppendNullItem(cell)
	}
	return schema.AppendItem(cell, schema.AppendLeaf(nil, c.Type, v))
}

func leaf(r *rand.Rand, t schema.Type) schema.Value {
	const day, firstDay, days = 86_400_000_000, -25_567, 73_000
	x := []int64{0, -1, math.MinInt64, math.MaxInt64, int64(r.Uint64()), int64(r.Uint64()) >> r.IntN(64)}[r.IntN(6)]
	switch t.Kind {
	case schema.Bool:
		return schema.Value{Int: x & 1}
	case schema.Float32:
		return schema.Value{Float: float64(x>>48) / 4}
	case schema.Float64:
		return schema.Value{Float: float64(x) / 7}
	case schema.Decimal:
		n := 1 + r.IntN(int(t.Precision))
		v, _ := schema.DecimalOfDigits(fmt.Appendf(nil, "%020d%020d", r.Uint64(), r.Uint64())[40-n:], n, n, x < 0)
		return v
	case schema.Date:
		return schema.Value{Int: firstDay + r.Int64N(days)}
	case schema.Timestamp:
		return schema.Value{Int: firstDay*day + r.Int64N(days*day)}
	case schema.UUID:
		return schema.Value{Bytes: fmt.Appendf(nil, "\xff%015x", uint64(x)>>4)}
	case schema.Binary:
		return schema.Value{Bytes: []byte(strings.Repeat("\x00\xff", r.IntN(3)))}
	case schema.JSON:
		return schema.Value{Bytes: []byte([]string{`{}`, `"ü"`, fmt.Sprintf(`{"n":[%d,null]}`, x>>32)}[r.IntN(3)])}
	case schema.String:
		return schema.Value{Bytes: []byte([]string{"", "tea", "\"ü\"\n", fmt.Sprint(x), strings.Repeat("long ", 30)}[r.IntN(5)])}
	}
	return schema.Value{Int: x >> (64 - 8*t.Width())}
}

// Canonical returns a value as a file of its column's current type stores it: without the fields
// that the column lacks.
func Canonical(c *schema.Column, v schema.Value) schema.Value {
	if v.Null || !c.Type.Nested() {
		return v
	}
	return schema.Value{Bytes: c.AppendCell([]byte{}, v.Bytes, nil)}
}

// Alter adds, widens, renames and drops some fields of a column in a result of Schema.Next. A struct
// keeps one of its original fields. Added fields are at most one level deep.
func Alter(r *rand.Rand, next *schema.Schema, c *schema.Column) {
	isStruct := c.Type.Kind == schema.Struct
	if isStruct && len(c.Fields) > 1 && r.IntN(3) == 0 {
		if i := r.IntN(len(c.Fields)); i > 0 || c.Fields[1].Since == 0 {
			next.DropField(c, i)
		}
	}
	for i := range c.Fields {
		f := &c.Fields[i]
		Alter(r, next, f)
		to := *f
		switch {
		case r.IntN(3) > 0:
		case f.Type.Widest() != f.Type:
			to.Type = f.Type.Widest()
			next.AlterField(f, to)
		case isStruct:
			to.Name += "x"
			next.AlterField(f, to)
		}
	}
	if isStruct && r.IntN(3) == 0 {
		field := child(r, 1)
		field.Name = fmt.Sprint("added", next.Version)
		next.AddField(c, field)
	}
}
