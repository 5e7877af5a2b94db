package lake

// The Iceberg snapshot of an export, and which older ones stay.

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"nyala/connector/iceberg"
)

// snapshotsMax bounds the metadata: each version lists all snapshots with their offsets.
const snapshotsMax = 200

// writeSnapshot writes manifests and state, and returns the metadata that name them.
func (a *attempt) writeSnapshot(ctx context.Context) ([]byte, error) {
	columns, base := iceberg.SchemaOf(a.snapshot.Schema), metadataDir+a.prefix
	data, deletes := a.entries()
	s := iceberg.Snapshot{ID: a.next.Timestamp, Parent: a.last.Timestamp, Sequence: a.next.Number, TimeMillis: a.next.Timestamp / 1000,
		SchemaID: columns.ID, List: a.Place.URI(base + "list.avro"), Summary: summary(data, deletes)}
	offsets, err := json.Marshal(a.snapshot.Sources)
	if err != nil {
		return nil, err
	}
	s.Summary[iceberg.OffsetsKey], s.Summary[stateKey] = string(offsets), base+"state.json"
	a.addSnapshot(s, columns)

	bodies := map[string][]byte{}
	var manifests []iceberg.ManifestFile
	for i, files := range [][]iceberg.File{data, deletes} {
		name := base + []string{"data.avro", "deletes.avro"}[i]
		m, err := iceberg.Manifest(a.Place.URI(name), columns, files)
		if err != nil {
			return nil, err
		}
		if len(files) > 0 {
			manifests, bodies[name] = append(manifests, m), m.Body
		}
	}
	if bodies[base+"list.avro"], err = iceberg.ManifestList(s, manifests...); err != nil {
		return nil, err
	}
	names := append(slices.Sorted(maps.Keys(bodies)), s.Summary[stateKey])
	for _, name := range names {
		a.next.Retired[name] = a.next.Number
	}
	if bodies[s.Summary[stateKey]], err = json.Marshal(a.next); err != nil {
		return nil, err
	}
	for _, name := range names {
		if err := a.put(ctx, name, bodies[name]); err != nil {
			return nil, err
		}
	}
	return a.table.Metadata()
}

// entries lists the files of the export, and those of the last one that it lacks. It retires these.
func (a *attempt) entries() (data, deletes []iceberg.File) {
	all, now := a.last.files(), a.next.files()
	maps.Copy(all, now)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		f := all[name]
		e := iceberg.File{Path: a.Place.URI(name), Size: f.Bytes, Rows: f.Rows, Columns: iceberg.BoundsOf(a.snapshot.Schema, f.Stats)}
		if f.Number != a.next.Number {
			e.Snapshot, e.Sequence = f.Timestamp, f.Number
		}
		if _, stays := now[name]; !stays {
			e.Removed, e.Snapshot, a.next.Retired[name] = true, a.next.Timestamp, a.last.Number
		}
		if f.of == "" {
			data = append(data, e)
		} else {
			e.Of = a.Place.URI(f.of)
			deletes = append(deletes, e)
		}
	}
	return data, deletes
}

// summary has the totals by which engines plan, and some count.
func summary(data, deletes []iceberg.File) map[string]string {
	out, size := map[string]string{"operation": "append", "total-equality-deletes": "0"}, int64(0)
	total := func(files []iceberg.File, filesKey, rowsKey string) {
		var n, rows int64
		for _, f := range files {
			if f.Removed || f.Of != "" && f.Snapshot == 0 {
				out["operation"] = "overwrite"
			}
			if !f.Removed {
				n, rows, size = n+1, rows+f.Rows, size+f.Size
			}
		}
		out[filesKey], out[rowsKey] = fmt.Sprint(n), fmt.Sprint(rows)
	}
	total(data, "total-data-files", "total-records")
	total(deletes, "total-delete-files", "total-position-deletes")
	out["total-files-size"] = fmt.Sprint(size)
	return out
}

// addSnapshot makes s the current snapshot. It forgets those whose time is over, and the files that
// only they need.
func (a *attempt) addSnapshot(s iceberg.Snapshot, columns iceberg.Schema) {
	t := &a.table
	t.Location = a.Place.URI("")
	t.UUID = iceberg.UUID(a.snapshot.TableID, t.Location)
	t.Properties = map[string]string{"gc.enabled": "false"} // engines that register the table leave its files alone
	if a.next.Schema != a.last.Schema || len(t.Schemas) == 0 {
		t.Schemas = append(t.Schemas, columns)
	}
	t.Snapshots = append(t.Snapshots, s)
	for len(t.Snapshots) > snapshotsMax || len(t.Snapshots) > 1 && s.ID-t.Snapshots[1].ID > a.Keep.Microseconds() {
		t.Snapshots = t.Snapshots[1:]
	}
	for name, number := range a.last.Retired {
		if number >= t.Snapshots[0].Sequence {
			a.next.Retired[name] = number
		}
	}
}
