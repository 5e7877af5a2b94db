package lake

// UUIDs as text.

import (
	"fmt"

	"nyala/connector/internal/parquetout"
	"nyala/store/schema"
)

// exportedSchema returns the table's schema in the types that engines see.
func (a *attempt) exportedSchema() *schema.Schema {
	if a.TextUUID {
		return parquetout.TextSchema(a.snapshot.Schema)
	}
	return a.snapshot.Schema
}

// checkUUIDs rejects a change of TextUUID once the export has a UUID column. Iceberg does not allow
// such a change of a type, so rewriting the files would not be enough.
func (a *attempt) checkUUIDs() error {
	if a.Frozen { // the definition no longer has its settings
		a.TextUUID = a.last.TextUUID
	}
	if a.last.Number == 0 || a.TextUUID == a.last.TextUUID {
		return nil
	}

	former := "binary"
	if a.last.TextUUID {
		former = "text"
	}
	for c := range schema.Walk(a.snapshot.Schema.Columns) {
		if c.Type.Kind == schema.UUID && a.isExported(c.ID) {
			return fmt.Errorf("it has the uuid %s as %s, and Iceberg cannot change that type: set uuid: %[2]s again, "+
				"or export to another destination", c.Name, former)
		}
	}
	return nil
}

// isExported reports whether the last export has a column or a field.
func (a *attempt) isExported(id schema.ColumnID) bool {
	version := uint32(lastSchema(&a.table))
	return version < a.snapshot.FirstSchema || a.snapshot.Schema.At(version).ByID(id) != nil
}
