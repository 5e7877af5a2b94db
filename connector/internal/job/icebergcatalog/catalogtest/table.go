package catalogtest

// A table's metadata, and the commits that change it.

import (
	"maps"
	"net/http"
	"reflect"
	"slices"
	"time"

	"nyala/connector/iceberg"
)

// Table is the content of a metadata file, without the parts that no test needs.
type Table struct {
	Format        int                `json:"format-version"`
	UUID          string             `json:"table-uuid"`
	Location      string             `json:"location"`
	Sequence      int64              `json:"last-sequence-number"`
	UpdatedMillis int64              `json:"last-updated-ms"`
	LastColumn    int                `json:"last-column-id"`
	Schemas       []Schema           `json:"schemas"`
	Schema        int                `json:"current-schema-id"`
	Specs         []Spec             `json:"partition-specs"`
	Spec          int                `json:"default-spec-id"`
	LastPartition int                `json:"last-partition-id"`
	SortOrders    []map[string]any   `json:"sort-orders"`
	SortOrder     int                `json:"default-sort-order-id"`
	Properties    map[string]string  `json:"properties"`
	Snapshots     []iceberg.Snapshot `json:"snapshots"`
	Snapshot      int64              `json:"current-snapshot-id"`
	MetadataLog   []EarlierFile      `json:"metadata-log,omitempty"`
}

// Schema is a version of a table's columns.
type Schema struct {
	Type   string  `json:"type"`
	ID     int     `json:"schema-id"`
	Key    []int   `json:"identifier-field-ids,omitempty"`
	Fields []Field `json:"fields"`
}

// Field is a column.
type Field struct {
	ID       int    `json:"id"`
	Name     string `json:"name"`
	Required bool   `json:"required"`
	Type     any    `json:"type"`
	Comment  string `json:"doc,omitempty"`
}

// Spec is a partition spec.
type Spec struct {
	ID     int         `json:"spec-id"`
	Fields []SpecField `json:"fields"`
}

// SpecField is a field of a partition spec.
type SpecField struct {
	Name      string `json:"name"`
	Transform string `json:"transform"`
	Source    int    `json:"source-id"`
	ID        int    `json:"field-id"`
}

// EarlierFile is an entry of the metadata log.
type EarlierFile struct {
	TimeMillis int64  `json:"timestamp-ms"`
	File       string `json:"metadata-file"`
}

// SchemaByID returns a schema, or the zero value.
func (t *Table) SchemaByID(id int) Schema {
	if i := slices.IndexFunc(t.Schemas, func(s Schema) bool { return s.ID == id }); i >= 0 {
		return t.Schemas[i]
	}
	return Schema{}
}

type requirement struct {
	Type, UUID string
	Snapshot   *int64 `json:"snapshot-id"`
	Schema     int    `json:"current-schema-id"`
	LastColumn int    `json:"last-assigned-field-id"`
	Spec       int    `json:"default-spec-id"`
}

func (t *Table) meets(r requirement) bool {
	switch r.Type {
	case "assert-table-uuid":
		return r.UUID == t.UUID
	case "assert-ref-snapshot-id":
		return (r.Snapshot == nil && t.Snapshot < 0) || (r.Snapshot != nil && *r.Snapshot == t.Snapshot)
	case "assert-current-schema-id":
		return r.Schema == t.Schema
	case "assert-last-assigned-field-id":
		return r.LastColumn == t.LastColumn
	case "assert-default-spec-id":
		return r.Spec == t.Spec
	}
	return false
}

type update struct {
	Action      string
	Schema      Schema
	SchemaID    int `json:"schema-id"`
	Spec        Spec
	SpecID      int            `json:"spec-id"`
	SpecIDs     []int          `json:"spec-ids"`
	SortOrder   map[string]any `json:"sort-order"`
	SortOrderID int            `json:"sort-order-id"`
	Snapshot    iceberg.Snapshot
	SnapshotID  int64   `json:"snapshot-id"`
	SnapshotIDs []int64 `json:"snapshot-ids"`
	Updates     map[string]string
	Removals    []string
}

