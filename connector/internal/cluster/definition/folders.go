package definition

// The changes that the existing folders of an export with format: parquet could not follow. Its writer
// checks the same against its destination, but only after the definition is applied.

import (
	"cmp"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/store/schema"
)

// folderRejections lists the changes after which a reader of a destination would find rows twice.
func folderRejections(current, next *configs.Config) (list []configs.Rejection) {
	for _, e := range next.Exports {
		before, isKnown := exportTo(current, e.Location())
		if !isKnown {
			continue
		}
		if key := changedFolderKey(before, e, next); key != "" {
			list = append(list, reject([]string{"exports", e.Location(), key},
				"change to as well; or remove the export, delete the folders that Nyala has written and _nyala, run nyala table "+
					"release-archive, and add it again",
				"the export to %s cannot change its %s, because its existing files would stay beside the new ones", e.Location(), key))
		}
	}
	return list
}

// changedFolderKey returns a key that decides where rows are, and differs between two versions of an export.
func changedFolderKey(before, after configs.Export, next *configs.Config) string {
	table := configs.Table{}
	if i := slices.IndexFunc(next.Tables, func(t configs.Table) bool { return t.Name == after.Table }); i >= 0 {
		table = next.Tables[i]
	}
	isRenamedBy := func(c configs.Column) bool {
		return c.Name == after.By && c.RenamedFrom == before.By && before.By != ""
	}

	switch {
	case before.Format != after.Format:
		return "format"
	case after.Format != configs.FormatParquet:
		return ""
	case before.Table != after.Table && before.Table != table.RenamedFrom:
		return "table"
	case before.By != after.By && !slices.ContainsFunc(table.Columns, isRenamedBy):
		return "by"
	case before.Path != after.Path:
		return "path"
	case cmp.Or(before.TimeZone, "UTC") != cmp.Or(after.TimeZone, "UTC"):
		return "time_zone"
	}
	return ""
}

// folderKeyRejections rejects a rebuild that would move rows between the files of a folder.
func folderKeyRejections(e configs.Export, t *catalog.Table, spec catalog.TableSpec) []configs.Rejection {
	before, after := keyText(t.Schema), keyText(spec.Schema)
	if before == after {
		return nil
	}
	return []configs.Rejection{reject([]string{"exports", e.Location(), "to"}, "export to another destination; this one stays as it is",
		"table %s cannot change its primary key from %s to %s with this export, in which the key decides a row's file",
		t.Name, before, after)}
}

func keyText(s *schema.Schema) string {
	var columns []string
	for _, position := range s.Key {
		columns = append(columns, s.Columns[position].Name+" "+s.Columns[position].Type.String())
	}
	return "(" + strings.Join(columns, ", ") + ")"
}

// formerlyAwaitedFolders lists the exports that stay while their table loses its retain. They are no longer
// archives, but they are not left out either.
func formerlyAwaitedFolders(next *configs.Config, w catalog.Wanted, t *catalog.Table, view *catalog.Snapshot) (locations []string) {
	for _, e := range next.Exports {
		if e.By != "" && slices.Contains(view.AwaitedArchives(t, w.Archives[t.Name]...), e.Location()) {
			locations = append(locations, e.Location())
		}
	}
	return locations
}
