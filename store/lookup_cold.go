package store

// Looks up the keys of an entry that need the disk, in parallel.

import (
	"slices"

	"golang.org/x/sync/errgroup"

	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/rowset"
)

// coldLookup is a part of a lookup that would have waited for the disk.
type coldLookup struct {
	disk *disk.RowSet
	keys []uint32 // positions, in key order
	hits []rowset.Hit
}

// coldReads is the number of reads in flight for an entry. A cloud disk takes a millisecond for each,
// but serves many at once.
const coldReads = 16

// findCold completes lookups. A key has at most one live row, so their order has no effect.
func (x *scratch) findCold(lookups []coldLookup, keys *batch.Keys) error {
	total := 0
	for i := range lookups {
		l := &lookups[i]
		l.keys = slices.DeleteFunc(l.keys, func(key uint32) bool { return x.found[key] })
		total += len(l.keys)
	}
	var parts []*coldLookup
	var readers errgroup.Group
	readers.SetLimit(coldReads)
	for _, l := range lookups {
		for some := range slices.Chunk(l.keys, total/coldReads+1) {
			part := &coldLookup{disk: l.disk, keys: some}
			parts = append(parts, part)
			readers.Go(func() (err error) {
				part.hits, err = part.disk.Find(keys, x.hashes, part.keys, nil)
				return err
			})
		}
	}
	err := readers.Wait()
	for i := 0; i < len(parts) && err == nil; i++ {
		err = x.takeLive(parts[i].disk, parts[i].hits)
	}
	return err
}
