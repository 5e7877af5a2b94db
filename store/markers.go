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
	"math"
	"slices"

	"nyala/store/batch"
)

// memMarkers are the delete markers of a MemRowSet.
type memMarkers struct {
	rows   deletions // with their times
	newest keyIndex  // without slots until the first marker; guarded by turn
}

// diskMarkers are the delete markers of a DiskRowSet. Apply loads them when it first needs them.
type diskMarkers struct {
	rows     []uint32 // ascending
	versions []batch.Version
	last     Timestamp // the latest of their times
}

const diskMarkerBytes = 4 + 8

func (m *memRowSet) addMarker(row uint32, hash uint64, at Timestamp) {
	index := &m.markers.newest
	if index.slots == nil {
		*index = newKeyIndex(0, nil)
	}
	index.reserve(1)
	slot, _ := index.find(m.keys, hash, m.keys.At(int(row)))
	index.put(slot, hash, row)
	m.markers.rows.set(row, at)
}

func (m *memMarkers) bytes() int64 { return m.rows.bytes.Load() + 8*int64(len(m.newest.slots)) }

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
		if _, row1 := index.find(m.keys, hash, key); row1 != 0 && m.markers.rows.at(row1-1) > horizon {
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
	return t.eachMarkerOnDisk(keys, slices.Min(v.given), mayLose, func(i int, _ *diskRowSet, _ uint32, version batch.Version) {
		v.deleted[i] = max(v.deleted[i], version)
	})
}

// eachMarkerOnDisk visits the newest marker that each wanted key has in each file, if it counts. It
// skips the files without a version above lowest.
func (t *Tablet) eachMarkerOnDisk(keys *batch.Keys, lowest batch.Version, wants func(key int, d *diskRowSet) bool,
	visit func(key int, d *diskRowSet, row uint32, version batch.Version)) error {
	x, horizon := &t.scratch, t.mu.horizon
	var wanted []uint32
	for _, d := range t.mu.disks {
		if d.versionMax <= lowest {
			continue
		}
		markers, err := t.markersOf(d)
		if err != nil {
			return err
		}
		if markers.last <= horizon {
			continue
		}
		wanted = wanted[:0]
		for i, hash := range x.hashes {
			if wants(i, d) && d.MayContain(hash) {
				wanted = append(wanted, uint32(i))
			}
		}
		d.lookups.Add(int64(len(wanted)))
		if x.hits, err = d.LookupSome(keys, x.hashes, wanted, x.hits[:0]); err != nil {
			return err
		}
		for _, h := range x.hits {
			next, _ := slices.BinarySearch(markers.rows, h.Row+h.Count)
			if at := next - 1; at >= 0 && markers.rows[at] >= h.Row && d.deletions.at(markers.rows[at]) > horizon {
				visit(int(h.Key), d, markers.rows[at], markers.versions[at])
			}
		}
	}
	return nil
}

// markersOf returns at least those markers of d that still count. The caller holds turn.
func (t *Tablet) markersOf(d *diskRowSet) (*diskMarkers, error) {
	if d.markers != nil {
		return d.markers, nil
	}
	m := &diskMarkers{last: math.MinInt64}
	err := d.eachMarker(t.mu.horizon, func(row uint32, at Timestamp) { m.rows, m.last = append(m.rows, row), max(m.last, at) })
	if err == nil && len(m.rows) > 0 {
		m.versions, err = d.readVersions(m.rows)
	}
	if err != nil {
		return nil, err
	}
	size := int64(diskMarkerBytes * len(m.rows))
	d.markers = m
	d.deletions.bytes.Add(size)
	t.scratch.resident += size
	return m, nil
}

// eachMarker visits the markers that were written after since, in row order.
func (d *diskRowSet) eachMarker(since Timestamp, visit func(row uint32, at Timestamp)) error {
	_, youngest := d.Births()
	if d.versionMax == batch.NoVersion || youngest <= since || d.deletions.count.Load() == 0 {
		return nil
	}
	insertTime, err := d.InsertTimes()
	if err != nil {
		return fmt.Errorf("rowset %d: find delete markers: %w", d.id, err)
	}
	d.deletions.between(0, d.rows, since, youngest, func(row uint32, at Timestamp) {
		if at == insertTime(int(row)) {
			visit(row, at)
		}
	})
	return nil
}

// markersSince returns the markers that were written after since.
func (d *diskRowSet) markersSince(since Timestamp) (*deletions, error) {
	markers := &deletions{}
	return markers, d.eachMarker(since, func(row uint32, at Timestamp) { markers.set(row, at) })
}
