package iceberg

// Manifest lists, which list the manifests of a snapshot.

import "strconv"

// listEntry is a record of manifest_file.avsc.
type listEntry struct {
	Path          string            `avro:"manifest_path"`
	Size          int64             `avro:"manifest_length"`
	Spec          int32             `avro:"partition_spec_id"`
	Content       int32             `avro:"content"`
	Sequence      int64             `avro:"sequence_number"`
	SequenceMin   int64             `avro:"min_sequence_number"`
	Snapshot      int64             `avro:"added_snapshot_id"`
	AddedFiles    int32             `avro:"added_files_count"`
	ExistingFiles int32             `avro:"existing_files_count"`
	DeletedFiles  int32             `avro:"deleted_files_count"`
	AddedRows     int64             `avro:"added_rows_count"`
	ExistingRows  int64             `avro:"existing_rows_count"`
	DeletedRows   int64             `avro:"deleted_rows_count"`
	Partitions    *[]map[string]any `avro:"partitions"` // always empty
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

// ManifestList returns the manifest list of a snapshot. It omits empty manifests.
func ManifestList(s Snapshot, manifests ...ManifestFile) ([]byte, error) {
	var list []listEntry
	for _, m := range manifests {
		e := m.listed
		e.Path, e.Snapshot, e.Sequence, e.Partitions = m.Path, s.ID, s.Sequence, &[]map[string]any{}
		if e.ExistingFiles == 0 {
			e.SequenceMin = s.Sequence
		}
		if e.AddedFiles+e.ExistingFiles+e.DeletedFiles > 0 {
			list = append(list, e)
		}
	}
	header := []string{"format-version", "2", "snapshot-id", strconv.FormatInt(s.ID, 10), "sequence-number", strconv.FormatInt(s.Sequence,
		10)}
	return container(listSchema(), header, len(list), func(i int) any { return &list[i] })
}
