package store

// Delete markers, which keep older versions of a deleted key out.
//
// A marker is the row of a delete that has a version. Like every delete, it is deleted at its insert
// time, so no reader sees it. Unlike the others it is flushed, so a row in a file is a marker exactly
// if its two times are equal. Manifests, copies and compactions treat it as any dead row.
//
// A marker counts until the horizon reaches it. The log determines the horizon, and no row above it
// is dropped, so all replicas agree however far their compactions are. The leader keeps the horizon
// back while input is waiting (ManagerOptions.HorizonMax).

import (
	"fmt"
	"slices"
	"sort"

	"nyala/store/batch"
	"nyala/store/internal/cache"
	"nyala/store/internal/deletion"
	"nyala/store/internal/manifest"
)

// memMarkers are the delete markers of a MemRowSet.
type memMarkers struct {
	rows   deletion.Vector // with their times
	newest keyIndex        // without slots until the first marker; guarded by turn
}

// diskMarkers are the delete markers in a chunk of a DiskRowSet, in row order.
type diskMarkers []diskMarker

type diskMarker struct {
	row     uint32
	at      Timestamp
	version batch.Version
}

const diskMarkerBytes = 24

// addMarker returns the row of the key's preceding marker plus one, or 0 if it has none.
func (m *memRowSet) addMarker(row uint32, hash uint64, at Timestamp) (old1 uint32) {
	index := &m.markers.newest
	if index.slots == nil {
		*index = newKeyIndex(0, nil)
	}
	index.reserve(1)
	slot, old1 := index.find(m.keys, hash, m.keys.At(int(row)))
	index.put(slot, hash, row)
	m.markers.rows.Set(row, at)
	return old1
}

func (m *memMarkers) bytes() int64 { return m.rows.Bytes() + 8*int64(len(m.newest.slots)) }

// markerInMemory returns the highest version of a key's markers in all MemRowSets.
func (s *state) markerInMemory(hash uint64, key []byte) batch.Version {
	version := s.mem.markerOf(hash, key, s.horizon)
	for _, f := range s.frozen {
		version = max(version, f.markerOf(hash, key, s.horizon))
	}
	return version
}

func (m *memRowSet) markerOf(hash uint64, key []byte, horizon Timestamp) batch.Version {
	if row1 := m.findMarker(hash, key, horizon); row1 != 0 {
		return m.versions[row1-1]
	}
	return batch.NoVersion
}

// findMarker returns the row of a key's newest marker plus one, or 0 if it has none that counts.
func (m *memRowSet) findMarker(hash uint64, key []byte, horizon Timestamp) uint32 {
	if index := &m.markers.newest; index.slots != nil {
		if _, row1 := index.find(m.keys, hash, key); row1 != 0 && m.markers.rows.At(row1-1) > horizon {
			return row1
		}
	}
	return 0
}

// newestMarker locates a key's newest marker in all MemRowSets. It returns the zero cell if none counts.
func (s *state) newestMarker(hash uint64, key []byte) cell {
	for m, older := s.mem, len(s.frozen); ; older-- {
		if row1 := m.findMarker(hash, key, s.horizon); row1 != 0 {
			return m.cell(row1 - 1)
		} else if older == 0 {
			return cell{}
		}
		m = s.frozen[older-1].memRowSet
	}
}

// findMarkers fills v.deleted. It includes the keys that have a live row, because the entry itself
// may delete that row without a version.
func (t *Tablet) findMarkers(v *versionCheck, b *batch.Batch) error {
	keys := part(t.mu.mem.keys, int(v.base), b.Rows)
	t.scratch.hash(keys) // also for admits
	mayLose := func(i int, d *diskRowSet) bool { return v.given[i] < d.versionMax }
	return t.eachMarkerOnDisk(keys, slices.Min(v.given), mayLose, func(i int, _ *diskRowSet, m diskMarker) {
		v.deleted[i] = max(v.deleted[i], m.version)
	})
}

