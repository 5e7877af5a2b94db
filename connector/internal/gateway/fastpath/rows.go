package fastpath

// A SELECT of a few rows: those with some keys, or the first or last in the order of the key.

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/schematag"
	"nyala/connector/read/query"
	"nyala/store/schema"
)

// rowsMax bounds the rows that a node is asked for. DuckDB is as fast for more.
const rowsMax = 10_000

func (s *selection) planRows(m modifiers) (*Plan, error) {
	plan := s.newPlan()
	order, isKeyOrder := s.keyOrder(m.order)
	if isKeyOrder && len(m.order) > 0 {
		plan.Request.Set("order", order)
	}

	isLimited := isKeyOrder && len(m.order) > 0 && m.limit > 0 && m.limit+m.offset <= rowsMax
	if isLimited {
		plan.Request.Set("limit", strconv.Itoa(m.limit+m.offset))
	} else if !s.listsKeys() {
		return nil, errors.New("it has no groups, no complete key, and no ORDER BY the key with a LIMIT of at most 10,000")
	}

	if outputs := s.plainColumns(); outputs != nil && isKeyOrder && s.isAlone() {
		plan.offset, plan.limit = m.offset, m.limit
		for _, o := range outputs {
			o.field = add(&plan.keys, o.field)
			plan.outputs = append(plan.outputs, o)
		}
	} else if err := s.finishRows(plan); err != nil {
		return nil, err
	}
	s.requestColumns(plan)
	return plan, nil
}

// listsKeys reports whether the conditions leave only a few primary keys.
func (s *selection) listsKeys() bool {
	keys := 1
	for _, column := range s.table.key {
		keys = min(keys*s.keyValues(column), rowsMax+1)
	}
	return keys > 0 && keys <= rowsMax
}

// keyOrder returns the order of the node that satisfies an ORDER BY, if there is one. Key columns have no nulls.
func (s *selection) keyOrder(order []ordering) (_ string, ok bool) {
	isFixed := func(column string) bool { return s.keyValues(column) == 1 }
	key := slices.DeleteFunc(slices.Clone(s.table.key), isFixed)

	direction := ""
	for _, o := range order {
		sorted := s.operandOf(s.sortedBy(o.expression))
		switch {
		case sorted == nil:
			return "", false
		case len(key) == 0, isFixed(sorted.path): // the rows cannot differ in it any more
			continue
		}

		wanted := query.OrderKey
		if o.descending {
			wanted = query.OrderKeyDesc
		}
		direction = cmp.Or(direction, wanted)
		if direction != wanted || sorted.path != key[0] {
			return "", false
		}
		key = key[1:]
	}
	return cmp.Or(direction, query.OrderKey), true
}

// plainColumns returns nil unless the SELECT list has only scalar columns of the table.
func (s *selection) plainColumns() (outputs []output) {
	if s.node.has("qualify") {
		return nil
	}
	for _, e := range s.selected() {
		column, names := s.columnOf(e)
		if column == nil || len(names) > 1 || column.Type.Nested() {
			return nil
		}
		f := fieldOfColumn(column)
		outputs = append(outputs, output{dialect.Column{Name: cmp.Or(e.text("alias"), column.Name), Type: f.typ}, f})
	}
	return outputs
}

func fieldOfColumn(c *schema.Column) *field {
	return &field{term: c.Name, name: c.Name, column: c, typ: typeOf(c)}
}

// finishRows lets DuckDB compute the SELECT list from the columns that it names.
func (s *selection) finishRows(plan *Plan) error {
	add(&plan.keys, fieldOfColumn(columnNamed(s.table.columns, s.table.key[0]))) // a table needs a column
	s.node = s.node.with("select_list", s.selected())

	return s.finish(plan, func(e tree) (tree, error) {
		if column, _ := s.columnOf(e); column != nil {
			add(&plan.keys, fieldOfColumn(column))
			return s.requalified(e), nil
		}
		return nil, s.checkScalar(e)
	})
}

// requestColumns names the plan's columns in its request.
func (s *selection) requestColumns(plan *Plan) {
	// A node would misread some names in a list, but it needs no list for all columns.
	if slices.ContainsFunc(plan.keys, func(f *field) bool { return !plainName.MatchString(f.term) }) {
		var all []*field
		for i := range s.table.columns {
			all = append(all, add(&plan.keys, fieldOfColumn(&s.table.columns[i])))
		}
		plan.keys = all
	} else {
		plan.Request.Set("columns", strings.Join(termsOf(plan.keys), ","))
	}

	// A struct's value has the ids of its fields, which the schema's tag does not cover.
	if slices.ContainsFunc(plan.keys, func(f *field) bool { return f.column.Type.Nested() }) {
		plan.Request.Set("ids", schematag.OfIDs(s.table.columns))
	}
}
