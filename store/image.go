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
	"nyala/store/rowset"
)

// Object identifies bytes by their content.
type Object struct {
	Hash string `json:"hash"` // a rowset.Hash in hexadecimal
	Size int64  `json:"size"`
}

func (f file) object() Object { return Object{f.hash.String(), f.size} }

func objectOf(data []byte) Object { return file{int64(len(data)), rowset.HashOf(data)}.object() }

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

	source *fileSource
	parts  map[string][]byte // by hash
	names  []string          // of the first Files, which are local
	cold   []ColdFile        // the other Files
}

// Pin pins the tablet's durable state. The caller must call Release once.
func (t *Tablet) Pin() (*Pin, error) {
	t.mu.RLock()
	s := t.mu.state
	p := &Pin{source: &t.source, names: slices.Sorted(maps.Keys(s.files))}
	t.files.use(p.names...)
	t.files.addPins(1)
	t.mu.RUnlock()
	if err := cmp.Or(s.failed, t.checkNotGivingUp(&s)); err != nil {
		p.Release()
		return nil, err
	}
	for _, name := range p.names {
		p.Files = append(p.Files, s.files[name].object())
		p.Bytes += s.files[name].size
	}
	for _, d := range s.disks { // a backup must not depend on cold storage
		if d.isCold() {
			files := d.coldFiles(d.cold.directory)
			p.cold, p.Files = append(p.cold, files[:]...), append(p.Files, files[0].Object, files[1].Object)
			p.Bytes, p.ColdBytes = p.Bytes+d.fileBytes(), p.ColdBytes+d.fileBytes()
		}
	}
	saved := s.saved
	rest := manifest{ledger: &offsets.Ledger{}, deletionFiles: saved.deletionFiles}
	for _, d := range s.disks {
		p.Rows += int64(d.rows) - d.deletedBy(saved.timestamp)
		d.recent.each(uint32(d.rows), saved.timestamp, func(_ uint32, at Timestamp) { rest.timestamp = max(rest.timestamp, at) })
	}
	head, rowsets := saved.appendTo(nil), rest.withRowSets(s.disks).appendTo(nil)
	p.Head, p.RowSets, p.Last, p.Closed, p.Ledger = objectOf(head), objectOf(rowsets), saved.timestamp, saved.closed, saved.ledger
	p.parts = map[string][]byte{p.Head.Hash: head, p.RowSets.Hash: rowsets}
	return p, nil
}

// Open reads one of the pinned objects.
func (p *Pin) Open(hash string) (io.ReadCloser, error) {
	if part, ok := p.parts[hash]; ok {
		return io.NopCloser(bytes.NewReader(part)), nil
	}
	for i, name := range p.names {
		if f := p.Files[i]; f.Hash == hash {
			return openFrom(p.source.fs, path.Join(p.source.dir, name), 0, f.Size)
		}
	}
	for _, f := range p.cold {
		if f.Hash == hash {
			return io.NopCloser(p.source.cold.object(f).Stream()), nil
		}
	}
	return nil, fmt.Errorf("store: object %q is not pinned", hash)
}

// Cold lists the pinned objects that are in cold storage.
func (p *Pin) Cold() []ColdFile { return p.cold }

// ReplacedBytes returns the size of the pinned files that the tablet no longer needs.
func (p *Pin) ReplacedBytes() (bytes int64) {
	d := p.source.owner
	d.mu.Lock()
	defer d.mu.Unlock()
	for i, name := range p.names {
		if _, listed := d.mu.listed[name]; !listed && d.mu.listed != nil {
			bytes += p.Files[i].Size
		}
	}
	return bytes
}

// Release allows the pinned files that have been replaced to be deleted.
func (p *Pin) Release() {
	p.source.owner.release(p.names...)
	p.source.owner.addPins(-1)
}

// addPins changes the number of Pins, and returns it.
func (d *directory) addPins(n int) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.pins += n
	return d.mu.pins
}

// Pinned reports whether a Pin has files of a tablet, which Drop would delete.
func (m *Manager) Pinned(id ID) bool {
	d := m.directoryOf(id)
	return d != nil && d.addPins(0) > 0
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
