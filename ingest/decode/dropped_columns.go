package decode

// The fields of dropped columns, which records still have.

import (
	"cmp"
	"slices"
	"strings"

	"nyala/store/schema"
)

// IgnoreDroppedColumns sets Ignored to the fields of dropped columns, so that they cause no dead
// letters, new columns or rescued values. It omits those that another column reads, also in part.
func (o *Options) IgnoreDroppedColumns() {
	if !o.Evolve && !o.RefuseUnknownFields && o.Rescue == "" || o.Format == "raw" {
		return
	}
	for _, path := range o.droppedFields() {
		if !o.Reads(SplitPath(path)) {
			o.Ignored = append(slices.Clip(o.Ignored), path)
		}
	}
}

// droppedFields returns the paths of the dropped columns and fields.
func (o *Options) droppedFields() []string {
	paths := slices.Clone(o.DroppedColumns)
	for _, d := range o.Schema.Dropped {
		paths = append(paths, cmp.Or(d.Field, d.Name))
	}
	paths = slices.DeleteFunc(paths, func(path string) bool { c, _ := o.Schema.Lookup(path); return c != nil })
	for i := range o.Schema.Columns {
		if c := &o.Schema.Columns[i]; c.Type.Nested() && o.Path(i) != nil {
			paths = appendDroppedInside(paths, c, o.Path(i))
		}
	}
	return paths
}

// appendDroppedInside appends the paths of the fields that were dropped from the structs inside c. A
// path cannot lead through the keys of a map.
func appendDroppedInside(paths []string, c *schema.Column, above []string) []string {
	for c.Type.Kind == schema.List {
		c = c.Element()
	}
	for i := 0; i < len(c.Fields) && c.Type.Kind == schema.Struct; i++ {
		paths = appendDroppedInside(paths, &c.Fields[i], append(slices.Clip(above), c.Fields[i].RecordName()))
	}
	for _, d := range c.Dropped {
		if !slices.ContainsFunc(c.Fields, func(f schema.Column) bool { return f.RecordName() == d.RecordName() }) {
			paths = append(paths, JoinPath(append(slices.Clip(above), d.RecordName())))
		}
	}
	return paths
}

// Reads reports whether a column reads a field, a part of it, or an object that contains it. It
// ignores case, as some formats do.
func (o *Options) Reads(path []string) bool {
	for i := range o.Schema.Columns {
		own := o.Path(i)
		if n := min(len(own), len(path)); n > 0 && slices.EqualFunc(own[:n], path[:n], strings.EqualFold) {
			return true
		}
	}
	return false
}
