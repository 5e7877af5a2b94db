package iceberg

// Table metadata, the JSON file that a reader starts from.

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"

	"nyala/store/schema"
)

// OffsetsKey is the snapshot summary key that records which Kafka records the snapshot contains.
// Its value is a JSON list of api.ExportSource.
const OffsetsKey = "nyala.offsets"

// CompleteThroughKey is the snapshot summary key for the time through which the snapshot is complete, in
// RFC 3339. It is absent if that is unknown.
const CompleteThroughKey = "nyala.complete_through"

// PropertiesKey is the table property that names the properties which an export's configuration sets. Its
// value is a JSON list.
const PropertiesKey = "nyala.properties"

// Table is the content of the table metadata. It has the same JSON field names, so it can be
// decoded from a metadata file.
type Table struct {
	UUID       string            `json:"table-uuid"`
	Location   string            `json:"location"`
	Schemas    []Schema          `json:"schemas"`   // at least one; the last is the current one
	Snapshots  []Snapshot        `json:"snapshots"` // at least one, in ascending Sequence and time; the last is the current one
	Properties map[string]string `json:"properties"`
	Days       Days              `json:"-"` // a second partition spec, unless it is zero
	// IsPartitioned makes Days the default spec, which engines show as the table's partitioning.
	IsPartitioned bool `json:"-"`
}

// Snapshot is a table at one instant.
type Snapshot struct {
	ID       int64 `json:"snapshot-id"`
	Parent   int64 `json:"parent-snapshot-id,omitempty"`
	Sequence int64 `json:"sequence-number"`
	// TimeMillis is in milliseconds since 1970. DuckDB ignores a snapshot that is newer than its
	// transaction.
	TimeMillis int64             `json:"timestamp-ms"`
	SchemaID   int               `json:"schema-id"`
	List       string            `json:"manifest-list"` // an absolute URI
	Summary    map[string]string `json:"summary"`       // "operation" defaults to "overwrite"
}

type metadata struct {
	Format int `json:"format-version"`
	Table
	Sequence      int64           `json:"last-sequence-number"`
	UpdatedMillis int64           `json:"last-updated-ms"`
	LastColumn    schema.ColumnID `json:"last-column-id"`
	Schema        int             `json:"current-schema-id"`
	Snapshot      int64           `json:"current-snapshot-id"`
	Refs          json.RawMessage `json:"refs"`
	Log           []logEntry      `json:"snapshot-log"`
	MetadataLog   [0]struct{}     `json:"metadata-log"`
	Specs         json.RawMessage `json:"partition-specs"`
	Spec          int             `json:"default-spec-id"`
	LastPartition int             `json:"last-partition-id"`
	Orders        json.RawMessage `json:"sort-orders"`
	Order         int             `json:"default-sort-order-id"`
}

type logEntry struct {
	ID         int64 `json:"snapshot-id"`
	TimeMillis int64 `json:"timestamp-ms"`
}

// Metadata returns the content of a NAME.metadata.json file.
func (t Table) Metadata() ([]byte, error) {
	if len(t.Schemas) == 0 || len(t.Snapshots) == 0 {
		return nil, fmt.Errorf("iceberg: table %s: got %d schemas and %d snapshots, want one or more of each",
			t.Location, len(t.Schemas), len(t.Snapshots))
	}
	now := t.Snapshots[len(t.Snapshots)-1]
	m := metadata{
		Format: 2, Table: t, Sequence: now.Sequence, UpdatedMillis: now.TimeMillis, Schema: t.Schemas[len(t.Schemas)-1].ID,
		Snapshot: now.ID, Refs: fmt.Appendf(nil, `{"main":{"type":"branch","snapshot-id":%d}}`, now.ID),
		Specs:         []byte(`[{"spec-id":0,"fields":[]}]`),
		Orders:        []byte(`[{"order-id":0,"fields":[]}]`),
		LastPartition: t.Days.fieldID(),
	}
	if !t.Days.IsZero() {
		m.Specs = fmt.Appendf(nil, `[{"spec-id":0,"fields":[]},{"spec-id":%d,"fields":%s}]`, t.Days.spec, t.Days.fields())
	}
	if t.IsPartitioned {
		m.Spec = t.Days.spec
	}
	if m.Properties == nil {
		m.Properties = map[string]string{}
	}
	for _, s := range t.Schemas {
		for _, f := range s.Fields {
			m.LastColumn = max(m.LastColumn, f.lastID())
		}
	}
	m.Snapshots = nil
	for _, s := range t.Snapshots {
		summary := map[string]string{"operation": "overwrite"}
		maps.Copy(summary, s.Summary)
		s.Summary = summary
		m.Snapshots, m.Log = append(m.Snapshots, s), append(m.Log, logEntry{s.ID, s.TimeMillis})
	}
	return json.Marshal(m)
}

// UUID derives a version 8 UUID from the parts, for use as a table's UUID.
func UUID(parts ...string) string {
	u := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	u[6], u[8] = u[6]&0x0f|0x80, u[8]&0x3f|0x80
	return string(schema.AppendUUID(nil, u[:16]))
}
