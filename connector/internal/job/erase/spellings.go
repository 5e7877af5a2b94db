package erase

// Columns that evolution has added for a field in another letter case, such as Email_2 beside email. A
// purge lists them, and deletes no row by them, because Email may really be another field.

import (
	"context"
	"slices"
	"strings"

	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/where"
)

// listSpellings searches each such column in place of the condition's.
func (r *run) listSpellings(ctx context.Context) error {
	view, t := r.System.Catalog.Snapshot(), r.target()
	settings := settingsOf(view, t)
	for _, id := range r.selected.rows.requested.Condition().Columns() {
		column := t.Schema.PositionOf(id)
		for other := range t.Schema.Columns {
			if !slices.ContainsFunc(settings, func(k connectorSettings) bool { return k.differInCase(t.Schema, column, other) }) {
				continue
			}
			if err := r.listSpelling(ctx, view, respelling{t, column, other}); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

// differInCase reports whether two columns read two spellings of a field, because of evolution.
func (k connectorSettings) differInCase(s *schema.Schema, a, b int) bool {
	k.Schema = s
	isEvolved := func(i int) bool { return s.Columns[i].Field != "" && k.Fields[s.Columns[i].Name] == "" }
	if !isEvolved(a) && !isEvolved(b) {
		return false
	}
	return slices.EqualFunc(k.Path(a), k.Path(b), strings.EqualFold) && !slices.Equal(k.Path(a), k.Path(b))
}

func (r *run) listSpelling(ctx context.Context, view *catalog.Snapshot, p respelling) error {
	const column = "column %s, which has the field of %s in another letter case"
	from, to := p.table.Schema.Columns[p.from].Name, p.table.Schema.Columns[p.to].Name
	conditions, changed := p.rewrite(r.Where)
	if of, err := r.selectFrom(view, r.Table, conditions, nil); changed && err == nil { // its type may not take the values
		s, err := r.settle(ctx, of.table, func(t *catalog.Table) []catalog.TabletID { return read.Candidates(t, of.plan) })
		if err != nil {
			return err
		}
		if r.mayStore(ctx, of, slices.Concat(s.Tablets, droppedTablets(s.Table)), s.Timestamp) {
			r.remains("rows that match by "+column+": purge by that column too", to, from)
			return nil
		}
	}
	r.outOfReach("archived rows and values of another form in "+column+": purge by that column too", to, from)
	return nil
}

// respelling replaces a column of a table with another in conditions.
type respelling struct {
	table    *catalog.Table
	from, to int
}

// rewrite returns conditions that select only rows with a value in the other column.
func (p respelling) rewrite(conditions []string) (out []string, changed bool) {
	for _, text := range conditions {
		if n, err := where.Parse(text); err == nil && p.rewriteNode(n) {
			text, changed = n.String(), true
		}
		out = append(out, text)
	}
	s := p.table.Schema
	return append(out, where.Text(&rowset.Predicate{Column: s.Columns[p.to].ID, Op: rowset.IsNotNull}, s)), changed
}

func (p respelling) rewriteNode(n *where.Node) (changed bool) {
	for _, arg := range n.Args {
		changed = p.rewriteNode(arg) || changed
	}
	s, operand := p.table.Schema, &n.Left
	position, err := where.Column(p.table.Name, s, operand.Text)
	if err != nil && len(n.Values) == 1 && !where.IsPath(p.table.Name, s, operand.Text) { // 'ann' = email
		operand = &n.Values[0]
		position, err = where.Column(p.table.Name, s, operand.Text)
	}
	if err != nil || position != p.from {
		return changed
	}
	operand.Text = s.Columns[p.to].Name
	return true
}
