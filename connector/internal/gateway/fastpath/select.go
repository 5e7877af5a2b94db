package fastpath

// The SELECT that reads the table, and the names in its clauses.

import (
	"errors"
	"strings"
)

// seriesFunctions are the table functions that read nothing.
var seriesFunctions = setOf("generate_series range unnest")

// findSelect finds the SELECT whose FROM has only the table. The rest of the statement may be anything
// that reads no other table.
func (s *selection) findSelect() error {
	named := map[string]bool{} // by WITH
	s.root.walk(func(node tree) {
		for _, entry := range node.child("cte_map").list("map") {
			named[strings.ToLower(entry.text("key"))] = true
		}
	})

	read := 0
	s.root.walk(func(node tree) {
		if node.is("SELECT_NODE") && s.isTable(node.child("from_table")) {
			s.node = node
		}

		function, _ := node.child("function").call()
		isNamed := named[strings.ToLower(node.text("table_name"))] && node.hasOnly("table_name", "column_name_alias")
		isStored := node.is("BASE_TABLE") && !isNamed
		isFunction := node.is("TABLE_FUNCTION") && !seriesFunctions[function]
		if isStored || isFunction || node.is("SHOW_REF") || node.is("PIVOT") {
			read++
		}
	})
	if s.node == nil || read != 1 || named[strings.ToLower(s.table.name)] {
		return errors.New("it joins its table, reads it twice, or reads something else too")
	}

	s.qualifiers = []string{"nyala", "main", s.table.name}
	if alias := s.node.child("from_table").text("alias"); alias != "" {
		s.qualifiers = []string{alias}
	}
	return nil
}

func (s *selection) isTable(from tree) bool {
	isPlain := from.is("BASE_TABLE") && from.hasOnly("table_name", "schema_name", "catalog_name")
	return isPlain && isSameName(from.text("table_name"), s.table.name)
}

// planSelect prefers a plan that needs no DuckDB.
func (s *selection) planSelect() (*Plan, error) {
	known := []string{
		"select_list", "from_table", "where_clause", "group_expressions", "group_sets", "aggregate_handling", "having", "qualify",
		"modifiers",
	}
	if !s.node.hasOnly(known...) {
		return nil, errors.New("the SELECT of its table has WITH, a sample, or another clause that a node lacks")
	}
	clauses, err := s.modifiers()
	if err != nil {
		return nil, err
	}

	if !s.isGrouped() && !clauses.isDistinct {
		return s.planRows(clauses)
	}
	plan := s.planGroups(clauses)
	if plan == nil {
		if plan, err = s.planFinishedGroups(); err != nil {
			return nil, err
		}
	}
	return plan, s.requestGroups(plan)
}

// isAlone reports whether the SELECT is the entire statement.
func (s *selection) isAlone() bool { return s.isTable(s.root.child("from_table")) }

// modifiers is the clauses that follow the groups or rows of a SELECT.
type modifiers struct {
	isDistinct    bool
	order         []ordering
	limit, offset int // a limit of -1 means none
}

type ordering struct {
	expression             tree
	descending, nullsFirst bool
}

func (s *selection) modifiers() (m modifiers, _ error) {
	m.limit = -1
	for _, clause := range s.node.list("modifiers") {
		ok := true
		switch {
		case clause.is("DISTINCT_MODIFIER"):
			m.isDistinct, ok = true, clause.hasOnly()
		case clause.is("ORDER_MODIFIER"):
			m.order = orderingsOf(clause)
		case !clause.is("LIMIT_MODIFIER"):
			ok = false
		default:
			if all, _ := s.literalOf(clause.child("limit")); clause.has("limit") && !all.isNull {
				m.limit, ok = s.countOf(clause.child("limit"))
			}
			if ok && clause.has("offset") {
				m.offset, ok = s.countOf(clause.child("offset"))
			}
		}
		if !ok || m.limit == 0 {
			return m, errors.New("it has DISTINCT ON, or a LIMIT that is not a number above 0")
		}
	}
	return m, nil
}

func orderingsOf(clause tree) (order []ordering) {
	for _, o := range clause.list("orders") {
		// By default, null is the greatest value. Package dialect sets that.
		descending, nulls := o.is("DESCENDING"), o.text("null_order")
		nullsFirst := nulls == "NULLS FIRST" || (descending && nulls != "NULLS LAST")
		order = append(order, ordering{o.child("expression"), descending, nullsFirst})
	}
	return order
}

// selected returns the SELECT list, with the table's columns instead of a plain star.
func (s *selection) selected() (list []tree) {
	for _, e := range s.node.list("select_list") {
		relation := e.text("relation_name")
		isOfTable := relation == "" || isSameName(relation, s.qualifiers[len(s.qualifiers)-1])
		if !e.is("STAR") || !e.hasOnly("relation_name") || !isOfTable {
			list = append(list, e)
			continue
		}
		for _, c := range s.table.columns {
			list = append(list, newColumnRef(c.Name))
		}
	}
	return list
}

// aliased returns the entry of the SELECT list that has the name of an expression, or nil. Of several, DuckDB takes the last.
func (s *selection) aliased(e tree) (entry tree) {
	names := e.names()
	if len(names) != 1 {
		return nil
	}
	for _, selected := range s.node.list("select_list") {
		if isSameName(selected.text("alias"), names[0]) {
			entry = selected
		}
	}
	return entry
}

// sortedBy returns what an expression of ORDER BY stands for. An alias hides a column there.
func (s *selection) sortedBy(e tree) tree {
	if entry := s.aliased(e); entry != nil {
		return entry
	}
	return s.positioned(e)
}

// groupedBy returns what an expression of GROUP BY stands for. A column hides an alias there.
func (s *selection) groupedBy(e tree) tree {
	if column, _ := s.columnOf(e); column != nil {
		return e
	}
	return s.sortedBy(e)
}

// positioned returns the entry of the SELECT list that a number stands for, and otherwise its argument.
func (s *selection) positioned(e tree) tree {
	position, ok := s.countOf(e)
	if !ok || !e.is("CONSTANT") {
		return e
	}
	if list := s.selected(); position >= 1 && position <= len(list) {
		return list[position-1]
	}
	return e
}
