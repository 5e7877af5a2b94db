package definition

// The change of uuid that an existing Iceberg export could not follow. Its writer checks the same
// against its destination, but only after the definition is applied.

import (
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/store/schema"
)

// uuidRejections lists the exports that would change the type of a UUID column in their destination.
func uuidRejections(current, next *configs.Config, w catalog.Wanted, view *catalog.Snapshot) (list []configs.Rejection) {
	for _, e := range next.Exports {
		// An export that is added again may find its destination empty, so only the writer can judge it.
		before, isKnown := exportTo(current, e.Location())
		isChanged := isKnown && before.TextUUID != e.TextUUID
		t, exists := view.Table(e.Table)
		if !isChanged || !exists || e.Format == configs.FormatParquet {
			continue
		}

		// The record may lack the last commit. The export then fails, and must be able to change back.
		known, _ := view.ExportAt(t, e.Location())
		duty, _ := view.Duty(catalog.DutyID{Kind: catalog.DutyExport, Subject: e.Location()})
		if known.At == 0 || known.TextUUID == e.TextUUID || duty.Failure.Since != 0 {
			continue
		}

		former := "binary"
		if known.TextUUID {
			former = "text"
		}
		if column := keptUUIDColumn(t, w); column != "" {
			list = append(list, reject([]string{"exports", e.Location(), "uuid"},
				"set uuid: "+former+" again, or export to another destination",
				"the export to %s has the uuid %s as %s, and Iceberg cannot change that type", e.Location(), column, former))
		}
	}
	return list
}

// keptUUIDColumn returns the name of a column that holds a UUID both before and after a change, or "".
func keptUUIDColumn(t *catalog.Table, w catalog.Wanted) string {
	columns := t.Schema.Columns // a table that is left out keeps them
	if i := slices.IndexFunc(w.Tables, func(spec catalog.TableSpec) bool { return spec.Name == t.Name }); i >= 0 {
		columns = w.Tables[i].Schema.Columns
		t = t.Altered(w.Tables[i])
	}

	has := t.Newest()
	for _, c := range columns {
		if at := has.Position(c.Name); at >= 0 && c.Holds(schema.UUID) && has.Columns[at].Holds(schema.UUID) {
			return c.Name
		}
	}
	return ""
}
