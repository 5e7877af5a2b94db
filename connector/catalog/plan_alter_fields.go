package catalog

// How a definition changes the fields inside a nested column. Fields are matched by name, so their
// order in the definition does not count.

import (
	"cmp"
	"slices"

	"nyala/store/schema"
)

// alterFields adds, widens and renames the fields inside has, which is part of next, as far as that
// makes them follow want. path is that of the enclosing column or field.
func (f FormerColumns) alterFields(next *schema.Schema, has, want *schema.Column, path string) {
	switch {
	case has.Type.Kind != want.Type.Kind:
	case has.Element() != nil:
		f.alterField(next, has.Element(), want.Element(), path)
	default:
		for i := range want.Fields {
			field := &want.Fields[i]
			p := has.FieldNamed(field.Name)
			from := f.RenamedFrom[path+"."+field.Name]
			if p < 0 {
				p = has.FieldNamed(from)
			}
			if p >= 0 {
				f.alterField(next, &has.Fields[p], field, path+"."+field.Name)
			} else if from == "" {
				next.AddField(has, *field)
			}
		}
	}
}

func (f FormerColumns) alterField(next *schema.Schema, has, want *schema.Column, path string) {
	to := *has
	to.Name = want.Name
	if want.Type.Holds(has.Type) {
		to.Type = want.Type
	}
	source := has.RecordName() // a renamed field keeps it
	if want.Source != f.RenamedFrom[path] {
		source = cmp.Or(want.Source, source)
	}
	if to.Name != has.Name || to.Type != has.Type || source != has.RecordName() {
		to.Source = source
		next.AlterField(has, to)
	}
	f.alterFields(next, has, want, path)
}

// dropFields drops the listed fields inside has, which is part of next. A struct keeps one of its
// original fields, because engines misread a file that has none of the current ones.
func (f FormerColumns) dropFields(next *schema.Schema, has *schema.Column, path string) {
	has = has.Innermost()
	for i := range slices.Backward(has.Fields) {
		field := &has.Fields[i]
		otherOriginal := func(o schema.Column) bool { return o.ID != field.ID && o.Since == 0 }
		if slices.Contains(f.Dropped, path+"."+field.Name) && slices.ContainsFunc(has.Fields, otherOriginal) {
			next.DropField(has, i)
		} else {
			f.dropFields(next, field, path+"."+field.Name)
		}
	}
}

// completedFields is Table.Completed for the children of a column. They get the order of is.
func completedFields(c, is *schema.Column) []schema.Column {
	if c.Type.Kind != is.Type.Kind {
		return c.Fields
	}
	var fields []schema.Column
	for _, has := range is.Fields {
		if p := c.FieldNamed(has.Name); p >= 0 {
			fields = append(fields, evolvedLike(c.Fields[p], has))
		} else if has.Field != "" {
			fields = append(fields, has)
		}
	}
	for _, field := range c.Fields {
		if is.FieldNamed(field.Name) < 0 {
			fields = append(fields, field)
		}
	}
	return fields
}
