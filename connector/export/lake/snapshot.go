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
	"nyala/store/schema"
)

// snapshotsMax bounds the size of the metadata, because each version lists all snapshots with their
// offsets.
const snapshotsMax = 200

// The operations of snapshots. Incremental readers read the files that an append adds, and no others.
const (
	operationAppend    = "append"
	operationReplace   = "replace" // the files differ, but not the rows
	operationOverwrite = "overwrite"
)

// writeSnapshot writes the manifests and the state of a.next, the successor of before, and adds
// their version to a.pending. The snapshot has the given id. Unless it is an append, it has the given
// operation.
func (a *attempt) writeSnapshot(ctx context.Context, before *state, id int64, operation string) error {
	a.next.dateNewFiles(id)
	removed := a.retireRemoved(before)
	snapshot, err := a.newSnapshot(id, removed, operation)
	if err != nil {
		return err
	}

	endsSpec := a.choosePartitioning(before.Spec)
	a.addSnapshot(snapshot, endsSpec)
	if err := a.writeList(ctx, before, snapshot, removed); err != nil {
		return err
	}

	// The expiry above decides which retired files are still needed. Those of an ended spec stay a
	// while for running queries, but a purge must not keep any.
	if endsSpec && a.Purge == nil {
		err = a.prolongRetired(ctx, before)
	} else {
		a.carryRetired(before)
	}
	if err == nil {
		err = a.spillRetired(ctx)
	}
	if err != nil {
		return err
	}

	// The state comes last, because the steps above have completed it.
	body, err := a.next.encode()
	if err == nil {
		err = a.put(ctx, snapshot.Summary[stateKey], body)
	}
	if err != nil {
		return err
	}

	metadata, err := a.table.Metadata()
	a.pending = append(a.pending, version{number: a.next.Number, metadata: metadata})
	return err
}

// retireRemoved retires and returns the files of before that a.next no longer uses.
func (a *attempt) retireRemoved(before *state) (removed []listed) {
	now := a.next.files()
	for _, f := range sortedValues(before.files()) {
		if _, stays := now[f.Name]; !stays {
			removed = append(removed, f)
			a.next.retire(before.Number, f.Name)
		}
	}
	return removed
}

// newSnapshot returns the snapshot of a.next.
func (a *attempt) newSnapshot(id int64, removed []listed, operation string) (iceberg.Snapshot, error) {
	s := iceberg.Snapshot{
		ID:         id,
		Sequence:   a.next.Number,
		TimeMillis: a.next.Timestamp / 1000,
		SchemaID:   int(a.snapshot.Schema.Version),
		List:       a.uri(a.listName()),
		Summary:    summary(&a.next, removed),
	}

	// A time travel query must find the second of an export's two snapshots, so the first is dated a
	// millisecond earlier. But no snapshot may be older than its parent.
	isLast := id == a.next.Timestamp
	if !isLast {
		s.TimeMillis--
	}
	if len(a.table.Snapshots) > 0 {
		parent := currentSnapshot(&a.table)
		s.Parent = parent.ID
		s.TimeMillis = max(s.TimeMillis, parent.TimeMillis)
	}

	// A snapshot that takes nothing away is an append, whatever the caller has expected. The files of a
	// lost page are removed too, although they are unknown.
	removesFiles := len(removed) > 0 || len(a.last.lostPages) > 0
	deletesRows := s.Summary["added-delete-files"] != ""
	if !removesFiles && !deletesRows {
		operation = operationAppend
	}
	s.Summary["operation"] = operation
	s.Summary[stateKey] = metadataDir + a.prefix + stateSuffix

	// Readers learn from the summary how much of the topics the snapshot has. A frozen export gets no
	// new rows, so it repeats what its parent says.
	offsets, err := json.Marshal(a.snapshot.Sources)
	s.Summary[iceberg.OffsetsKey] = string(offsets)
	through := api.Instant(a.snapshot.CompleteThrough)
	if a.Frozen {
		s.Summary[iceberg.OffsetsKey] = currentSnapshot(&a.table).Summary[iceberg.OffsetsKey]
		through = completeThroughOf(&a.table)
	}
	if through != 0 && (isLast || a.Frozen) { // the first of two snapshots is dated before the read
		s.Summary[iceberg.CompleteThroughKey] = through.String()
	}
	return s, err
}

