package lake

// The Iceberg snapshot of an export, and the expiry of older snapshots.

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"nyala/connector/api"
	"nyala/connector/iceberg"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// snapshotsMax bounds the size of the metadata, because each version lists all snapshots with their
// offsets.
const snapshotsMax = 200

// writeSnapshot writes the manifests and the state of a.next, the successor of before, and adds
// their version to a.pending. sameRows means that only the files differ.
func (a *attempt) writeSnapshot(ctx context.Context, before *state, sameRows bool) error {
	columns, base := iceberg.SchemaOf(a.exportedSchema()), metadataDir+a.prefix
	data, deletes := a.entries(before)
	s := iceberg.Snapshot{ID: a.id, Sequence: a.next.Number, TimeMillis: a.next.Timestamp / 1000,
		SchemaID: columns.ID, List: a.uri(base + "list.avro"), Summary: summary(data, deletes)}
	if a.id != a.next.Timestamp { // a time travel query must find the export's second snapshot
		s.TimeMillis--
	}
	if n := len(a.table.Snapshots); n > 0 {
		s.Parent, s.TimeMillis = a.table.Snapshots[n-1].ID, max(s.TimeMillis, a.table.Snapshots[n-1].TimeMillis)
	}
	if sameRows {
		s.Summary["operation"] = "replace"
	}
	offsets, err := json.Marshal(a.snapshot.Sources)
	if err != nil {
		return err
	}
	s.Summary[iceberg.OffsetsKey], s.Summary[stateKey] = string(offsets), base+stateSuffix
	if a.Frozen {
		s.Summary[iceberg.OffsetsKey] = a.table.Snapshots[len(a.table.Snapshots)-1].Summary[iceberg.OffsetsKey]
	}
	if through := a.completeThrough(); through != 0 {
		s.Summary[iceberg.CompleteThroughKey] = through.String()
	}
	a.addSnapshot(s, columns, before)

	bodies := map[string][]byte{}
	var manifests []iceberg.ManifestFile
	for i, files := range [][]iceberg.File{data, deletes} {
		name := base + []string{"data.avro", "deletes.avro"}[i]
		m, err := iceberg.Manifest(a.uri(name), columns, files)
		if err != nil {
			return err
		}
		if len(files) > 0 {
			manifests, bodies[name] = append(manifests, m), m.Body
		}
	}
	if bodies[base+"list.avro"], err = iceberg.ManifestList(s, manifests...); err != nil {
		return err
	}
	for name := range bodies {
		a.next.Retired[name] = a.next.Number
	}
	if bodies[s.Summary[stateKey]], err = json.Marshal(a.next); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(bodies)) {
		if err := a.put(ctx, name, bodies[name]); err != nil {
			return err
		}
	}
	metadata, err := a.table.Metadata()
	a.pending = append(a.pending, version{a.next.Number, metadata})
	return err
}

// completeThrough returns the time through which the snapshot that is being written is complete, or 0.
func (a *attempt) completeThrough() api.Instant {
	if a.Frozen { // it gets no new rows
		return completeThroughOf(&a.table)
	}
	if a.id != a.next.Timestamp { // the first of two snapshots is dated before the read
		return 0
	}
	return api.Instant(a.snapshot.CompleteThrough)
}

// completeThroughOf returns the time through which the current snapshot is complete, or 0.
func completeThroughOf(t *iceberg.Table) (through api.Instant) {
	if through.UnmarshalText([]byte(t.Snapshots[len(t.Snapshots)-1].Summary[iceberg.CompleteThroughKey])) != nil {
		return 0
	}
	return through
}

// entries lists the export's files, and the previous export's files that it no longer uses. It
// retires the latter.
func (a *attempt) entries(before *state) (data, deletes []iceberg.File) {
	all, now := before.files(), a.next.files()
	maps.Copy(all, now)
	s := a.exportedSchema()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		f := all[name]
		e := iceberg.File{Path: a.uri(name), Size: f.Bytes, Rows: f.Rows, Columns: boundsOf(s, f.Stats)}
		if f.Number != a.next.Number {
			e.Snapshot, e.Sequence = f.Timestamp, f.Number
		}
		if _, stays := now[name]; !stays {
			e.Removed, e.Snapshot, a.next.Retired[name] = true, a.id, before.Number
		}
		if f.of == "" {
			data = append(data, e)
		} else {
			e.Of = a.uri(f.of)
			deletes = append(deletes, e)
		}
	}
	return data, deletes
}

// boundsOf returns the column bounds for a file's manifest entry. A column that was widened after the
// file was written gets none. ClickHouse reads bounds in the old type while the file's snapshot is
// listed, and in the new type afterwards, so either encoding would cause it to skip rows.
func boundsOf(s *schema.Schema, stats []rowset.ColumnStats) []iceberg.Bounds {
	stats = slices.Clone(stats)
	for i, c := range stats {
		if now := s.ByID(c.ID); now != nil && now.At(0).Type != now.Type && now.Type != c.Type {
			stats[i].Lower, stats[i].Upper = nil, nil
		}
	}
	return iceberg.BoundsOf(s, stats)
}

// summary returns a snapshot's summary: the operation, its changes, and the totals that engines use
// for planning.
func summary(data, deletes []iceberg.File) map[string]string {
	counts := map[string]int64{"total-data-files": 0, "total-records": 0, "total-delete-files": 0, "total-position-deletes": 0,
		"total-equality-deletes": 0, "total-files-size": 0}
	out := map[string]string{"operation": "append"}
	count := func(files []iceberg.File, removed, filesKey, rowsKey string) {
		for _, f := range files {
			changes := []string{"total-"}
			if f.Removed {
				changes = []string{removed}
			} else {
				counts["total-files-size"] += f.Size
				if f.Snapshot == 0 {
					changes = append(changes, "added-")
				}
			}
			for _, change := range changes {
				counts[change+filesKey]++
				counts[change+rowsKey] += f.Rows
			}
			if f.Removed || f.Of != "" && f.Snapshot == 0 {
				out["operation"] = "overwrite"
			}
		}
	}
	count(data, "deleted-", "data-files", "records")
	count(deletes, "removed-", "delete-files", "position-deletes")
	for key, n := range counts {
		out[key] = fmt.Sprint(n)
	}
	return out
}

// addSnapshot sets s as the current snapshot. It expires old snapshots, and the files that only
// they need.
func (a *attempt) addSnapshot(s iceberg.Snapshot, columns iceberg.Schema, before *state) {
	t := &a.table
	// gc.enabled=false stops engines that register the table from deleting its files.
	t.Properties = map[string]string{"gc.enabled": "false", tableKey: sourceID(a.snapshot)}
	if lastSchema(t) != columns.ID {
		t.Schemas = append(t.Schemas, columns)
	}
	t.Snapshots = append(t.Snapshots, s)
	for len(t.Snapshots) > snapshotsMax || len(t.Snapshots) > 1 && (a.Purge != nil || s.ID-t.Snapshots[1].ID > a.Keep.Microseconds()) {
		t.Snapshots = t.Snapshots[1:]
	}
	for i := 0; i < len(t.Snapshots) && schema.HasNested(a.snapshot.Schema.Columns); i++ {
		t.Snapshots[i].SchemaID = columns.ID // ClickHouse cannot read a field from the files of another schema
	}
	for name, number := range before.Retired {
		if number >= t.Snapshots[0].Sequence {
			a.next.Retired[name] = number
		}
	}
}
