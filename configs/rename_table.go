package configs

// A table's previous name.

import (
	"slices"

	"nyala/configs/internal/yamldoc"
)

func (t *tableSettings) readRenamedFrom() {
	old := yamldoc.Optional(t.Section, "renamed_from", "", parseTableName)
	if t.RenamedFrom = old.Value; old.Value != "" && old.Value == t.Name {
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
