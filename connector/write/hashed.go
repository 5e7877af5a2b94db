package write

// Direct writes hash the columns that the table's connectors hash.

import (
	"fmt"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// hash hashes the rows, which have the schema s. Values that are hashes stay as they are, so a row
// that was read from the table can be written back.
func (b *body) hash(view *catalog.Snapshot, table string, s *schema.Schema, op batch.Op) error {
	for _, k := range hashingConnectors(view, table) {
		settings, err := control.ParseSettings(k.InForce().Settings)
		if err == nil {
			followColumns(&settings, s)
			err = settings.Transforms.HashRows(settings.Options, op, b.rows)
		}
		if err != nil {
			return fmt.Errorf("write: cannot hash the rows like connector %s: %w", k.Name, err)
		}
	}
	return nil
}

// hashingConnectors returns the connectors that decide what a table hashes. Removed ones count only
// if there is no other: a table that has moved from Kafka to direct writes keeps its hashed keys.
func hashingConnectors(view *catalog.Snapshot, table string) []*catalog.Connector {
	all := view.ConnectorsOf(table)
	if slices.ContainsFunc(all, func(k *catalog.Connector) bool { return !k.Removed }) {
		all = slices.DeleteFunc(all, func(k *catalog.Connector) bool { return k.Removed })
	}
	return slices.DeleteFunc(all, func(k *catalog.Connector) bool { return !control.MayHash(k.InForce().Settings) })
}

// followColumns adapts a connector's own hashing to a schema. The settings of a removed connector do
// not follow upgrades, or changes of the columns.
func followColumns(settings *ingest.Settings, s *schema.Schema) {
	var hashed []string
	for _, name := range settings.Transforms.Hash {
		i := s.Position(name)
		if i < 0 {
			i = slices.IndexFunc(s.Columns, func(c schema.Column) bool { return c.WasNamed(name) })
		}
		if i < 0 || !slices.Contains([]schema.Kind{schema.String, schema.Binary}, s.Columns[i].Type.Kind) {
			continue
		}
		hashed = append(hashed, s.Columns[i].Name)
		if path, ok := settings.Fields[name]; ok {
			settings.Fields[s.Columns[i].Name] = path
		}
	}
	settings.Transforms.Hash, settings.Transforms.TableHashes = hashed, nil
	settings.Schema = s
}
