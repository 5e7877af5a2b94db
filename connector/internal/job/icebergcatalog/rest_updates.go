package icebergcatalog

// The differences between a catalog's table and an export, in the commit protocol of REST catalogs.

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"nyala/connector/iceberg"
)

// updates is a commit that turns the catalog's table into that of the export.
type updates struct {
	have, want *metadata // the catalog's table, and the export with the owner's properties and comments

	requirements []object // the parts of have on which the updates depend
	needed       []object // empty if the table already shows the export
	optional     []object // they only tidy up, and some catalogs reject them
	// blockedSpec, unless 0, is the id of the export's spec that other specs are in the way of. The
	// updates then only remove those.
	blockedSpec int

	schemaIDs  map[string]int // the catalog's id of each schema, by its signature
	lastSchema int            // the highest of those ids
}

// planUpdates compares two versions of one table, and modifies want.
func planUpdates(have, want *metadata) updates {
	want.adopt(have)
	u := updates{have: have, want: want, schemaIDs: map[string]int{}}
	for _, s := range slices.Backward(have.Schemas) { // of several equal schemas, a catalog reuses the first
		id, _ := s["schema-id"].(float64)
		u.schemaIDs[signature(s)] = int(id)
		u.lastSchema = max(u.lastSchema, int(id))
	}
	u.schemaIDs[signature(have.currentSchema())] = have.Schema

	u.require()
	if u.unblockSpecs() {
		return u
	}

	// The current schema is added last, so that it has the highest id, as in the export. A spec can only
	// refer to columns of the current schema.
	missing := u.missingSnapshots()
	for i := range missing {
		missing[i].SchemaID = u.addSchema(missing[i].SchemaID)
	}
	if id := u.addSchema(want.Schema); id != have.Schema {
		u.need("set-current-schema", object{"schema-id": id})
	}
	u.updateSpecs()
	u.updateSnapshots(missing)
	u.updateProperties()

	// The files are not sorted in the owner's order, and it would keep its columns from being dropped.
	if have.SortOrder != want.SortOrder {
		u.need("set-default-sort-order", object{"sort-order-id": want.SortOrder})
	}
	return u
}

func (u *updates) need(action string, arguments object) {
	arguments["action"] = action
	u.needed = append(u.needed, arguments)
}

