package store

// A DiskRowSet of a tablet, with its deletions.

import (
	"bytes"
	"fmt"
	"io"
	"path"
	"sync/atomic"

	"nyala/store/batch"
	"nyala/store/internal/cache"
	"nyala/store/internal/cold"
	"nyala/store/internal/deletion"
	"nyala/store/internal/keyrange"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// diskRowSet is one version of a DiskRowSet. Its deletions are those of its runs, plus the recent
// ones in memory. A flush that moves deletions to a run creates a new version, so a reader keeps a
// consistent pair without a lock.
type diskRowSet struct {
	manifest.Listing
	*rowSetFiles
	indexes []cache.Slot[runIndex] // by run
	stored  int64                  // number of deletions in runs
	users   atomic.Int32           // the tablet, and each reader

	compacting bool           // a compaction is carrying its deletions over; guarded by turn, as is late
	late       []lateDeletion // deletions since compacting was set, in order
}

// rowSetFiles is what the versions of a DiskRowSet share. It holds nothing for each row: all else
// is read on demand, through the cache.
type rowSetFiles struct {
	*rowset.Handle
	source     *fileSource
	remote     *cold.Files // nil unless it is cold
	ranges     keyrange.Ranges
	seeks      atomic.Int64                 // pages that short scans of key ranges have read since it was opened; an estimate
	versionMax batch.Version                // no row has a higher version
	versions   atomic.Int32                 // number of diskRowSets that have users
	slots      atomic.Pointer[[]chunkSlots] // nil until a deletion is read
	floors     cache.Slot[liveFloors]
}

// chunkSlots are the cache entries of a chunk of rows.
type chunkSlots struct {
	dead    cache.Slot[deadRows]
	markers cache.Slot[diskMarkers]
}

// fileSource opens and reads the files of a tablet.
type fileSource struct {
	fs        vfs.FS
	dir       string
	cache     *rowset.Cache
	owner     *directory
	otherCopy func(name string) rowset.OtherCopy // returns nil without other replicas
	cold      coldSource
}

// open opens a rowset, which the caller must release. It reads nothing, unless the rowset has no
// summary yet. s is any version of the table's schema.
func (f *fileSource) open(m manifest.Listing, s *schema.Schema) (*diskRowSet, error) {
	base := path.Join(f.dir, manifest.BaseName(m.ID))
	if m.Summary == nil {
		summary, rows, err := rowset.Summarize(f.fs, base)
		if err != nil {
			return nil, fmt.Errorf("store: rowset %s: %w", manifest.RowSetName(m.ID), err)
		}
		if uint64(rows) != m.Rows {
			return nil, fmt.Errorf("store: %s: got %d rows, want %d: %w", base+rowset.ParquetSuffix, rows, m.Rows, rowset.ErrCorrupt)
		}
		m.Summary = &summary
	}
	files := &rowSetFiles{source: f, ranges: keyrange.OfFile(s, m.Summary), versionMax: versionMaxOf(s, m.Summary)}
	fsys := f.fs
	options := rowset.HandleOptions{
		Rows: int(m.Rows), ParquetSize: m.Parquet.Size, KeysSize: m.Keys.Size, Checksum: m.Summary.Checksum, Cache: f.cache,
		OtherParquet: f.otherCopy(manifest.ParquetName(m.ID)), OtherKeys: f.otherCopy(manifest.KeysName(m.ID)),
	}
	if m.IsCold() {
		files.remote = f.openCold(&m, &options)
		fsys = files.remote
	}
	files.Handle = rowset.NewHandle(fsys, base, options)
	return files.newVersion(m), nil
}

// readAt fills b from a file.
func (f *fileSource) readAt(name string, b []byte, off int64) error {
	in, err := f.fs.Open(path.Join(f.dir, name))
	if err != nil {
		return err
	}
	defer in.Close()
	switch n, err := in.ReadAt(b, off); {
	case n == len(b):
		return nil
	case err == io.EOF:
		return fmt.Errorf("got %d bytes, want %d: %w", n, len(b), rowset.ErrCorrupt)
	default:
		return err
	}
}

func (f *rowSetFiles) newVersion(m manifest.Listing) *diskRowSet {
	d := &diskRowSet{Listing: m, rowSetFiles: f, indexes: make([]cache.Slot[runIndex], len(m.Runs)), stored: manifest.CountOf(m.Runs)}
	f.versions.Add(1)
	f.source.owner.use(d.AllNames()...)
	return d.hold()
}

// withRuns returns a new version of d, which the caller must release.
func (d *diskRowSet) withRuns(runs []manifest.Run) *diskRowSet {
	m := d.Listing
	m.Runs = runs
	return d.newVersion(m)
}

// hold adds a user. The caller must be one, or hold Tablet.mu.
func (d *diskRowSet) hold() *diskRowSet {
	d.users.Add(1)
	return d
}

func (d *diskRowSet) release() {
	if d.users.Add(-1) > 0 {
		return
	}
	for i := range d.indexes {
		d.indexes[i].Drop()
	}
	if d.versions.Add(-1) == 0 {
		d.close()
	}
	d.source.owner.release(d.AllNames()...)
}

func (f *rowSetFiles) close() {
	f.Close()
	if f.remote != nil {
		f.remote.Close()
	}
	f.floors.Drop()
	if slots := f.slots.Load(); slots != nil {
		for i := range *slots {
			(*slots)[i].dead.Drop()
			(*slots)[i].markers.Drop()
		}
	}
}

func releaseAll(disks []*diskRowSet) {
	for _, d := range disks {
		d.release()
	}
}

func idsOf(disks []*diskRowSet) (ids []uint64) {
	for _, d := range disks {
		ids = append(ids, d.ID)
	}
	return ids
}

func (d *diskRowSet) chunks() uint32 { return uint32((d.Rows + chunkRows - 1) / chunkRows) }

func (d *diskRowSet) chunkBounds(chunk uint32) (first, end uint64) {
	first = uint64(chunk) * chunkRows
	return first, min(first+chunkRows, d.Rows)
}

func (d *diskRowSet) chunk(i uint32) *chunkSlots {
	if d.slots.Load() == nil {
		d.slots.CompareAndSwap(nil, new(make([]chunkSlots, d.chunks())))
	}
	return &(*d.slots.Load())[i]
}

// covers reports whether a key is within the rowset's bounds.
func (d *diskRowSet) covers(key []byte) bool {
	return bytes.Compare(d.Summary.Least, key) <= 0 && bytes.Compare(key, d.Summary.Greatest) <= 0
}

// liveRow returns the live row of a key, if there is one.
func (d *diskRowSet) liveRow(key []byte) (row uint32, ok bool, err error) {
	if !d.covers(key) || !d.hasLiveRows() {
		return 0, false, nil
	}
	first, count, err := d.Lookup(key)
	if err != nil {
		return 0, false, err
	}
	dead := d.deadAt(deletion.EndOfTime)
	row, ok = dead.liveAmong(uint32(first), uint32(count))
	return row, ok, dead.err
}

// liveAmong returns the live one among the versions of a key, if there is one. That can only be the last:
// a write deletes the row that it replaces, and a key with a live row gets no delete marker.
func (c *deadCursor) liveAmong(first, count uint32) (row uint32, ok bool) {
	if count == 0 {
		return 0, false
	}
	row = first + count - 1
	return row, !c.has(row)
}

// storedUpTo returns the latest delete time in the runs, or 0.
func (d *diskRowSet) storedUpTo() Timestamp {
	if len(d.Runs) == 0 {
		return 0
	}
	return d.Runs[len(d.Runs)-1].Latest
}

// deadRows returns the number of dead rows.
func (d *diskRowSet) deadRows() int64 {
	if d.Recent.TruncatedAt() != 0 {
		return int64(d.Rows)
	}
	return d.stored + d.Recent.Count()
}

func (d *diskRowSet) hasLiveRows() bool { return d.deadRows() < int64(d.Rows) }

// firstDeletion returns the earliest delete time, or 0 if no row is dead.
func (d *diskRowSet) firstDeletion() Timestamp {
	if len(d.Runs) > 0 {
		return d.Runs[0].Earliest
	}
	return d.Recent.Earliest()
}

// anyDeadBy reports whether a row was dead at a time.
func (d *diskRowSet) anyDeadBy(at Timestamp) bool {
	return (len(d.Runs) > 0 && d.Runs[0].Earliest <= at) || d.Recent.AnyBy(at)
}

// allDeadBy reports whether all rows were dead at a time.
func (d *diskRowSet) allDeadBy(at Timestamp) bool {
	return !d.hasLiveRows() && d.deletedBy(at) == int64(d.Rows)
}

// recentBy counts the deletions up to a time that are not in runs.
func (d *diskRowSet) recentBy(at Timestamp) (n int64) {
	if truncated := d.Recent.TruncatedAt(); truncated != 0 && truncated <= at {
		return int64(d.Rows) - d.stored
	}
	d.Recent.Each(uint32(d.Rows), at, func(uint32, Timestamp) { n++ })
	return n
}

// deletedBy estimates how many rows were dead at a time, without I/O. It is exact from storedUpTo on,
// and returns d.rows only if all were dead.
func (d *diskRowSet) deletedBy(at Timestamp) int64 {
	n := d.recentBy(at)
	for i := range d.Runs {
		if run := &d.Runs[i]; run.Latest <= at {
			n += int64(run.Count)
		} else if run.Earliest <= at {
			n += int64(float64(run.Count-1) * float64(at-run.Earliest) / float64(run.Latest-run.Earliest))
		}
	}
	return n
}

// runBytes returns the space that the rowset takes in deletion files.
func (d *diskRowSet) runBytes() (n int64) {
	for i := range d.Runs {
		n += d.Runs[i].Size
	}
	return n
}

// bytesOfDead estimates the disk space of this many dead rows, including their deletions.
func (d *diskRowSet) bytesOfDead(dead int64) int64 {
	rows := float64(d.FileBytes()) * float64(dead) / float64(d.Rows)
	return int64(rows + float64(d.runBytes())*float64(min(dead, d.stored))/float64(max(d.stored, 1)))
}

// The memory of an open rowset with its two files, of each of its runs, and of each chunkSlots.
const rowSetMemory, runMemory, chunkMemory = 1024, 112, 16

// coldMemory is what a cold rowset adds: the locations of its objects, and the slots of their blocks once they
// are read.
const coldMemory = 4 << 10

// residentBytes returns the memory of d outside the cache, without its recent deletions.
func (d *diskRowSet) residentBytes() int64 {
	n := rowSetMemory + len(d.Summary.Least) + len(d.Summary.Greatest)
	if d.IsCold() {
		n += coldMemory
	}
	if len(d.Runs) > 0 {
		n += runMemory*len(d.Runs) + chunkMemory*int(d.chunks())
	}
	return int64(n)
}
