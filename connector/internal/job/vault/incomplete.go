package vault

// Backups that lack a damaged table.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/connector/catalog"
)

// LackedTable is a table that was damaged when a backup was taken.
type LackedTable struct {
	Name   string          `json:"name"`
	Origin catalog.TableID `json:"origin"` // as in catalog.Table.Origin, so it outlasts renames and rebuilds
	Damage string          `json:"damage"`
}

// LeaveOut removes a table with its tablets and connectors, and records why.
func (m *Manifest) LeaveOut(t *catalog.Table, damage string) {
	m.Lacks = append(m.Lacks, LackedTable{t.Name, t.Origin(), damage})
	m.Tablets = slices.DeleteFunc(m.Tablets, func(tablet catalog.SavedTablet) bool { return tablet.Table == t.ID })
	m.Connectors = slices.DeleteFunc(m.Connectors, func(k catalog.SavedConnector) bool { return k.Table == t.Name })
	delete(m.Purged, t.Name)
	delete(m.Exports, t.Name)
	m.Tables = slices.DeleteFunc(m.Tables, func(o catalog.Table) bool { return o.ID == t.ID })
}

// LacksText names the tables that the backup lacks, with the reasons. It is "" for a complete backup.
func (m *Manifest) LacksText() string {
	var texts []string
	for _, t := range m.Lacks {
		texts = append(texts, fmt.Sprintf("it lacks table %s, because %s", t.Name, t.Damage))
	}
	return strings.Join(texts, "; ")
}

// has reports whether m has a table that a later backup of the same cluster lacks. The old table of a
// rebuild has the same origin as its successor, so the name decides between them.
func (m *Manifest) has(lacked LackedTable) bool {
	lackedToo := slices.ContainsFunc(m.Lacks, func(o LackedTable) bool { return o.Name == lacked.Name })
	return !lackedToo && slices.ContainsFunc(m.Tables, func(t catalog.Table) bool { return t.Origin() == lacked.Origin })
}
