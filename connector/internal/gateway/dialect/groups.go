package dialect

// GROUP BY.

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

func selectedAndGrouped(clauses []clause) (selected, grouped []items) {
	for _, c := range clauses {
		switch c.keyword {
		case "SELECT":
			_, list := selectModifiers(c.body)
			selected = list.list()
		case "GROUP BY":
			grouped = c.body.list()
		}
	}
	return selected, grouped
}

// findGroupKeys notes the expressions of GROUP BY, and those of the SELECT list that it may name by
// their position or alias.
func (a *adapter) findGroupKeys(clauses []clause) {
	selected, grouped := selectedAndGrouped(clauses)
	if grouped == nil {
		return
	}

	keys := map[string]bool{}
	for i := 0; i < len(grouped); i++ {
		keys[groupKey(grouped[i])] = true
		if first := grouped[i].at(0); first.isAny("rollup", "cube", "grouping", "(") {
			grouped = append(grouped, grouped[i].at(len(grouped[i])-1).inside.list()...)
		}
	}
	for i, column := range selected {
		expression, alias := column.cut("as")
		if keys[fmt.Sprint(i+1, " ")] || (len(alias) == 2 && keys[groupKey(alias[1:])]) {
			keys[groupKey(expression)] = true
		}
	}
	a.scope.groupKeys = keys
}

// isGroupKey reports whether a query groups by an expression. DuckDB finds such an expression inside
// another only by its text, so the one around it must not take a shortcut.
func (s *scope) isGroupKey(expression items) bool {
	for ; s != nil; s = s.outer {
		if s.groupKeys != nil {
			return s.groupKeys[groupKey(expression)]
		}
	}
	return false
}

// groupKey returns the same text for the spellings of one expression. It may do so for others too.
func groupKey(expression items) string {
	var key strings.Builder
	expression.walk(func(level items, i int) {
		isQualifier := level[i].Is(".") || level.at(i+1).Is(".")
		if !isQualifier && !level[i].isGroup() {
			key.WriteString(strings.ToLower(level[i].Value()) + " ")
		}
	})
	return key.String()
}

// dependentColumns returns what must be added to GROUP BY if it has a table's primary key. PostgreSQL
// then lets a query select that table's other columns, which is how ORMs count each customer's orders.
func (a *adapter) dependentColumns(clauses []clause) (added []string) {
	selected, grouped := selectedAndGrouped(clauses)
	for i, key := range grouped {
		if position, err := strconv.Atoi(key.String()); err == nil && position >= 1 && position <= len(selected) {
			grouped[i] = selected[position-1]
		}
	}

	for _, table := range a.scope.tables {
		a.spend(len(table.columns) * (len(selected) + len(grouped)))
		if a.err != nil {
			break
		}

		// Looking a key up takes a request, so only a query that would otherwise fail does that.
		groupedColumns, selectedColumns := table.plainColumns(grouped), table.plainColumns(selected)
		isUngrouped := func(name string) bool { return !groupedColumns[name] }
		needsKey := slices.ContainsFunc(slices.Collect(maps.Keys(selectedColumns)), isUngrouped)
		if table.stored == "" || a.PrimaryKey == nil || len(groupedColumns) == 0 || !needsKey {
			continue
		}

		key, err := a.PrimaryKey(table.stored)
		if err != nil {
			a.fail(err)
		}
		if len(key) == 0 || slices.ContainsFunc(key, func(name string) bool { return isUngrouped(strings.ToLower(name)) }) {
			continue
		}

		// DuckDB reads each column of GROUP BY, so those that the query never names are left out.
		named := namesIn(clauses)
		selectsAll := len(selectedColumns) == len(table.columns)
		for _, c := range table.columns {
			name := strings.ToLower(c.Name)
			if isUngrouped(name) && (selectsAll || named[name]) {
				added = append(added, QuoteName(table.name)+"."+QuoteName(c.Name))
			}
		}
	}
	return added
}

// plainColumns returns the lower-case names of a table's columns that stand alone in some entries of a
// list, with or without an alias.
func (r relation) plainColumns(entries []items) map[string]bool {
	found := map[string]bool{}
	for _, entry := range entries {
		path, _ := entry.cut("as")
		qualifier := r.name
		for path.at(1).Is(".") {
			qualifier, path = path[0].name(), path[2:]
		}
		isPlain := len(path) == 1 || (len(path) == 2 && path[1].isName())
		if !isPlain || !strings.EqualFold(qualifier, r.name) {
			continue
		}

		for _, c := range r.columns {
			if path[0].Is("*") || strings.EqualFold(c.Name, path[0].name()) {
				found[strings.ToLower(c.Name)] = true
			}
		}
	}
	return found
}

func namesIn(clauses []clause) map[string]bool {
	names := map[string]bool{}
	for _, c := range clauses {
		c.body.walk(func(level items, i int) { names[strings.ToLower(level[i].name())] = true })
	}
	return names
}
