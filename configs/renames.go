package configs

// Former names: dropped and renamed columns, and renamed tables.

import (
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

func (t *tableSettings) readDroppedColumns() {
	found, _ := yamldoc.List(t.Section, "dropped_columns", parseColumnPath)
	for _, name := range found {
		root, _, _ := strings.Cut(name.Value, ".")
		c := t.columns[root]
		listed := root == name.Value
		if c != nil {
			c.EachField(func(path string, _ Column) { listed = listed || path == name.Value })
		}
		if c != nil && listed {
			t.Report(name.At, t.Object("dropped_columns"), yamldoc.Problemf(
				"column %s is also in columns (line %d)", name.Value, c.nameAt.Line).
				WithHint("remove it there to drop it, or here to have it"))
		}
	}
	t.DroppedColumns = slices.Sorted(slices.Values(yamldoc.Values(found)))
}

// parseColumnPath parses the name of a column, or the path of a field inside one, such as geo.zip.
func parseColumnPath(v yamldoc.Value) (string, error) {
	name := v
	for name.Text = range strings.SplitSeq(v.Text, ".") {
		if _, err := parseColumnName(name); err != nil {
			return "", yamldoc.Got(v, "a column's name, or a field's path such as geo.zip")
		}
	}
	return v.Text, nil
}

// checkRenamedColumns rejects a former name that is in use. The definition would then mean one
// thing before it is applied, and another afterwards.
func (t *tableSettings) checkRenamedColumns() {
	renamed := map[string]string{}
	for _, name := range t.names {
		c, object := t.columns[name], t.Label+", column "+name+": renamed_from"
		switch from := c.RenamedFrom; {
		case from == "":
		case t.columns[from] != nil:
			t.Report(c.renamedAt, object, yamldoc.Problemf("column %s is still in columns (line %d)", from, t.columns[from].nameAt.Line).
				WithHint("to use the name again, apply the rename first, and then remove renamed_from"))
		case slices.Contains(t.DroppedColumns, from):
			t.Report(c.renamedAt, object, yamldoc.Problemf("column %s is also in dropped_columns", from).
				WithHint("remove it there to keep its values"))
		case renamed[from] != "":
			t.Report(c.renamedAt, object, yamldoc.Problemf("column %s is already renamed to %s", from, renamed[from]).
				WithHint("keep one of them"))
		}
		renamed[c.RenamedFrom] = name
		c.EachField(func(path string, f Column) {
			if from := strings.TrimSuffix(path, f.Name) + f.RenamedFrom; slices.Contains(t.DroppedColumns, from) {
				t.Report(c.nameAt, object, yamldoc.Problemf("field %s is also in dropped_columns", from).
					WithHint("remove it there to keep its values"))
			}
		})
	}
}

// renamedSuffix ends the key of the leaf for a column's renamed_from.
const renamedSuffix = ".renamed_from"

// applyRenames describes the renamed columns, and returns before with their new names.
func applyRenames(before, after []leaf) (_ []leaf, details []string) {
	for _, l := range after {
		column, renamed := strings.CutSuffix(l.key, renamedSuffix)
		name, isColumn := strings.CutPrefix(column, "column ")
		if !renamed || !isColumn || slices.ContainsFunc(before, func(o leaf) bool { return o.key == column }) {
			continue
		}
		old := "column " + l.text
		details = append(details, "~ "+old+" -> "+name)
		before = slices.DeleteFunc(append(slices.Clone(before), l), func(o leaf) bool { return o.key == old+renamedSuffix })
		if i := slices.IndexFunc(before, func(o leaf) bool { return o.key == old }); i >= 0 {
			before[i].key = column
		}
		for i, o := range before {
			if field, ok := strings.CutPrefix(o.key, old+"."); ok {
				before[i].key = column + "." + field
			}
		}
	}
	return before, details
}

func (t *tableSettings) readRenamedFrom() {
	old := yamldoc.Optional(t.Section, "renamed_from", "", parseTableName)
	t.RenamedFrom = old.Value
	if old.Value != "" && old.Value == t.Name {
		t.Report(old.At, t.Object("renamed_from"), yamldoc.Problem{Message: "got the table's own name", Hint: "set name to the new name"})
	}
}

// renamed returns the element of tables that a table renames, or nil.
func (r *reader) renamed(table, tables *yamldoc.Node) *yamldoc.Node {
	if r.child(tables, r.nameOf(table)) != nil {
		return nil
	}
	return r.child(tables, r.TextOf(table.Get("renamed_from")))
}

// followRenames applies the renames of root to the tables, connectors and exports of base.
func (r *reader) followRenames(root, base *yamldoc.Node) {
	for _, table := range root.Get("tables").List() {
		old := r.renamed(table, base.Get("tables"))
		if old == nil {
			continue
		}
		for _, user := range slices.Concat(base.Get("connectors").List(), base.Get("exports").List()) {
			if n := user.Get("table"); r.TextOf(n) == r.nameOf(old) {
				n.Text = r.nameOf(table)
			}
		}
		old.Get("name").Text = r.nameOf(table)
	}
}
