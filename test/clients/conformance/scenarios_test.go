//go:build foreign

package conformance

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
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

func (s *suite) checkScenarios(t *testing.T) {
	files, err := filepath.Glob("testdata/scenarios/*.yaml")
	check(t, err)
	g := newGroup(t)
	for _, large := range []bool{false, true} {
		for _, file := range files {
			for _, one := range readData[[]scenario](t, file) {
				if one.Large == large && s.selected(one.Only) {
					s.startScenario(g, strings.TrimSuffix(filepath.Base(file), ".yaml")+"/"+one.Name, one)
				}
			}
		}
	}
	g.Wait()
}

func (s *suite) startScenario(g *group, name string, one scenario) {
	for _, variables := range combinations(one.Each) {
		suffix := ""
		for _, variable := range slices.Sorted(maps.Keys(variables)) {
			suffix += fmt.Sprintf("/%.40s", fmt.Sprint(variables[variable]))
		}
		if one.Large {
			g.Wait()
		}
		g.run(name+suffix, func(t *testing.T) {
			borrowed := ""
			if one.Table == nil {
				borrowed = s.node.borrow(t)
			}
			c := s.newSession(t, borrowed)
			defer c.close()
			for variable, value := range variables {
				if alias, ok := c.variables[fmt.Sprint(value)]; ok {
					value = alias
				}
				c.variables[variable] = value
			}
			c.act(step{Define: one.Table})
			c.open(c.parse(one.Client).Request)
			c.run(one.Steps)
			c.checkFaultsOccurred()
		})
	}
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
