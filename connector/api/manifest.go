package api

// The JSON of an export's manifest.

// ExportFormat is the version of ExportManifest.
const ExportFormat = 1

// ExportChangesFormat is that of a manifest with Since. A reader of ExportFormat would take its files
// for the whole table.
const ExportChangesFormat = 2

// ExportManifest is DIR/TABLE/_manifest.json, or the file that the export was told: what the export
// holds. It is written last, by rename; an export without one does not exist.
type ExportManifest struct {
	Format    int            `json:"format"`
	Cluster   string         `json:"cluster"`
	Table     string         `json:"table"`
	Schema    ExportSchema   `json:"schema"`
	Timestamp int64          `json:"timestamp"`           // of the snapshot, microseconds since 1970
	KeptFrom  string         `json:"kept_from,omitempty"` // of the range column: rows of older ranges were dropped (retain), or left out
	Rows      int64          `json:"rows"`
	Files     []ExportFile   `json:"files"`
	Sources   []ExportSource `json:"sources"`
	TableID   string         `json:"table_id,omitempty"` // differs if the table, or the cluster, is made anew
	Since     *ExportSince   `json:"since,omitempty"`    // nil: Files have the whole table
}

// ExportSince names the export that another one builds on. The table is the earlier export without
// the Deleted keys, and with the rows of the later one, which replace rows of the same key.
type ExportSince struct {
	Manifest    string       `json:"manifest"` // an absolute path, or s3://BUCKET/KEY
	Timestamp   int64        `json:"timestamp"`
	DeletedRows int64        `json:"deleted_rows"`
	Deleted     []ExportFile `json:"deleted"` // have the columns of the primary key
}

// ExportSchema is the table's schema, types as a configuration writes them.
type ExportSchema struct {
	Version    uint32         `json:"version"`
	Columns    []ExportColumn `json:"columns"`
	PrimaryKey []string       `json:"primary_key"`
}

// ExportColumn is one column; ID is its Parquet field id.
type ExportColumn struct {
	ID       uint32 `json:"id"`
	Name     string `json:"name"`
	Type     string `json:"type"`
	Nullable bool   `json:"nullable"`
}

// ExportFile is one Parquet file. Bounds are encoded primary keys in hex.
type ExportFile struct {
	Path   string `json:"path"` // relative to the manifest's directory
	Rows   int64  `json:"rows"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
	MinKey string `json:"min_key"`
	MaxKey string `json:"max_key"`
	Tablet uint64 `json:"tablet,omitempty"` // that the rows are of
}

// ExportSource says how much of a source the export holds: every record below CompleteBelow that
// belongs to the table and is not older than KeptFrom, and none from NothingFrom on.
type ExportSource struct {
	Connector     string `json:"connector"`
	Topic         string `json:"topic"`
	TopicID       string `json:"topic_id"`
	Partition     int32  `json:"partition"`
	CompleteBelow int64  `json:"complete_below"`
	NothingFrom   int64  `json:"nothing_from"`
}
