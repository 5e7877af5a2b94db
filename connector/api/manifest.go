package api

// JSON types for scheduled exports, and for an export's manifest.

import (
	"fmt"

	"nyala/store/schema"
)

// ExportFormat is the version of ExportManifest.
const ExportFormat = 1

// ExportChangesFormat is the version of a manifest with Since. A reader of ExportFormat would
// misread its files as the complete table.
const ExportChangesFormat = 2

// ExportManifest lists the contents of an export. It is stored in DIR/TABLE/_manifest.json unless
// the export names another file. It is written last, by rename; an export without a manifest does
// not exist.
type ExportManifest struct {
	Format    int            `json:"format"`
	Cluster   string         `json:"cluster"`
	Table     string         `json:"table"`
	Schema    ExportSchema   `json:"schema"`
	Timestamp int64          `json:"timestamp"`           // of the snapshot, microseconds since 1970
	KeptFrom  string         `json:"kept_from,omitempty"` // a value of the range column; older ranges were dropped (retain) or skipped
	Rows      int64          `json:"rows"`
	Files     []ExportFile   `json:"files"`
	Sources   []ExportSource `json:"sources"`
	TableID   string         `json:"table_id,omitempty"` // changes if the table or the cluster is recreated
	Since     *ExportSince   `json:"since,omitempty"`    // nil if Files hold the complete table

	// CompleteThrough is as in Completeness. It is absent if it is unknown, as for a past timestamp.
	CompleteThrough Instant `json:"complete_through,omitempty"`
}

// ExportSince names the base of an incremental export. The table is the base without the Deleted
// keys, plus the rows of the later export, which replace rows with the same key.
type ExportSince struct {
	Manifest    string       `json:"manifest"` // an absolute path, or s3://BUCKET/KEY
	Timestamp   int64        `json:"timestamp"`
	DeletedRows int64        `json:"deleted_rows"`
	Deleted     []ExportFile `json:"deleted"` // files with the primary key columns
}

// ExportSchema is the table's schema, with types in configuration syntax.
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
	Bloom    bool   `json:"bloom,omitempty"` // new files have a Bloom filter of the column
	Merge    string `json:"merge,omitempty"` // sum, min, max, first or last
	By       string `json:"by,omitempty"`    // the column whose times decide which value is the first or last one
	Round    string `json:"round,omitempty"` // such as 1h, or 1d in Europe/Berlin
	From     string `json:"from,omitempty"`  // the path into another column from which this one is filled
	Set      string `json:"set,omitempty"`   // write_time
	// Fields are the children of a nested column: the element of a list, the key and the value of a
	// map, or the fields of a struct.
	Fields *[]ExportColumn `json:"fields,omitempty"`
}

// ExportColumns describes columns.
func ExportColumns(columns []schema.Column) (list []ExportColumn) {
	for _, c := range columns {
		out := ExportColumn{ID: uint32(c.ID), Name: c.Name, Type: c.TypeText(), Nullable: c.Nullable, Bloom: c.Bloom,
			Merge: string(c.Merge), By: c.By, Round: c.Round.String(), From: c.From}
		if c.IsWriteTime {
			out.Set = "write_time"
		}
		if fields := ExportColumns(c.Fields); fields != nil {
			out.Fields = &fields
		}
		list = append(list, out)
	}
	return list
}

// ParseColumns is the inverse of ExportColumns. The columns have no defaults and no history.
func ParseColumns(list []ExportColumn) (columns []schema.Column, _ error) {
	for _, c := range list {
		out, err := schema.ParseColumnType(c.Type)
		if err == nil && c.Fields != nil && len(*c.Fields) >= len(out.Fields) {
			out.Fields, err = ParseColumns(*c.Fields)
		}
		if err == nil {
			out.Round, err = schema.ParseRounding(c.Round)
		}
		if err != nil {
			return nil, fmt.Errorf("column %s: %w", c.Name, err)
		}
		out.ID, out.Name, out.Nullable = schema.ColumnID(c.ID), c.Name, c.Nullable
		columns = append(columns, out)
	}
	return columns, nil
}

