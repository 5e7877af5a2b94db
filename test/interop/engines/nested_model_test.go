//go:build external

package engines

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"nyala/store/schema"
)

// dialect is how an engine reports nested values. docs/ingest/nested.md lists these differences.
type dialect string

// blur removes what the engine does not report reliably. Whether PyIceberg reads a null list or map of
// structs as empty depends on what encloses it, and on whether a file has it.
func (d dialect) blur(rows []string) []string {
	for i := 0; i < len(rows) && d == "pyiceberg"; i++ {
		rows[i] = strings.NewReplacer("[]", "null", "{}", "null").Replace(rows[i])
	}
	return rows
}

// text formats the end of a path in a value, as engine.py does.
func (d dialect) text(c *schema.Column, v schema.Value, path []string) string {
	switch k := c.Type.Kind; {
	case v.Null && (d != "clickhouse" || !c.Type.Nested()): // ClickHouse has only null leaves
		return "null"
	case len(path) > 0 && path[0] != "*":
		c, v = inside(c, v, path[0])
		return d.text(c, v, path[1:])
	case c.Type.Nested():
		return d.cellText(c, v.Bytes, path[min(1, len(path)):])
	case k == schema.Float32 || k == schema.Float64:
		return fmt.Sprintf("%016x", math.Float64bits(v.Float))
	case k == schema.Timestamp:
		return fmt.Sprint(v.Int)
	case k == schema.UUID || c.Type.Layout() == schema.Bytes:
		return fmt.Sprintf("%x", v.Bytes)
	}
	return string(c.AppendText(nil, v))
}

func (d dialect) cellText(c *schema.Column, cell []byte, path []string) string {
	var items []string
	var key string
	c.EachItem(cell, func(f *schema.Column, item []byte) {
		text := d.text(f, schema.ItemValue(f.Type, item), path)
		switch {
		case c.Type.Kind == schema.Struct:
			items = append(items, fmt.Sprintf("%x:%s", f.Name, text))
		case f.Nullable:
			items = append(items, key+text)
		default:
			key = text + ":"
		}
	})
	if c.Type.Kind == schema.List {
		return "[" + strings.Join(items, ",") + "]"
	}
	slices.Sort(items)
	return "{" + strings.Join(items, ",") + "}"
}

// inside returns a struct's field, or a map's value if the step starts with @.
func inside(c *schema.Column, v schema.Value, step string) (*schema.Column, schema.Value) {
	var item, key []byte
	if c.Type.Kind == schema.Struct {
		f := &c.Fields[c.FieldNamed(step)]
		item, _ = schema.FieldOf(v.Bytes, f.ID)
		return f, schema.ItemValue(f.Type, item)
	}
	c.EachItem(v.Bytes, func(f *schema.Column, value []byte) {
		if !f.Nullable {
			key = value
		} else if string(key) == step[1:] {
			item = value
		}
	})
	return c.Element(), schema.ItemValue(c.Element().Type, item)
}

// columnsYAML defines columns. It takes the former names from the schema before.
func columnsYAML(columns []schema.Column, before *schema.Schema) string {
	var out []string
	for _, c := range columns {
		text := fmt.Sprintf("name: %s, type: '%s'", c.Name, c.TypeText())
		if old := before.ByID(c.ID); old != nil && old.Name != c.Name {
			text += ", renamed_from: " + old.Name
		}
		if c.Nullable && slices.ContainsFunc(before.Columns, func(top schema.Column) bool { return top.ID == c.ID }) {
			text += ", nullable: true"
		}
		if fields := c.Innermost().Fields; fields != nil {
			text += ", fields: " + columnsYAML(fields, before)
		}
		out = append(out, "{"+text+"}")
	}
	return "[" + strings.Join(out, ", ") + "]"
}
