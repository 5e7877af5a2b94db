//go:build external

package conformance

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"nyala/test/internal/rig"
)

// scenario is a sequence of steps on an empty table.
type scenario struct {
	Name   string
	Only   []string         // languages
	Each   map[string][]any // the scenario runs with each combination of these variables
	Table  object           // creates its own table, instead of borrowing a standard one
	Client object           // the options of the default client
	Large  bool             // runs alone, because it would starve the others' short timeouts
	Steps  []any
}

// variant is a scenario with one combination of its variables.
type variant struct {
	scenario
	variables object
	ownTable  string
}

func (s *suite) checkScenarios(t *testing.T) {
	variants := s.readVariants(t)
	var tables []object
	for i, v := range variants {
		if v.Table != nil {
			variants[i].ownTable = fmt.Sprint(s.language, "_", i)
			tables = append(tables, table(variants[i].ownTable, v.Table))
		}
	}
	s.node.apply(t, tables...)
	g := newGroup(t)
	for _, v := range variants {
		if !v.Large {
			g.run(v.Name, func(t *testing.T) { s.checkVariant(t, v) })
		}
	}
	g.Wait()
	for _, v := range variants {
		if v.Large {
			t.Run(v.Name, func(t *testing.T) { s.checkVariant(t, v) })
		}
	}
}

func (s *suite) readVariants(t *testing.T) (all []variant) {
	files, err := filepath.Glob("testdata/scenarios/*.yaml")
	rig.Check(t, err)
	for _, file := range files {
		for _, one := range readData[[]scenario](t, file) {
			for _, variables := range combinations(one.Each) {
				v := variant{scenario: one, variables: variables}
				v.Name = strings.TrimSuffix(filepath.Base(file), ".yaml") + "/" + v.Name
				for _, name := range slices.Sorted(maps.Keys(variables)) {
					v.Name += fmt.Sprint("/", variables[name])
				}
				all = append(all, v)
			}
		}
	}
	return slices.DeleteFunc(all, func(v variant) bool { return !s.selected(v.Only) })
}

func (s *suite) checkVariant(t *testing.T, v variant) {
	tableName := v.ownTable
	if tableName == "" {
		tableName = s.node.borrow(t)
	}
	c := s.newSession(t, tableName)
	defer c.close()
	for name, value := range v.variables {
		c.variables[name] = c.resolve(value)
	}
	c.open(c.parse(v.Client).Request)
	c.run(v.Steps)
	c.checkFaultsOccurred()
}

func combinations(each map[string][]any) []object {
	all := []object{{}}
	for _, name := range slices.Sorted(maps.Keys(each)) {
		var longer []object
		for _, variables := range all {
			for _, value := range each[name] {
				variables[name] = value
				longer = append(longer, maps.Clone(variables))
			}
		}
		all = longer
	}
	return all
}