func (u *updates) require() {
	var current any // null requires that the branch does not exist
	if u.have.Snapshot > 0 {
		current = u.have.Snapshot
	}
	u.requirements = []object{
		{"type": "assert-table-uuid", "uuid": u.have.UUID},
		{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": current},
		{"type": "assert-current-schema-id", "current-schema-id": u.have.Schema},
		{"type": "assert-last-assigned-field-id", "last-assigned-field-id": u.have.LastColumn},
		{"type": "assert-default-spec-id", "default-spec-id": u.have.Spec},
	}
}

// addSchema adds a schema of the export unless the catalog has it, and returns the catalog's id for it.
// A catalog ignores the id in the request, and assigns the one after its highest.
func (u *updates) addSchema(exportsID int) int {
	s := u.want.schemaByID(exportsID)
	if id, exists := u.schemaIDs[signature(s)]; exists {
		return id
	}

	u.lastSchema++
	u.schemaIDs[signature(s)] = u.lastSchema
	added := object{}
	maps.Copy(added, s)
	added["schema-id"] = u.lastSchema
	u.need("add-schema", object{"schema": added, "last-column-id": max(u.have.LastColumn, u.want.LastColumn)})
	return u.lastSchema
}

// signature returns a text that is equal for the schemas or types that a catalog takes for equal.
func signature(of any) string {
	switch t := of.(type) {
	case string:
		return strings.ReplaceAll(t, " ", "") // decimal(9, 2) is also spelled decimal(9,2)
	case map[string]any:
		key, _ := t["identifier-field-ids"].([]any)
		var parts []string
		for _, id := range key { // it is a set
			parts = append(parts, fmt.Sprint(id))
		}
		slices.Sort(parts)

		fields, _ := t["fields"].([]any)
		for _, f := range fields {
			field, _ := f.(map[string]any)
			comment, _ := field["doc"].(string)
			column := fmt.Sprintf("%v %q %v %q", field["id"], field["name"], field["required"], comment)
			parts = append(parts, column, signature(field["type"]))
		}
		for _, inner := range []string{"element", "key", "value"} {
			parts = append(parts, fmt.Sprint(t[inner+"-id"], t[inner+"-required"], signature(t[inner])))
		}
		return fmt.Sprint(parts)
	}
	return ""
}

// unblockSpecs removes the specs that would keep a spec of the export from getting its id, and reports
// whether there are any. Iceberg's Java library cannot reuse the id of a spec in the commit that removes it.
func (u *updates) unblockSpecs() bool {
	missing := specsNotIn(u.want.Specs, u.have.Specs)
	if len(missing) == 0 {
		return false
	}
	var blocking []int
	for _, s := range specsNotIn(u.have.Specs, u.want.Specs) {
		if s.ID >= missing[0].ID || slices.Equal(s.Fields, missing[0].Fields) {
			blocking = append(blocking, s.ID)
		}
	}
	if len(blocking) == 0 {
		return false
	}

	u.blockedSpec = missing[0].ID
	u.need("set-default-spec", object{"spec-id": 0}) // every export has that spec
	u.need("remove-partition-specs", object{"spec-ids": blocking})
	return true
}

// updateSpecs gives the catalog the export's specs under the same ids, because the manifests name their
// spec by its id. A catalog assigns the id after its highest, so placeholders fill any gap.
func (u *updates) updateSpecs() {
	var unused []int
	for _, s := range specsNotIn(u.have.Specs, u.want.Specs) {
		unused = append(unused, s.ID)
	}
	last := 0
	for _, s := range u.have.Specs {
		last = max(last, s.ID)
	}

	for _, s := range specsNotIn(u.want.Specs, u.have.Specs) {
		for last++; last < s.ID && len(s.Fields) > 0; last++ {
			placeholder := s.Fields[0]
			placeholder.Name = fmt.Sprint("nyala_unused_", last)
			placeholder.Transform = "void"
			u.need("add-spec", object{"spec": partitionSpec{last, []partitionField{placeholder}}})
			unused = append(unused, last)
		}
		u.need("add-spec", object{"spec": s})
	}
	if u.have.Spec != u.want.Spec {
		u.need("set-default-spec", object{"spec-id": u.want.Spec})
	}
	if len(unused) > 0 {
		u.optional = append(u.optional, object{"action": "remove-partition-specs", "spec-ids": unused})
	}
}

func specsNotIn(specs, others []partitionSpec) []partitionSpec {
	return slices.DeleteFunc(slices.Clone(specs), func(s partitionSpec) bool {
		return slices.ContainsFunc(others, func(o partitionSpec) bool { return o.ID == s.ID && slices.Equal(o.Fields, s.Fields) })
	})
}

// missingSnapshots returns the export's snapshots after the last one that the catalog has. Earlier ones
// that the catalog lacks were expired by its owner.
func (u *updates) missingSnapshots() []iceberg.Snapshot {
	first := len(u.want.Snapshots)
	for first > 0 && !u.have.hasSnapshot(u.want.Snapshots[first-1].ID) {
		first--
	}
	return slices.Clone(u.want.Snapshots[first:])
}

func (m *metadata) hasSnapshot(id int64) bool {
	return slices.ContainsFunc(m.Snapshots, func(s iceberg.Snapshot) bool { return s.ID == id })
}

// updateSnapshots adds the missing snapshots, and removes those that have expired or are not the export's.
func (u *updates) updateSnapshots(missing []iceberg.Snapshot) {
	setMain := func(id int64) {
		u.need("set-snapshot-ref", object{"ref-name": "main", "type": "branch", "snapshot-id": id})
	}

	for i, s := range missing {
		// A snapshot of the owner may have taken the sequence number. A catalog accepts a number again only
		// for a snapshot without a parent. The number cannot change, because the manifests have it too.
		if i == 0 && s.Sequence <= u.have.Sequence {
			s.Parent = 0
		}
		// A catalog rejects a snapshot that is over a minute older than the table's last change.
		s.TimeMillis = max(s.TimeMillis, u.have.UpdatedMillis)
		u.need("add-snapshot", object{"snapshot": s})
		setMain(s.ID)
	}
	if len(missing) == 0 && u.have.Snapshot != u.want.Snapshot { // the owner has rolled back
		setMain(u.want.Snapshot)
	}

	for _, s := range u.have.Snapshots {
		if !u.want.hasSnapshot(s.ID) {
			u.need("remove-snapshots", object{"snapshot-ids": []int64{s.ID}}) // older catalogs accept only one id
		}
	}
}

func (u *updates) updateProperties() {
	changed := maps.Clone(u.want.Properties)
	var removed []string
	for _, key := range slices.Sorted(maps.Keys(u.have.Properties)) {
		if value, isSet := changed[key]; !isSet {
			removed = append(removed, key)
		} else if value == u.have.Properties[key] {
			delete(changed, key)
		}
	}
	if len(changed) > 0 {
		u.need("set-properties", object{"updates": changed})
	}
	if len(removed) > 0 {
		u.need("remove-properties", object{"removals": removed})
	}

	// By default, a catalog writes its files among the export's commits.
	if _, isSet := u.want.Properties[metadataPathKey]; !isSet {
		folder := u.want.Location + "/" + strings.TrimSuffix(Dir, "/")
		u.optional = append(u.optional, object{"action": "set-properties", "updates": object{metadataPathKey: folder}})
	}
}
