package iceberg

// Manifest lists, which name the manifests of a snapshot.

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"strconv"
	"sync"

	"github.com/twmb/avro"
)

var (
	//go:embed manifest_file.avsc
	listText   string
	listSchema = sync.OnceValue(func() *avro.Schema { return avro.MustParse(listText) })
)

// ListedManifest is a manifest as a snapshot has added it. Later snapshots can list it again without
// reading it. Its JSON form has the names of Iceberg's specification, and may be stored.
type ListedManifest struct{ entry listEntry }

// AddedBy returns the manifest as an addition of the snapshot s.
func (m ManifestFile) AddedBy(s Snapshot) ListedManifest {
	e := m.listed
	e.Path = m.Path
	e.Snapshot = s.ID
	e.Sequence = cmp.Or(e.Sequence, s.Sequence)
	e.Partitions = cmp.Or(e.Partitions, &[]fieldSummary{})
	if e.ExistingFiles == 0 {
		e.SequenceMin = e.Sequence
	}
	return ListedManifest{e}
}

// Size returns the length of the manifest in bytes.
func (m ListedManifest) Size() int64 { return m.entry.Size }

// MarshalJSON implements json.Marshaler.
func (m ListedManifest) MarshalJSON() ([]byte, error) { return json.Marshal(m.entry) }

// UnmarshalJSON implements json.Unmarshaler.
func (m *ListedManifest) UnmarshalJSON(text []byte) error { return json.Unmarshal(text, &m.entry) }

// ManifestList returns the manifest list of a snapshot that adds all of its manifests. It omits empty
// manifests.
func ManifestList(s Snapshot, manifests ...ManifestFile) ([]byte, error) {
	var listed []ListedManifest
	for _, m := range manifests {
		if e := m.listed; e.AddedFiles+e.ExistingFiles+e.DeletedFiles > 0 {
			listed = append(listed, m.AddedBy(s))
		}
	}
	return manifestList(s, listed, uncompressed)
}

// StoredManifestList returns a compressed manifest list, whose manifests may be those of earlier snapshots.
func StoredManifestList(s Snapshot, manifests []ListedManifest) ([]byte, error) {
	return manifestList(s, manifests, deflated)
}

func manifestList(s Snapshot, manifests []ListedManifest, compression codec) ([]byte, error) {
	header := []string{
		"format-version", "2",
		"snapshot-id", strconv.FormatInt(s.ID, 10),
		"sequence-number", strconv.FormatInt(s.Sequence, 10),
	}
	return container(listSchema(), compression, header, len(manifests), func(i int) any { return &manifests[i].entry })
}

// listEntry is a record of manifest_file.avsc.
type listEntry struct {
	Path          string          `avro:"manifest_path" json:"manifest_path"`
	Size          int64           `avro:"manifest_length" json:"manifest_length"`
	Spec          int32           `avro:"partition_spec_id" json:"partition_spec_id"`
	Content       int32           `avro:"content" json:"content"`
	Sequence      int64           `avro:"sequence_number" json:"sequence_number"`
	SequenceMin   int64           `avro:"min_sequence_number" json:"min_sequence_number"`
	Snapshot      int64           `avro:"added_snapshot_id" json:"added_snapshot_id"`
	AddedFiles    int32           `avro:"added_files_count" json:"added_files_count"`
	ExistingFiles int32           `avro:"existing_files_count" json:"existing_files_count"`
	DeletedFiles  int32           `avro:"deleted_files_count" json:"deleted_files_count"`
	AddedRows     int64           `avro:"added_rows_count" json:"added_rows_count"`
	ExistingRows  int64           `avro:"existing_rows_count" json:"existing_rows_count"`
	DeletedRows   int64           `avro:"deleted_rows_count" json:"deleted_rows_count"`
	Partitions    *[]fieldSummary `avro:"partitions" json:"partitions"`
}

func (e *listEntry) count(f *File) {
	if f.Removed {
		e.DeletedFiles++
		e.DeletedRows += f.Rows
		return
	}
	if f.Snapshot == 0 {
		e.AddedFiles++
		e.AddedRows += f.Rows
		return
	}
	if e.ExistingFiles == 0 || f.Sequence < e.SequenceMin {
		e.SequenceMin = f.Sequence
	}
	e.ExistingFiles++
	e.ExistingRows += f.Rows
}
