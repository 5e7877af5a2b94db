package iceberg

// Manifests, which list the files of a table.

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"strconv"
)

//go:embed manifest_entry.avsc
var entryText string

// File is a data file or a position delete file.
type File struct {
	Path       string   // an absolute URI
	Size, Rows int64    // must be exact: readers locate the footer by Size
	Columns    []Bounds // of a data file
	Of         string   // of a delete file: the Path of its data file
	// Through is set for CombinedDeletes. It is the greatest Path of the data files, and Of the least.
	Through string `json:"-"`
	// Snapshot and Sequence identify the earlier snapshot that added the file. 0 means the snapshot
	// whose list refers to the manifest.
	Snapshot, Sequence int64
	// Removed means that Snapshot removed the file from the table. Engines that read changes use
	// this.
	Removed bool
	// Day is the day of all its rows, or of those that it deletes. Only a partitioned manifest uses it.
	Day int32 `json:"-"`
}

// ManifestFile is a manifest and its entry in a manifest list.
type ManifestFile struct {
	Path   string
	Body   []byte
	listed listEntry // without the fields that depend on the snapshot
}

// Values of the status and content fields.
const (
	statusExisting = 0
	statusAdded    = 1
	statusDeleted  = 2
	contentData    = 0
	contentDeletes = 1
)

// entry is a record of manifest_entry.avsc.
type entry struct {
	Status       int32    `avro:"status"`
	Snapshot     *int64   `avro:"snapshot_id"`
	Sequence     *int64   `avro:"sequence_number"`
	FileSequence *int64   `avro:"file_sequence_number"`
	File         dataFile `avro:"data_file"`
}

type dataFile struct {
	Content   int32              `avro:"content"`
	Path      string             `avro:"file_path"`
	Format    string             `avro:"file_format"`
	Partition partition          `avro:"partition"`
	Rows      int64              `avro:"record_count"`
	Size      int64              `avro:"file_size_in_bytes"`
	Sizes     *[]byField[int64]  `avro:"column_sizes"` // always empty: PyIceberg's inspect.entries fails on null
	Values    *[]byField[int64]  `avro:"value_counts"`
	Nulls     *[]byField[int64]  `avro:"null_value_counts"`
	Lower     *[]byField[[]byte] `avro:"lower_bounds"`
	Upper     *[]byField[[]byte] `avro:"upper_bounds"`
	Of        *string            `avro:"referenced_data_file"`
}

type byField[T any] struct {
	ID    int32 `avro:"key"`
	Value T     `avro:"value"`
}

// Manifest builds the manifest that will be stored at path. The files must be all data files or all
// delete files.
func Manifest(path string, s Schema, files []File) (ManifestFile, error) {
	return manifest(path, s, Days{}, files, &entries{}, uncompressed)
}

// StoredManifest is Manifest for a table in storage: it is compressed, and partitioned unless days is
// zero. A data file and its delete file must be in manifests with the same Days.
func StoredManifest(path string, s Schema, days Days, files []File) (ManifestFile, error) {
	return manifest(path, s, days, files, &entries{}, deflated)
}

// StableManifest is Manifest for files that stay the same in many snapshots. The caller sets its Path.
// A data file and its delete files must both be in stable manifests with the same Days.
//
// Its sequence number is always 1. An engine may cache a manifest with the number that it inherited,
// and would ignore a delete file that it had cached before the data file.
//
// With brief, it omits the value counts of columns without nulls. They prune nothing, but Spark answers
// count(COLUMN) from them.
func StableManifest(s Schema, days Days, brief bool, files []File) (ManifestFile, error) {
	m, err := manifest("", s, days, files, &entries{brief: brief}, uncompressed)
	m.listed.Sequence = 1
	return m, err
}

func manifest(path string, s Schema, days Days, files []File, scratch *entries, compression codec) (ManifestFile, error) {
	m, content := ManifestFile{Path: path}, "data"
	m.listed.Spec = int32(days.spec)
	if !days.IsZero() && len(files) > 0 {
		m.listed.Partitions = &[]fieldSummary{summarizeDays(files)}
	}
	if len(files) > 0 && files[0].Of != "" {
		m.listed.Content, content = contentDeletes, "deletes"
	}
	for i := range files {
		if (files[i].Of == "") != (files[0].Of == "") {
			return m, fmt.Errorf("iceberg: manifest %s: got data files and delete files, want one kind", path)
		}
		m.listed.count(&files[i])
	}
	columns, err := json.Marshal(s)
	if err != nil {
		return m, err
	}
	header := []string{"format-version", "2", "content", content, "schema", string(columns), "schema-id", strconv.Itoa(s.ID),
		"partition-spec", days.fields(), "partition-spec-id", strconv.Itoa(int(m.listed.Spec))}
	scratch.sizes = []byField[int64]{}
	m.Body, err = container(days.entrySchema(), compression, header, len(files), func(i int) any { return scratch.of(&files[i]) })
	m.listed.Size = int64(len(m.Body))
	return m, err
}

// entries builds successive entries in reused memory.
type entries struct {
	brief                bool // omit the value counts of columns without nulls
	entry                entry
	sizes, values, nulls []byField[int64]
	lower, upper         []byField[[]byte]
}

func (s *entries) of(f *File) *entry {
	s.values, s.nulls, s.lower, s.upper = s.values[:0], s.nulls[:0], s.lower[:0], s.upper[:0]
	e := &s.entry
	*e = entry{Status: statusAdded, File: dataFile{Content: contentData, Path: f.Path, Format: "PARQUET", Rows: f.Rows, Size: f.Size,
		Partition: partition{&f.Day}, Sizes: &s.sizes, Values: &s.values, Nulls: &s.nulls, Lower: &s.lower, Upper: &s.upper}}
	if f.Snapshot != 0 {
		e.Status, e.Snapshot, e.Sequence, e.FileSequence = statusExisting, &f.Snapshot, &f.Sequence, &f.Sequence
	}
	if f.Removed {
		e.Status = statusDeleted
	}
	columns := f.Columns
	if f.Of != "" { // some engines find the data file by the reference, others by the bounds
		e.File.Content, e.File.Of = contentDeletes, &f.Of
		columns = []Bounds{{ID: pathField, Lower: []byte(f.Of), Upper: []byte(f.Of)}}
	}
	if f.Through != "" {
		e.File.Of, columns[0].Upper = nil, []byte(f.Through)
	}
	for _, c := range columns {
		id := int32(c.ID)
		s.nulls = append(s.nulls, byField[int64]{id, c.Nulls})
		if c.Nulls > 0 || !s.brief {
			s.values = append(s.values, byField[int64]{id, f.Rows})
		}
		if len(c.Upper) > 0 {
			s.lower, s.upper = append(s.lower, byField[[]byte]{id, c.Lower}), append(s.upper, byField[[]byte]{id, c.Upper})
		}
	}
	return e
}