// currentSnapshot returns the newest snapshot of a table that has one.
func currentSnapshot(t *iceberg.Table) *iceberg.Snapshot { return &t.Snapshots[len(t.Snapshots)-1] }

// completeThroughOf returns the time through which the current snapshot is complete, or 0.
func completeThroughOf(t *iceberg.Table) (through api.Instant) {
	if through.UnmarshalText([]byte(currentSnapshot(t).Summary[iceberg.CompleteThroughKey])) != nil {
		return 0
	}
	return through
}

// summary returns the counts of a snapshot's summary: its changes, and the totals that engines use for
// planning.
func summary(now *state, removed []listed) map[string]string {
	counts := map[string]int64{"total-data-files": 0, "total-records": 0, "total-delete-files": 0, "total-position-deletes": 0,
		"total-equality-deletes": 0, "total-files-size": 0}
	count := func(change string, f listed) {
		if f.of == "" {
			counts[change+"-data-files"]++
			counts[change+"-records"] += f.Rows
		} else {
			counts[change+"-delete-files"]++
			counts[change+"-position-deletes"] += f.Rows
		}
	}

	for _, f := range now.files() {
		count("total", f)
		counts["total-files-size"] += f.Bytes
		if f.Number == now.Number {
			count("added", f)
		}
	}
	for _, f := range removed {
		if f.of == "" { // Iceberg's keys have one verb for data files, and another for delete files
			count("deleted", f)
		} else {
			count("removed", f)
		}
	}

	out := map[string]string{}
	for key, n := range counts {
		out[key] = fmt.Sprint(n)
	}
	return out
}

// addSnapshot sets s as the current snapshot, and expires old ones. With endsSpec, it expires all others.
func (a *attempt) addSnapshot(s iceberg.Snapshot, endsSpec bool) {
	t := &a.table
	a.setProperties()
	if lastSchema(t) != s.SchemaID {
		t.Schemas = append(t.Schemas, iceberg.SchemaOf(a.exportedSchema()))
	}

	t.Snapshots = append(t.Snapshots, s)

	// A snapshot is current until its successor is written, so its age counts from then. Ids are
	// times in microseconds. A purge keeps no earlier snapshot, because that may have the purged rows.
	expiresAll := a.Purge != nil || endsSpec
	for len(t.Snapshots) > 1 {
		isTooOld := s.ID-t.Snapshots[1].ID > a.Keep.Microseconds()
		if !expiresAll && !isTooOld && len(t.Snapshots) <= snapshotsMax {
			break
		}
		t.Snapshots = t.Snapshots[1:]
	}

	// ClickHouse cannot read a field from the files of another schema.
	if schema.HasNested(a.snapshot.Schema.Columns) {
		for i := range t.Snapshots {
			t.Snapshots[i].SchemaID = s.SchemaID
		}
	}
}

// setProperties sets the table's properties.
func (a *attempt) setProperties() {
	properties := map[string]string{}
	if a.Frozen { // the definition no longer has its settings
		maps.Copy(properties, a.table.Properties)
	} else if len(a.Properties) > 0 {
		maps.Copy(properties, a.Properties)
		names, _ := json.Marshal(slices.Sorted(maps.Keys(a.Properties))) // it has only strings
		properties[iceberg.PropertiesKey] = string(names)
	}

	properties["gc.enabled"] = "false" // or engines that register the table may delete its files
	properties[tableKey] = sourceID(a.snapshot)
	a.table.Properties = properties
}
