package exported

// The entries of a snapshot's manifests, and the rules of Iceberg that they must follow.

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"nyala/connector/export/place"
	"nyala/connector/iceberg"
)

// Entry is a file in a manifest.
type Entry struct {
	Name           string
	Manifest       string
	Deletes        bool
	Added, Removed bool    // by the snapshot that was read
	Bounded        []int32 // the ids of the columns that have bounds

	Snapshot, Sequence int64  // of the snapshot that added or removed it
	Spec               int32  // the id of its manifest's partition spec
	Day                int32  // since 1970, unless Spec is 0
	Of                 string // the data file of a delete file, if it names one
}

// Entries returns the entries of a snapshot's manifests. It fails if an engine would skip a manifest that
// it needs, or would not apply a delete file.
func Entries(ctx context.Context, p place.Place, s iceberg.Snapshot) (all []Entry, _ error) {
	err := records(ctx, p, s.List, func(manifest map[string]any) error {
		return records(ctx, p, manifest["manifest_path"].(string), func(record map[string]any) error {
			e := entryOf(p, manifest, record)
			e.Added = e.Added && e.Snapshot == s.ID
			all = append(all, e)
			if e.Spec != 0 && !hasDay(manifest, e.Day) {
				return fmt.Errorf("the list excludes day %d of %s from %s", e.Day, e.Name, e.Manifest)
			}
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	return all, checkDeletes(all)
}

func entryOf(p place.Place, manifest, record map[string]any) Entry {
	file, status := record["data_file"].(map[string]any), record["status"].(int32)
	e := Entry{Name: nameIn(p, file["file_path"].(string)), Manifest: nameIn(p, manifest["manifest_path"].(string)),
		Deletes: file["content"].(int32) != 0, Added: status == 1, Removed: status == 2, Spec: manifest["partition_spec_id"].(int32)}

	// An entry inherits the numbers that it lacks from its manifest.
	e.Snapshot = manifest["added_snapshot_id"].(int64)
	if id, ok := record["snapshot_id"].(int64); ok {
		e.Snapshot = id
	}
	e.Sequence = manifest["sequence_number"].(int64)
	if number, ok := record["sequence_number"].(int64); ok {
		e.Sequence = number
	}

	if of, ok := file["referenced_data_file"].(string); ok {
		e.Of = nameIn(p, of)
	}
	if day, ok := file["partition"].(map[string]any)["nyala_range_day"].(time.Time); ok {
		e.Day = int32(day.Unix() / (24 * 60 * 60))
	}
	bounds, _ := file["upper_bounds"].([]any) // null in a removed file whose columns a rebuild replaced
	for _, bound := range bounds {
		e.Bounded = append(e.Bounded, bound.(map[string]any)["key"].(int32))
	}
	return e
}

// hasDay reports whether the list's summary of a manifest includes a day.
func hasDay(manifest map[string]any, day int32) bool {
	summary := manifest["partitions"].([]any)[0].(map[string]any)
	bound := func(key string) int32 { return int32(binary.LittleEndian.Uint32(summary[key].([]byte))) }
	return bound("lower_bound") <= day && day <= bound("upper_bound")
}

func checkDeletes(all []Entry) error {
	live := map[string]Entry{}
	for _, e := range all {
		if !e.Removed {
			live[e.Name] = e
		}
	}
	for _, e := range live {
		data, found := live[e.Of]
		if found && (data.Sequence > e.Sequence || data.Spec != e.Spec || data.Day != e.Day) {
			return fmt.Errorf("engines would not apply %+v to %+v", e, data)
		}
	}
	return nil
}
