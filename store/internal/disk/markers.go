package disk

// Finds the delete markers of a DiskRowSet, which are the rows that were deleted at their insert time.

import (
	"fmt"
	"slices"
	"sort"

	"nyala/store/batch"
	"nyala/store/internal/cache"
	"nyala/store/internal/manifest"
)

// Marker is the row of a delete that keeps older versions of its key out (see package store).
type Marker struct {
	Row     uint32
	At      Timestamp
	Version batch.Version
}

// diskMarkers are the delete markers in a chunk of a DiskRowSet, in row order.
type diskMarkers []Marker

const diskMarkerBytes = 24

// MayHaveMarkers reports whether d may have a marker that was written after since.
func (d *RowSet) MayHaveMarkers(since Timestamp) bool {
	return d.VersionMax != batch.NoVersion && d.Summary.LastInsert > since && d.AnyDeadBy(d.Summary.LastInsert)
}

// MarkerCursor reads the markers of a DiskRowSet, like a DeadCursor.
type MarkerCursor struct {
	disk    *RowSet
	chunk   int
	markers *diskMarkers // nil before the first chunk
	Err     error
}

// Markers returns a cursor over the delete markers of d.
func (d *RowSet) Markers() MarkerCursor { return MarkerCursor{disk: d} }

// Each visits the markers among the rows [first, end), in row order.
func (c *MarkerCursor) Each(first, end int, visit func(Marker)) {
	end = min(end, int(c.disk.Rows))
	for chunk := first / chunkRows; chunk*chunkRows < end; chunk++ {
		for _, m := range c.within(chunk, first, end) {
			visit(m)
		}
	}
}

// Newest returns the latest marker among the versions [first, end) of a key, or the zero value. Of several
// from one entry, it returns the first that has the highest version.
func (c *MarkerCursor) Newest(first, end int) (newest Marker) {
	for chunk := (end - 1) / chunkRows; chunk >= first/chunkRows; chunk-- {
		for _, m := range slices.Backward(c.within(chunk, first, end)) {
			if m.At < newest.At {
				return newest
			}
			if m.Version >= newest.Version {
				newest = m
			}
		}
	}
	return newest
}

// Mask clears the bits of the delete markers.
func (c *MarkerCursor) Mask(first int, selection []uint64) {
	c.Each(first, first+64*len(selection), func(m Marker) {
		i := int(m.Row) - first
		selection[i/64] &^= 1 << (i % 64)
	})
}

// within returns the markers of a chunk that are among the rows [first, end).
func (c *MarkerCursor) within(chunk, first, end int) diskMarkers {
	if c.Err == nil && (c.markers == nil || c.chunk != chunk) {
		c.chunk = chunk
		c.markers, c.Err = c.disk.markersOf(uint32(chunk))
	}
	if c.Err != nil {
		return nil
	}
	all := *c.markers
	all = all[sort.Search(len(all), func(i int) bool { return int(all[i].Row) >= first }):]
	return all[:sort.Search(len(all), func(i int) bool { return int(all[i].Row) >= end })]
}

// markersOf returns the markers of a chunk. They are the same in all versions of d.
func (d *RowSet) markersOf(chunk uint32) (*diskMarkers, error) {
	slot := &d.chunk(chunk).markers
	if cached := slot.Get(); cached != nil {
		return cached, nil
	}
	var markers diskMarkers
	var rows []uint32
	err := d.eachDeletion(chunk, d.Summary.LastInsert, func(row uint32, inserted, deleted Timestamp) {
		if deleted == inserted {
			markers = append(markers, Marker{Row: row, At: deleted})
			rows = append(rows, row)
		}
	})
	var versions []batch.Version
	if err == nil && len(rows) > 0 {
		versions, err = d.ReadVersions(rows)
	}
	if err != nil {
		return nil, fmt.Errorf("rowset %s: find delete markers: %w", manifest.RowSetName(d.ID), err)
	}
	for i, version := range versions {
		markers[i].Version = version
	}
	slot.Put(d.source.Cache.Shared(), &markers, int64(diskMarkerBytes*(1+cap(markers))), cache.Index)
	return &markers, nil
}
