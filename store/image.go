package store

// Images: the durable state of a tablet as immutable objects, for backups.

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"path"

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
// changes with every log entry, and the deletion vectors of an unchanged tablet may take megabytes.
type Image struct {
	Head    Object    `json:"head"`    // a manifest without rowsets
	RowSets Object    `json:"rowsets"` // a manifest with only the rowsets, as of their last deletion
	Files   []Object  `json:"files,omitempty"`
	Rows    int64     `json:"rows"`
	Bytes   int64     `json:"bytes"`            // of Files
	Last    Timestamp `json:"last"`             // no row is newer
	Closed  uint64    `json:"closed,omitempty"` // as in Tablet.Closed
}

// Objects lists everything that Import reads.
func (i *Image) Objects() []Object { return append([]Object{i.Head, i.RowSets}, i.Files...) }

// Pin keeps the objects of an Image readable, even if a compaction replaces them or the tablet is
// closed. It holds files by name: a reference to their DiskRowSets would keep the keys in memory.
type Pin struct {
	Image
	Ledger *offsets.Ledger // read-only

	manager *Manager
	parts   map[string][]byte // by hash
	paths   []string          // of Files
}

// Pin pins the tablet's durable state. The caller must call Release once.
func (t *Tablet) Pin() (*Pin, error) {
	p := &Pin{manager: t.manager}
	t.mu.RLock()
	saved, disks, failed := t.mu.saved, t.mu.disks, t.mu.failed
	for _, d := range disks {
		for i, name := range d.names() {
			p.paths, p.Files = append(p.paths, path.Join(t.dir, name)), append(p.Files, d.files()[i].object())
			p.Bytes += d.files()[i].size
		}
	}
	t.manager.obsolete.pin(p.paths, 1)
	t.mu.RUnlock()
	if failed != nil {
		p.Release()
		return nil, failed
	}
	rest := manifest{ledger: &offsets.Ledger{}}
	for _, d := range disks {
		p.Rows += int64(d.added.rows)
		d.deletions.between(0, d.added.rows, math.MinInt64, saved.timestamp, func(_ uint32, at Timestamp) {
			rest.timestamp = max(rest.timestamp, at)
			p.Rows--
		})
	}
	head, rowsets := saved.appendTo(nil, nil), rest.appendTo(nil, disks)
	p.Head, p.RowSets, p.Last, p.Closed, p.Ledger = objectOf(head), objectOf(rowsets), saved.timestamp, saved.closed, saved.ledger
	p.parts = map[string][]byte{p.Head.Hash: head, p.RowSets.Hash: rowsets}
	return p, nil
}

// Open reads one of the pinned objects.
func (p *Pin) Open(hash string) (io.ReadCloser, error) {
	if part, ok := p.parts[hash]; ok {
		return io.NopCloser(bytes.NewReader(part)), nil
	}
	for i, f := range p.Files {
		if f.Hash == hash {
			return openFrom(p.manager.options.FS, p.paths[i], 0, f.Size)
		}
	}
	return nil, fmt.Errorf("store: object %q is not pinned", hash)
}

// Release deletes the pinned files that have been replaced.
func (p *Pin) Release() { p.manager.obsolete.pin(p.paths, -1) }

// Pinned reports whether a Pin has files of a tablet, which Drop would delete.
func (m *Manager) Pinned(id ID) bool {
	dir := fmt.Sprint(uint64(id))
	m.obsolete.mu.Lock()
	defer m.obsolete.mu.Unlock()
	for name := range m.obsolete.pins {
		if path.Base(path.Dir(name)) == dir {
			return true
		}
	}
	return false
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
