package store

// Images: the durable state of a tablet as immutable objects, for backups.

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"path"
	"slices"

	"nyala/offsets"
	"nyala/store/internal/manifest"
)

// Object identifies bytes by their content.
type Object struct {
	Hash string `json:"hash"` // a rowset.Hash in hexadecimal
	Size int64  `json:"size"`
}

func objectOfFile(f manifest.File) Object { return Object{f.Hash.String(), f.Size} }

func objectOf(data []byte) Object {
	return objectOfFile(manifest.FileOf(data))
}

// Image describes the durable state of a tablet. Its manifest is split in two, because the head
// changes with every log entry, and the list of an unchanged tablet's rowsets may be long.
type Image struct {
	Head    Object    `json:"head"`    // a manifest without rowsets
	RowSets Object    `json:"rowsets"` // a manifest with only the rowsets, as of their last deletion
	Files   []Object  `json:"files,omitempty"`
	Rows    int64     `json:"rows"`
	Bytes   int64     `json:"bytes"`            // of Files
	Last    Timestamp `json:"last"`             // no row is newer
	Closed  uint64    `json:"closed,omitempty"` // as in Tablet.Closed

	ColdBytes int64 `json:"cold_bytes,omitempty"` // the part of Bytes that the tablet has in cold storage
}

// Objects lists everything that Import reads.
func (i *Image) Objects() []Object { return append([]Object{i.Head, i.RowSets}, i.Files...) }

// Pin keeps the objects of an Image readable, even if a compaction replaces them or the tablet is
// closed.
type Pin struct {
	Image
	Ledger *offsets.Ledger // read-only

	tablet *Tablet           // which may be closed
	parts  map[string][]byte // by hash
	names  []string          // of the first Files, which are local
	cold   []ColdFile        // the other Files
}

// Pin pins the tablet's durable state. The caller must call Release once.
func (t *Tablet) Pin() (*Pin, error) {
	// The files get their user while the state still lists them. After the unlock, a compaction
	// could replace them, and a sweep could delete them.
	t.mu.RLock()
	s := t.mu.state
	pin := &Pin{tablet: t, names: slices.Sorted(maps.Keys(s.files))}
	t.files.Use(pin.names...)
	t.files.AddPins(1)
	t.mu.RUnlock()
	if err := cmp.Or(s.failed, t.checkNotGivingUp(&s)); err != nil {
		pin.Release()
		return nil, err
	}

	// The local files come first, because Open finds them by their position in names.
	for _, name := range pin.names {
		pin.Files = append(pin.Files, objectOfFile(s.files[name]))
		pin.Bytes += s.files[name].Size
	}
	for _, rowSet := range s.disks { // a backup must not depend on cold storage
		if rowSet.IsCold() {
			files := coldFilesOf(rowSet.Added, rowSet.Cold.Directory)
			pin.cold = append(pin.cold, files[:]...)
			pin.Files = append(pin.Files, files[0].Object, files[1].Object)
			pin.Bytes += rowSet.FileBytes()
			pin.ColdBytes += rowSet.FileBytes()
		}
	}

	// The list of rowsets is encoded as of its last deletion, and not as of the last entry. Its
	// hash therefore stays the same while the rows do. Deletions after the durable state do not
	// count.
	saved := s.saved
	rest := manifest.Manifest{Ledger: &offsets.Ledger{}, DeletionFiles: saved.DeletionFiles}
	for _, rowSet := range s.disks {
		pin.Rows += int64(rowSet.Rows) - rowSet.DeletedBy(saved.Timestamp)
		rowSet.Recent.Each(uint32(rowSet.Rows), saved.Timestamp, func(_ uint32, at Timestamp) { rest.Timestamp = max(rest.Timestamp, at) })
	}

	head := saved.AppendTo(nil)
	rowsets := withRowSets(&rest, s.disks).AppendTo(nil)
	pin.Head, pin.RowSets = objectOf(head), objectOf(rowsets)
	pin.Last = saved.Timestamp
	pin.Closed = saved.Closed
	pin.Ledger = saved.Ledger
	pin.parts = map[string][]byte{pin.Head.Hash: head, pin.RowSets.Hash: rowsets}
	return pin, nil
}

// Open reads one of the pinned objects.
func (p *Pin) Open(hash string) (io.ReadCloser, error) {
	if part, ok := p.parts[hash]; ok {
		return io.NopCloser(bytes.NewReader(part)), nil
	}
	for i, name := range p.names {
		if f := p.Files[i]; f.Hash == hash {
			return openFrom(p.tablet.fs, path.Join(p.tablet.dir, name), 0, f.Size)
		}
	}
	for _, f := range p.cold {
		if f.Hash == hash {
			return io.NopCloser(p.tablet.cold.object(f).Stream()), nil
		}
	}
	return nil, fmt.Errorf("store: object %q is not pinned", hash)
}

// Cold lists the pinned objects that are in cold storage.
func (p *Pin) Cold() []ColdFile { return p.cold }

// ReplacedBytes returns the size of the pinned files that the tablet no longer needs.
func (p *Pin) ReplacedBytes() (bytes int64) {
	for i, name := range p.names {
		if p.tablet.files.IsReplaced(name) {
			bytes += p.Files[i].Size
		}
	}
	return bytes
}

// Release allows the pinned files that have been replaced to be deleted.
func (p *Pin) Release() {
	p.tablet.files.Release(p.names...)
	p.tablet.files.AddPins(-1)
}

// Pinned reports whether a Pin has files of a tablet, which Drop would delete.
func (m *Manager) Pinned(id ID) bool {
	d := m.directoryOf(id)
	return d != nil && d.AddPins(0) > 0
}

// FlushCommitted makes this replica durable beyond every entry that was committed before the call.
// One Flush is not enough on a lagging replica, where an old Freeze may supersede it.
func (t *Tablet) FlushCommitted(ctx context.Context) error {
	for first := uint64(math.MaxUint64); t.Durable().Index < first; {
		s := t.stateNow()
		r, err := t.propose(ctx, t.freezeEntry(&s))
		if err == nil {
			err = t.awaitDurable(ctx, r.Index)
		}
		if err != nil {
			return err
		}
		first = min(first, r.Index)
	}
	return nil
}
