package live

// The files that hold the saved listings.

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"path"
	"slices"
	"sync/atomic"

	"nyala/connector/catalog"
	"nyala/store/vfs"
)

// pageFiles is a directory with a file for each page. It is only a cache: files are not synced, and one
// that is torn, damaged or unreadable counts as empty.
type pageFiles struct {
	fs      vfs.FS // nil if nothing is saved
	dir     string
	release string
	// writing is a lock, held across I/O, so that nothing read before a clear is written after it.
	writing chan struct{}
	cleared atomic.Int64 // counts the finished calls of clear
}

// pageFile identifies the file of a page.
type pageFile struct {
	table   catalog.TableID
	version uint32
	from    int64 // the start of a range, divided by its width
}

const pageFileName = "%d_%d_%d.listings"

type savedListing struct {
	Of      sleeper
	Listing listing
}

type savedListings map[catalog.TabletID]savedListing

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (d *pageFiles) pathOf(f pageFile) string {
	return path.Join(d.dir, fmt.Sprintf(pageFileName, f.table, f.version, f.from))
}

func (d *pageFiles) header(view *catalog.Snapshot, f pageFile) []byte {
	return fmt.Appendf(nil, "nyala listings 1 %s %s %d\n", d.release, view.Cluster.ID, f.version)
}

// read returns a map that the caller may modify.
func (d *pageFiles) read(view *catalog.Snapshot, f pageFile) savedListings {
	out := savedListings{}
	if d.fs == nil {
		return out
	}
	b, err := vfs.ReadFile(d.fs, d.pathOf(f))
	end := len(b) - crc32.Size
	if err != nil || end < 0 || crc32.Checksum(b[:end], castagnoli) != binary.LittleEndian.Uint32(b[end:]) {
		return out
	}
	body, ok := bytes.CutPrefix(b[:end], d.header(view, f))
	if !ok {
		return out
	}
	var all []savedListing
	if err := gob.NewDecoder(bytes.NewReader(body)).Decode(&all); err != nil {
		return out
	}
	for _, l := range all {
		out[l.Of.Tablet] = l
	}
	return out
}

// write replaces a file, unless the directory was cleared since d.cleared had this value.
func (d *pageFiles) write(view *catalog.Snapshot, f pageFile, listings savedListings, cleared int64) error {
	all := slices.SortedFunc(maps.Values(listings), func(a, b savedListing) int { return cmp.Compare(a.Of.Tablet, b.Of.Tablet) })
	b := bytes.NewBuffer(d.header(view, f))
	if err := gob.NewEncoder(b).Encode(all); err != nil {
		return err
	}
	d.writing <- struct{}{}
	defer func() { <-d.writing }()
	if d.fs == nil || d.cleared.Load() != cleared {
		return nil
	}
	if err := d.fs.MkdirAll(d.dir); err != nil {
		return err
	}
	file, err := d.fs.Create(d.pathOf(f))
	if err != nil {
		return err
	}
	_, err = file.Write(binary.LittleEndian.AppendUint32(b.Bytes(), crc32.Checksum(b.Bytes(), castagnoli)))
	return errors.Join(err, file.Close())
}

// remove deletes the selected files. A crash may bring them back.
func (d *pageFiles) remove(selected func(pageFile) bool) error {
	if d.fs == nil {
		return nil
	}
	names, failed := d.fs.List(d.dir)
	failed = unlessMissing(failed)
	for _, name := range names {
		var f pageFile
		if _, err := fmt.Sscanf(name, pageFileName, &f.table, &f.version, &f.from); err == nil && selected(f) {
			failed = errors.Join(failed, unlessMissing(d.fs.Remove(path.Join(d.dir, name))))
		}
	}
	return failed
}

// clear deletes all files durably.
func (d *pageFiles) clear() error {
	d.writing <- struct{}{}
	defer func() { <-d.writing }()
	defer d.cleared.Add(1)
	if err := d.remove(func(pageFile) bool { return true }); err != nil || d.fs == nil {
		return err
	}
	return unlessMissing(d.fs.SyncDir(d.dir))
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
