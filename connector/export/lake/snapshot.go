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
	s, err := a.newSnapshot(id, removed, operation)
	if err != nil {
		return err
	}

	endsSpec := a.choosePartitioning(before.Spec)
	a.addSnapshot(s, endsSpec)
	if err := a.writeList(ctx, before, s, removed); err != nil {
		return err
	}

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

	body, err := a.next.encode()
	if err == nil {
		err = a.put(ctx, s.Summary[stateKey], body)
	}
	if err != nil {
		return err
	}
	metadata, err := a.table.Metadata()
	a.pending = append(a.pending, version{a.next.Number, metadata})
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
	s := iceberg.Snapshot{ID: id, Sequence: a.next.Number, TimeMillis: a.next.Timestamp / 1000, SchemaID: int(a.snapshot.Schema.Version),
		List: a.uri(a.listName()), Summary: summary(&a.next, removed)}
	isLast := id == a.next.Timestamp
	if !isLast { // a time travel query must find the export's second snapshot
		s.TimeMillis--
	}
	if n := len(a.table.Snapshots); n > 0 {
		s.Parent = a.table.Snapshots[n-1].ID
		s.TimeMillis = max(s.TimeMillis, a.table.Snapshots[n-1].TimeMillis)
	}

	// The files of a lost page are removed too, although they are unknown.
	if len(removed) == 0 && s.Summary["added-delete-files"] == "" && len(a.last.lostPages) == 0 {
		operation = operationAppend
	}
	s.Summary["operation"] = operation
	s.Summary[stateKey] = metadataDir + a.prefix + stateSuffix

	offsets, err := json.Marshal(a.snapshot.Sources)
	s.Summary[iceberg.OffsetsKey] = string(offsets)
	through := api.Instant(a.snapshot.CompleteThrough)
	if a.Frozen { // it gets no new rows
		s.Summary[iceberg.OffsetsKey] = a.table.Snapshots[len(a.table.Snapshots)-1].Summary[iceberg.OffsetsKey]
		through = completeThroughOf(&a.table)
	}
	if through != 0 && (isLast || a.Frozen) { // the first of two snapshots is dated before the read
		s.Summary[iceberg.CompleteThroughKey] = through.String()
	}
	return s, err
}

// completeThroughOf returns the time through which the current snapshot is complete, or 0.
func completeThroughOf(t *iceberg.Table) (through api.Instant) {
	if through.UnmarshalText([]byte(t.Snapshots[len(t.Snapshots)-1].Summary[iceberg.CompleteThroughKey])) != nil {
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
		if f.of == "" {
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

// addSnapshot sets s as the current snapshot, and expires old ones. With endsSpec, it expires all.
func (a *attempt) addSnapshot(s iceberg.Snapshot, endsSpec bool) {
	t := &a.table
	a.setProperties()
	if lastSchema(t) != s.SchemaID {
		t.Schemas = append(t.Schemas, iceberg.SchemaOf(a.exportedSchema()))
	}

	t.Snapshots = append(t.Snapshots, s)
	expiresAll := a.Purge != nil || endsSpec
	for len(t.Snapshots) > 1 && (expiresAll || len(t.Snapshots) > snapshotsMax || s.ID-t.Snapshots[1].ID > a.Keep.Microseconds()) {
		t.Snapshots = t.Snapshots[1:]
	}
	for i := 0; i < len(t.Snapshots) && schema.HasNested(a.snapshot.Schema.Columns); i++ {
		t.Snapshots[i].SchemaID = s.SchemaID // ClickHouse cannot read a field from the files of another schema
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
