package definition

// What the jobs that read Parquet folders would suffer from an apply. They trust each marker, and
// never see the status.

import (
	"fmt"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/store/schema"
)

// folderWarnings lists the effects of adding, changing and removing exports with format: parquet.
func folderWarnings(current, next *configs.Config, w catalog.Wanted, view *catalog.Snapshot) (list []string) {
	for _, e := range next.Exports {
		if column := newBinaryUUID(e, current, w, view); column != "" {
			list = append(list, fmt.Sprintf("the export to %s writes column %s as a binary UUID, which Spark, Hive and Impala cannot "+
				"read: for them, add uuid: text", e.Location(), column))
		}
	}

	for _, e := range foldersOnlyIn(next, current) {
		for _, connector := range rejectingConnectors(e.Table, view) {
			list = append(list, fmt.Sprintf("connector %s has rejected many of its records, so the folders in %s would get their markers "+
				"without those rows. To see them: nyala dead-letters list --state new --connector %[1]s",
				connector, e.Location()))
		}
	}

	for _, e := range foldersOnlyIn(current, next) {
		list = append(list, fmt.Sprintf("the export to %s ends: its folders stay, but a job that waits for the next marker there "+
			"will wait forever", e.Location()))
	}
	return list
}

// foldersOnlyIn returns the exports with format: parquet whose destination the other definition lacks.
func foldersOnlyIn(one, other *configs.Config) (exports []configs.Export) {
	for _, e := range one.Exports {
		if _, isInOther := exportTo(other, e.Location()); e.Format == configs.FormatParquet && !isInOther {
			exports = append(exports, e)
		}
	}
	return exports
}

// newBinaryUUID returns a column in which an export's folders begin to have UUIDs that are not text, or "".
func newBinaryUUID(e configs.Export, current *configs.Config, w catalog.Wanted, view *catalog.Snapshot) string {
	before, isKnown := exportTo(current, e.Location())
	if t, exists := view.Table(e.Table); exists && isKnown && binaryUUID(before, t.Schema) != "" {
		return ""
	}

	i := slices.IndexFunc(w.Tables, func(t catalog.TableSpec) bool { return t.Name == e.Table })
	if i < 0 {
		return ""
	}
	return binaryUUID(e, w.Tables[i].Schema)
}

// binaryUUID returns a column of a table that an export's folders have as a binary UUID, or "".
func binaryUUID(e configs.Export, table *schema.Schema) string {
	if e.Format != configs.FormatParquet || e.TextUUID {
		return ""
	}

	chosen := e.ColumnNames()
	for _, c := range table.Columns {
		isExported := chosen == nil || slices.Contains(chosen, c.Name)
		if isExported && c.Holds(schema.UUID) {
			return c.Name
		}
	}
	return ""
}

// rejectingConnectors lists the connectors of a table that have rejected much of their input, and still
// have such dead letters.
func rejectingConnectors(table string, view *catalog.Snapshot) (names []string) {
	t, exists := view.Table(table)
	if !exists {
		return nil
	}

	for _, k := range view.ConnectorsOf(table) {
		if t.Symptoms.FlawIndex(catalog.Symptom{Kind: catalog.SymptomRejected, Connector: k.Name}) >= 0 {
			names = append(names, k.Name)
		}
	}
	return names
}