// ExportFile is one Parquet file. Bounds are encoded primary keys in hex.
type ExportFile struct {
	Path   string `json:"path"` // relative to the manifest's directory
	Rows   int64  `json:"rows"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
	MinKey string `json:"min_key"`
	MaxKey string `json:"max_key"`
	Tablet uint64 `json:"tablet,omitempty"` // the tablet that the rows come from
}

// ExportSource describes how much of a source the export holds: every record below CompleteBelow
// that belongs to the table and is not older than KeptFrom, and none from NothingFrom on.
type ExportSource struct {
	Connector     string `json:"connector"`
	Topic         string `json:"topic"`
	TopicID       string `json:"topic_id"`
	Partition     int32  `json:"partition"`
	CompleteBelow int64  `json:"complete_below"`
	NothingFrom   int64  `json:"nothing_from"`
}

// The states of an export.
const (
	ExportWaiting    = "waiting" // for its next scheduled time
	ExportRunning    = "running"
	ExportFailed     = "failed"     // the last attempt failed; it will be retried
	ExportUnassigned = "unassigned" // no running node writes it
)

// Export is a configured export. It appears in Status, and in the response to POST /api/v1/exports.
type Export struct {
	Table        string  `json:"table"`
	To           string  `json:"to"` // the directory of the Iceberg table, or of the folders
	EverySeconds float64 `json:"every_seconds"`
	Node         string  `json:"node,omitempty"` // the node that writes it
	State        string  `json:"state"`
	Reason       string  `json:"reason,omitempty"`
	// ArchiveMissing is set if it failed because its destination lacks what was archived there.
	ArchiveMissing bool `json:"archive_missing,omitempty"`
	// Unregistered is set if its files are written, and only its Iceberg catalog has failed.
	Unregistered bool `json:"unregistered,omitempty"`
	// LagSeconds is the age of the last export or, if there is none, how long one has been due.
	LagSeconds float64    `json:"lag_seconds"`
	Last       *ExportRun `json:"last,omitempty"`
	// OverdueSeconds is how much older than two intervals and a minute the last export is, or the time
	// through which the table was complete in it.
	OverdueSeconds int64 `json:"overdue_seconds,omitempty"`
	// CompleteThrough is that of the newest run, even if no running node knows Last.
	CompleteThrough Instant `json:"complete_through,omitempty"`
}

// ExportRun is one finished export. Only the node that wrote it knows the last three fields.
type ExportRun struct {
	Metadata  string `json:"metadata"`  // the file that Iceberg engines open, or the newest _SUCCESS
	Timestamp int64  `json:"timestamp"` // microseconds since 1970, and the id of the snapshot
	Rows      int64  `json:"rows"`      // rows in the table
	Files     int64  `json:"files"`     // data files, including those of earlier exports
	Bytes     int64  `json:"bytes"`     // of these files

	// CompleteThrough is the time through which the destination is complete, and TableThrough the time
	// through which the table was complete when the run read it. They differ only for an export that
	// publishes whole periods. Whether an export is behind is judged by TableThrough.
	CompleteThrough Instant `json:"complete_through,omitempty"`
	TableThrough    Instant `json:"table_through,omitempty"`

	Folders *ExportFolders `json:"folders,omitempty"` // only with format: parquet

	WrittenRows     int64 `json:"written_rows"`
	WrittenBytes    int64 `json:"written_bytes"`
	RepairedTablets int   `json:"repaired_tablets,omitempty"` // rewritten in full, because their earlier files were unusable
}

// ExportFolders describes the folders of an export with format: parquet.
type ExportFolders struct {
	Published int64  `json:"published"`        // the folders that have their marker
	Newest    string `json:"newest,omitempty"` // of those, relative to the destination
	// AwaitingRewrite is the number of folders whose period has changed, and that will follow.
	AwaitingRewrite int64 `json:"awaiting_rewrite"`
	// LackingChanges is a lower bound of the late rows, updates and deletes that the folders lack.
	LackingChanges int64 `json:"lacking_changes"`
	// SkippedRows are in a period that gets no folder, because retention had dropped a part of it when the
	// export was added.
	SkippedRows int64 `json:"skipped_rows,omitempty"`
	// ChangesBeforeStart counts the writes and deletes that the export has not written, because their period
	// is before its start. They count from when its first folder is published.
	ChangesBeforeStart int64 `json:"changes_before_start,omitempty"`
	// Gap is set if the destination has folders before the export's start, but not up to it.
	Gap *ExportGap `json:"gap,omitempty"`
	// Shift is set if the last of those folders has the rows of another period, as with another time zone.
	Shift *ExportShift `json:"shift,omitempty"`
}

// ExportShift describes another program's folder whose rows an export would write to another one.
type ExportShift struct {
	Folder       string `json:"folder"`         // relative to the destination
	RowsBelongIn string `json:"rows_belong_in"` // the export's folder for a typical one of these rows
}

// ExportGap describes the periods before an export's start that have no complete folder.
type ExportGap struct {
	Start  Instant `json:"start"`  // of the first period
	Folder string  `json:"folder"` // of the first period, relative to the destination
	Rows   int64   `json:"rows"`   // that the table has in these periods
	// Unfinished means that the first folder exists, but lacks its marker.
	Unfinished bool `json:"unfinished,omitempty"`
}
