package definition

// What remains until a definition is active.

import (
	"fmt"
	"slices"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
)

// Waits lists what keeps the newest revision from being active. A node that is down does not
// count, because it catches up before it starts a connector.
func Waits(w catalog.Wanted, view *catalog.Snapshot, nodes control.Nodes) (waits []string) {
	wait := func(format string, args ...any) { waits = append(waits, fmt.Sprintf(format, args...)) }
	for _, spec := range w.Tables {
		switch t, exists := view.Table(spec.Name); {
		case !exists:
			wait("table %s to be created on %d of the nodes", spec.Name, spec.Replicas)
		case t.Change == nil && len(unreachable(spec, t)) > 0:
			wait("table %s to be rebuilt (nyala config pull | nyala apply - --rebuild --yes)", spec.Name)
		case !hasColumns(t, spec):
			wait("the tablets of %s to get the new columns", spec.Name)
		case t.Buckets() != spec.Schema.Buckets:
			wait("table %s to get the new number of buckets", spec.Name)
		case !t.HasHistory(spec.History):
			wait("table %s to get the new history", spec.Name)
		case t.PageSize != spec.PageSize:
			wait("table %s to get the new page size", spec.Name)
		case t.Expire != t.ExpiryOf(spec):
			wait("table %s to get the new expiry", spec.Name)
		case t.Cold != spec.Cold:
			wait("table %s to get the new cold setting", spec.Name)
		case t.Retain != spec.Retain:
			wait("table %s to get the new retention", spec.Name)
		case t.Replicas != spec.Replicas:
			wait("table %s to get the new number of replicas", spec.Name)
		}
	}
	for _, spec := range w.Connectors {
		if !HasSettings(w, view, spec.Name) {
			wait("connector %s to get its settings", spec.Name)
		}
	}
	for _, c := range view.PlanRemovals(w) {
		if c, ok := c.(catalog.SetRemoved); ok && c.Removed {
			wait("connector %s to stop", c.Connector)
		}
	}
	for _, name := range nodes.Names {
		l := nodes.Said[name]
		if l.Node.State == api.StateDown || l.Revision >= view.Definition.Newest().Number {
			continue
		}
		if l.Node.Reason != "" {
			name += " (" + l.Node.Reason + ")"
		}
		wait("node %s to run it", name)
	}
	return waits
}

func hasColumns(t *catalog.Table, spec catalog.TableSpec) bool {
	for _, c := range spec.Schema.Columns {
		if t.Schema.Position(c.Name) < 0 {
			return false
		}
	}
	active := *t
	active.Change = nil
	return active.Altered(spec) == &active
}

// HasSettings reports whether a connector's wanted settings and columns are active.
func HasSettings(w catalog.Wanted, view *catalog.Snapshot, connector string) bool {
	k, exists := view.Connector(connector)
	if !exists || k.Removed {
		return false
	}
	t, _ := view.Table(k.Table)
	return slices.ContainsFunc(w.Tables, func(spec catalog.TableSpec) bool { return spec.Name == k.Table && hasColumns(t, spec) }) &&
		slices.ContainsFunc(w.Connectors, func(spec catalog.ConnectorSpec) bool {
			return spec.Name == k.Name && k.InForce().Settings == spec.Settings
		})
}
