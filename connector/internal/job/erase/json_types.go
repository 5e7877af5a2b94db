package erase

// JSON values that equal those of a condition in another type or case, such as "42" for 42. A scan does not
// find them, so a purge deletes no row by them, but it lists them.

import (
	"context"
	"slices"
	"strings"

	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/where"
)

// listOtherJSONTypes searches the rows that the request does not select, but would with its values in quotes.
func (r *run) listOtherJSONTypes(ctx context.Context) error {
	view, t := r.System.Catalog.Snapshot(), r.target()
	conditions, changed := slices.Clone(r.Where), false
	for i, text := range conditions {
		if n, err := where.Parse(text); err == nil && loosenJSON(t, n) {
			conditions[i], changed = n.String(), true
		}
	}
	if !changed {
		return nil
	}

	requested := r.selected.rows
	unselected := func(b *batch.Batch, row int) bool { return !requested.fits(valuesOf(requested.plan.Schema, b, row)) }
	of, err := r.selectFrom(view, r.Table, conditions, unselected)
	if err != nil {
		return err
	}
	s, err := r.settle(ctx, of.table, func(t *catalog.Table) []catalog.TabletID { return read.Candidates(t, of.plan) })
	if err != nil {
		return err
	}
	if r.mayStore(ctx, of, slices.Concat(s.Tablets, droppedTablets(s.Table)), s.Timestamp) {
		if len(conditions) > 1 {
			conditions = []string{"(" + strings.Join(conditions, ") and (") + ")"}
		}
		r.remains("rows whose JSON has the values as another type or in another case: purge them too, with the condition %s", conditions[0])
	}
	return ctx.Err()
}

// loosenJSON lets each = and in on a JSON value match the other forms of its constants. A constant in quotes
// stands both for a string and for the number or boolean that it spells.
func loosenJSON(t *catalog.Table, n *where.Node) (changed bool) {
	if n.Op == where.And || n.Op == where.Or {
		for _, arg := range n.Args {
			changed = loosenJSON(t, arg) || changed
		}
		return changed
	}
	if n.Op != where.Equal && n.Op != where.In {
		return false
	}
	path, err := where.Resolve(t.Name, t.Schema, n.Left.Text)
	if err != nil || path.Type.Kind != schema.JSON {
		return false
	}

	var forms []where.Operand
	for _, v := range n.Values {
		for _, text := range otherForms(v) {
			forms = append(forms, where.Operand{Text: text})
		}
	}
	if forms != nil {
		n.Op, n.Values = where.In, append(n.Values, forms...)
	}
	return forms != nil
}

// otherForms returns the strings in which producers may send a constant.
func otherForms(v where.Operand) []string {
	_, notUUID := schema.ParseValue(schema.Type{Kind: schema.UUID}, v.Text)
	_, notNumber := schema.ParseValue(schema.Type{Kind: schema.Float64}, v.Text)
	switch {
	case v.Null:
		return nil
	case notUUID == nil:
		return slices.DeleteFunc([]string{strings.ToLower(v.Text), strings.ToUpper(v.Text)}, func(s string) bool { return s == v.Text })
	case notNumber == nil, v.Text == "true", v.Text == "false":
		return []string{v.Text}
	}
	return nil
}
