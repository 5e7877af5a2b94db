package decode

// The fields of dropped columns, which records still have.

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"nyala/internal/recordformat"
	"nyala/store/schema"
)

// IgnoreDroppedColumns sets Ignored to the fields of dropped columns, so that they cause no dead
// letters, new columns or rescued values. It omits those that another column reads, also in part.
func (o *Options) IgnoreDroppedColumns() {
	if (!o.Evolve && !o.RefuseUnknownFields && o.Rescue == "") || recordformat.Of(o.Format).Opaque {
		return
	}
	for _, path := range o.droppedFields() {
		if !o.Reads(SplitPath(path)) {
			o.Ignored = append(slices.Clip(o.Ignored), path)
		}
	}
}

// droppedFields returns the paths of the dropped columns.
func (o *Options) droppedFields() []string {
	paths := slices.Clone(o.DroppedColumns)
	for _, d := range o.Schema.Dropped {
		paths = append(paths, cmp.Or(d.Field, d.Name))
		if d.Cell != "" {
			paths = append(paths, JoinPath([]string{d.Cell}))
		}
	}
	return slices.DeleteFunc(paths, func(path string) bool { c, _ := o.Schema.Lookup(path); return c != nil })
}

// appendDropped appends the paths of the dropped fields of the structs inside a value. A path cannot
// lead through the keys of a map.
func (p *cellPlan) appendDropped(paths Drops, above []string) Drops {
	if p.Type.Kind == schema.List {
		return p.children[0].appendDropped(paths, above)
	}
	for _, name := range slices.Sorted(maps.Keys(p.fields)) {
		path := append(slices.Clip(above), name)
		if p.fields[name] < 0 {
			paths = append(paths, path)
		} else {
			paths = p.children[p.fields[name]].appendDropped(paths, path)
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