// eachMarkerOnDisk visits the newest marker that each wanted key has in each file, if it counts. It
// skips the files without a version above lowest.
func (t *Tablet) eachMarkerOnDisk(keys *batch.Keys, lowest batch.Version, wants func(key int, disk *diskRowSet) bool,
	visit func(key int, disk *diskRowSet, marker diskMarker)) error {
	scratch := &t.scratch
	horizon := t.mu.horizon
	for _, disk := range t.mu.searched {
		// The manifest excludes most files and keys, without a read.
		if disk.versionMax <= lowest || !disk.mayHaveMarkers(horizon) {
			continue
		}
		scratch.wanted = scratch.wanted[:0]
		for _, i := range scratch.within(disk, keys) {
			if wants(int(i), disk) {
				scratch.wanted = append(scratch.wanted, i)
			}
		}
		if len(scratch.wanted) == 0 {
			continue
		}

		// Only the read is repeated during an outage of cold storage, so visit sees each marker
		// once.
		var newest []diskMarker
		err := t.untilRead(func() (err error) {
			newest, err = scratch.findNewestMarkers(disk, keys)
			return err
		})
		if err != nil {
			return err
		}

		// A marker at or below the horizon must not count, because another replica may have
		// compacted it away.
		for i, marker := range newest {
			if marker.at != 0 && marker.at > horizon {
				visit(int(scratch.hits[i].Key), disk, marker)
			}
		}
	}
	return nil
}

// findNewestMarkers looks the wanted keys up in d, and returns the newest marker of each hit, or a zero one.
func (x *scratch) findNewestMarkers(d *diskRowSet, keys *batch.Keys) (newest []diskMarker, err error) {
	if x.hits, err = d.Find(keys, x.hashes, x.wanted, x.hits[:0]); err != nil {
		return nil, err
	}
	markers := markerCursor{disk: d}
	for _, h := range x.hits {
		newest = append(newest, markers.newest(int(h.Row), int(h.Row+h.Count)))
	}
	return newest, markers.err
}

// mayHaveMarkers reports whether d may have a marker that was written after since.
func (d *diskRowSet) mayHaveMarkers(since Timestamp) bool {
	return d.versionMax != batch.NoVersion && d.Summary.LastInsert > since && d.anyDeadBy(d.Summary.LastInsert)
}

// markerCursor reads the markers of a DiskRowSet, like a deadCursor.
type markerCursor struct {
	disk    *diskRowSet
	chunk   int
	markers *diskMarkers // nil before the first chunk
	err     error
}

// within returns the markers of a chunk that are among the rows [first, end).
func (c *markerCursor) within(chunk, first, end int) diskMarkers {
	if c.err == nil && (c.markers == nil || c.chunk != chunk) {
		c.chunk = chunk
		c.markers, c.err = c.disk.markersOf(uint32(chunk))
	}
	if c.err != nil {
		return nil
	}
	all := *c.markers
	all = all[sort.Search(len(all), func(i int) bool { return int(all[i].row) >= first }):]
	return all[:sort.Search(len(all), func(i int) bool { return int(all[i].row) >= end })]
}

// each visits the markers among the rows [first, end), in row order.
func (c *markerCursor) each(first, end int, visit func(diskMarker)) {
	end = min(end, int(c.disk.Rows))
	for chunk := first / chunkRows; chunk*chunkRows < end; chunk++ {
		for _, m := range c.within(chunk, first, end) {
			visit(m)
		}
	}
}

// newest returns the latest marker among the versions [first, end) of a key, or the zero value. Of several
// from one entry, it returns the first that has the highest version.
func (c *markerCursor) newest(first, end int) (newest diskMarker) {
	for chunk := (end - 1) / chunkRows; chunk >= first/chunkRows; chunk-- {
		for _, m := range slices.Backward(c.within(chunk, first, end)) {
			if m.at < newest.at {
				return newest
			}
			if m.version >= newest.version {
				newest = m
			}
		}
	}
	return newest
}

// mask clears the bits of the delete markers.
func (c *markerCursor) mask(first int, selection []uint64) {
	c.each(first, first+64*len(selection), func(m diskMarker) {
		i := int(m.row) - first
		selection[i/64] &^= 1 << (i % 64)
	})
}

// markersOf returns the markers of a chunk. They are the same in all versions of d.
func (d *diskRowSet) markersOf(chunk uint32) (*diskMarkers, error) {
	slot := &d.chunk(chunk).markers
	if cached := slot.Get(); cached != nil {
		return cached, nil
	}
	var markers diskMarkers
	var rows []uint32
	err := d.eachDeletion(chunk, d.Summary.LastInsert, func(row uint32, inserted, deleted Timestamp) {
		if deleted == inserted {
			markers = append(markers, diskMarker{row: row, at: deleted})
			rows = append(rows, row)
		}
	})
	var versions []batch.Version
	if err == nil && len(rows) > 0 {
		versions, err = d.readVersions(rows)
	}
	if err != nil {
		return nil, fmt.Errorf("rowset %s: find delete markers: %w", manifest.RowSetName(d.ID), err)
	}
	for i, version := range versions {
		markers[i].version = version
	}
	slot.Put(d.source.cache.Shared(), &markers, int64(diskMarkerBytes*(1+cap(markers))), cache.Index)
	return &markers, nil
}
