package lake

// The manifests of a snapshot, and its manifest list.

import (
	"context"
	"maps"
	"slices"

	"nyala/connector/iceberg"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// writeList writes the manifest list of a snapshot, and all manifests that it does not share with the
// one before. removed has the files that the snapshot no longer uses.
func (a *attempt) writeList(ctx context.Context, before *state, s iceberg.Snapshot, removed []listed) error {
	if err := a.writePages(ctx, before, s); err != nil {
		return err
	}

	// Only this snapshot lists the removed files, for engines that read changes.
	var entries []iceberg.File
	for _, f := range removed {
		e := a.entry(f)
		e.Removed = true
		e.Snapshot = s.ID
		entries = append(entries, e)
	}
	own, err := a.writeManifests(ctx, metadataDir+a.prefix, s, iceberg.Days{}, entries)
	if err != nil {
		return err
	}

	var manifests []iceberg.ListedManifest
	for _, p := range a.next.pages {
		manifests = append(manifests, sortedValues(p.Manifests)...)
	}
	body, err := iceberg.StoredManifestList(s, append(manifests, sortedValues(own)...))
	if err != nil {
		return err
	}
	a.next.retire(a.next.Number, append(slices.Collect(maps.Keys(own)), a.listName())...)
	return a.put(ctx, a.listName(), body)
}

func (a *attempt) listName() string { return metadataDir + a.prefix + "list.avro" }

// writeManifests writes a manifest for the data files among entries, and one for the delete files, unless
// it would be empty. It returns them by name.
func (a *attempt) writeManifests(ctx context.Context, prefix string, s iceberg.Snapshot, days iceberg.Days,
	entries []iceberg.File) (map[string]iceberg.ListedManifest, error) {
	byName := map[string][]iceberg.File{}
	for _, e := range entries {
		name := prefix + "data.avro"
		if e.Of != "" {
			name = prefix + "deletes.avro"
		}
		byName[name] = append(byName[name], e)
	}

	written := map[string]iceberg.ListedManifest{}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		m, err := iceberg.StoredManifest(a.uri(name), a.table.Schemas[len(a.table.Schemas)-1], days, byName[name])
		if err == nil {
			err = a.put(ctx, name, m.Body)
		}
		if err != nil {
			return nil, err
		}
		written[name] = m.AddedBy(s)
	}
	return written, nil
}

// entry returns a file's entry in a manifest of the snapshot that is being written.
func (a *attempt) entry(f listed) iceberg.File {
	e := iceberg.File{Path: a.uri(f.Name), Size: f.Bytes, Rows: f.Rows, Columns: boundsOf(a.exportedSchema(), f.Stats)}
	if f.Number != a.next.Number {
		e.Snapshot = f.Timestamp
		e.Sequence = f.Number
	}
	if f.of != "" {
		e.Of = a.uri(f.of)
	}
	return e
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

// sortedValues returns the values of a map in the order of their keys.
func sortedValues[V any](m map[string]V) (values []V) {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		values = append(values, m[key])
	}
	return values
}
