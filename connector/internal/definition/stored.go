package definition

// The definition according to the catalog.

import (
	"fmt"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
)

// InForce returns the definition of the newest revision, whatever the node's file says of its tables
// and connectors. The leader creates new ones before all files have them, so those that the catalog
// has and the revision lacks come from the definition that the node runs.
func (k *Keeper) InForce(view *catalog.Snapshot) (*configs.Config, error) {
	running, newest := k.At(view).Config, view.Definition.Newest()
	if newest.Number == 0 {
		return running, nil
	}
	stored, err := configs.ParseStoredDefinition(newest.Text)
	if err != nil {
		return nil, fmt.Errorf("definition: revision %d: %w", newest.Number, err)
	}
	more := *running
	more.Tables = slices.DeleteFunc(slices.Clone(more.Tables), func(t configs.Table) bool {
		_, exists := view.Table(t.Name)
		return !exists || slices.ContainsFunc(stored.Tables, func(o configs.Table) bool { return o.Name == t.Name })
	})
	more.Connectors = slices.DeleteFunc(slices.Clone(more.Connectors), func(c configs.Connector) bool {
		_, exists := view.Connector(c.Name)
		return !exists || slices.ContainsFunc(stored.Connectors, func(o configs.Connector) bool { return o.Name == c.Name })
	})
	if len(more.Tables)+len(more.Connectors) == 0 {
		return stored, nil
	}
	return stored.WithTablesOf(&more), nil
}
