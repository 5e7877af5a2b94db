package definition

// Checks and warnings for the names and buckets of tables.

import (
	"fmt"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
)

// renameRejections lists the renames that would be ambiguous, or have no effect.
func renameRejections(current *configs.Config, w catalog.Wanted, view *catalog.Snapshot) (list []configs.Rejection) {
	for _, spec := range w.Tables {
		at := []string{"tables", spec.Name, "renamed_from"}
		t, hasNew := view.Table(spec.Name)
		_, hasOld := view.Table(spec.RenamedFrom)
		defined := slices.ContainsFunc(w.Tables, func(o catalog.TableSpec) bool { return o.Name == spec.RenamedFrom })
		twice := slices.ContainsFunc(w.Tables, func(o catalog.TableSpec) bool {
			_, pending := view.ToRename(o)
			return pending && o.Name != spec.Name && o.RenamedFrom == spec.RenamedFrom
		})
		switch {
		case spec.RenamedFrom == "" || hasNew && (!hasOld || t.FormerName == spec.RenamedFrom):
		case hasNew:
			list = append(list, reject(at, "choose another name, or drop that table first",
				"table %s cannot be renamed, because table %s exists", spec.RenamedFrom, spec.Name))
		case defined || twice:
			list = append(list, reject(at, "remove the other use; the name is free after this revision",
				"table %s is renamed, but another table of the definition has or renames that name", spec.RenamedFrom))
		case !hasOld && len(current.Tables) > 0: // an empty cluster may start from another's definition
			list = append(list, reject(at, "correct the name, or remove this line to create an empty table",
				"there is no table %s to rename", spec.RenamedFrom))
		}
	}
	return list
}

// layoutWarnings lists the effects of new names and buckets.
func layoutWarnings(next *configs.Config, w catalog.Wanted, view *catalog.Snapshot) (list []string) {
	warn := func(format string, args ...any) { list = append(list, fmt.Sprintf(format, args...)) }
	for _, spec := range w.Tables {
		if t, ok := view.Table(spec.Name); ok && t.Schema.Range != nil && t.Buckets() != spec.Schema.Buckets {
			warn("table %s: existing ranges keep their buckets, including those that were created ahead", t.Name)
		}
		if _, ok := view.ToRename(spec); !ok {
			continue
		}
		warn("table %s becomes %s: update the queries, direct writes and access rules that name it", spec.RenamedFrom, spec.Name)
		for _, e := range next.Exports {
			if e.Table == spec.Name {
				warn("the export to %s starts with all rows; a copy under the old name stays, and is no longer updated", e.Location())
			}
		}
	}
	return list
}