// commit applies the updates to the table that was read from a file.
func (t *Table) commit(file string, requirements []requirement, updates []update) *failure {
	for _, r := range requirements {
		if !t.meets(r) {
			return fail(http.StatusConflict, "Requirement failed: %s", r.Type)
		}
	}

	before := t.UpdatedMillis
	t.MetadataLog = append(t.MetadataLog, EarlierFile{before, file})
	t.UpdatedMillis = time.Now().UnixMilli()
	for _, u := range updates {
		if !t.apply(u) {
			return fail(http.StatusBadRequest, "Cannot apply %s", u.Action)
		}
	}

	if t.UpdatedMillis < before-time.Minute.Milliseconds() {
		return fail(http.StatusBadRequest, "Invalid update timestamp %d: before the latest metadata log entry timestamp %d",
			t.UpdatedMillis, before)
	}
	if i := slices.IndexFunc(t.Specs, func(s Spec) bool { return s.ID == t.Spec }); i < 0 || !t.hasColumnsOf(t.Specs[i]) {
		return fail(http.StatusBadRequest, "Cannot find source column for partition field")
	}
	return nil
}

// apply reports whether the update is valid.
func (t *Table) apply(u update) bool {
	switch u.Action {
	case "add-schema":
		t.addSchema(u.Schema)
	case "set-current-schema":
		t.Schema = u.SchemaID
		return t.SchemaByID(u.SchemaID).Fields != nil
	case "add-spec":
		t.addSpec(u.Spec)
		return t.hasColumnsOf(u.Spec)
	case "set-default-spec":
		t.Spec = u.SpecID
	case "remove-partition-specs":
		t.Specs = slices.DeleteFunc(t.Specs, func(s Spec) bool { return slices.Contains(u.SpecIDs, s.ID) })
		return !slices.Contains(u.SpecIDs, t.Spec)
	case "add-sort-order":
		t.SortOrders = append(t.SortOrders, u.SortOrder)
	case "set-default-sort-order":
		t.SortOrder = u.SortOrderID
	case "add-snapshot":
		return t.addSnapshot(u.Snapshot)
	case "set-snapshot-ref":
		t.Snapshot = u.SnapshotID
		return t.hasSnapshot(u.SnapshotID)
	case "remove-snapshots":
		t.Snapshots = slices.DeleteFunc(t.Snapshots, func(s iceberg.Snapshot) bool { return slices.Contains(u.SnapshotIDs, s.ID) })
		if !t.hasSnapshot(t.Snapshot) {
			t.Snapshot = -1
		}
	case "set-properties":
		maps.Copy(t.Properties, u.Updates)
	case "remove-properties":
		maps.DeleteFunc(t.Properties, func(key, _ string) bool { return slices.Contains(u.Removals, key) })
	default:
		return false
	}
	return true
}

// addSchema reuses an equal schema, or else assigns the next id.
func (t *Table) addSchema(added Schema) {
	added.ID = 0
	for _, s := range t.Schemas {
		if slices.Equal(s.Key, added.Key) && reflect.DeepEqual(s.Fields, added.Fields) {
			return
		}
		added.ID = max(added.ID, s.ID+1)
	}
	t.Schemas = append(t.Schemas, added)
	for _, f := range added.Fields {
		t.LastColumn = max(t.LastColumn, f.ID)
	}
}

// addSpec reuses an equal spec, or else assigns the next id.
func (t *Table) addSpec(added Spec) {
	added.ID = 0
	for _, s := range t.Specs {
		if slices.Equal(s.Fields, added.Fields) {
			return
		}
		added.ID = max(added.ID, s.ID+1)
	}
	t.Specs = append(t.Specs, added)
}

func (t *Table) hasColumnsOf(s Spec) bool {
	return !slices.ContainsFunc(s.Fields, func(partition SpecField) bool {
		return !slices.ContainsFunc(t.SchemaByID(t.Schema).Fields, func(f Field) bool { return f.ID == partition.Source })
	})
}

func (t *Table) addSnapshot(s iceberg.Snapshot) bool {
	if t.hasSnapshot(s.ID) || (s.Sequence <= t.Sequence && s.Parent != 0) {
		return false
	}
	t.Snapshots = append(t.Snapshots, s)
	t.Sequence = s.Sequence
	t.UpdatedMillis = s.TimeMillis
	return true
}

func (t *Table) hasSnapshot(id int64) bool {
	return slices.ContainsFunc(t.Snapshots, func(s iceberg.Snapshot) bool { return s.ID == id })
}
