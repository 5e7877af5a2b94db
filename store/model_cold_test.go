package store

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"nyala/store/batch"
	"nyala/store/internal/disk"
)

// TestModelWithColdRowSets is the model test with Offloads, and with requests that fail during Apply.
func TestModelWithColdRowSets(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	n, offloaded := *seeds/6, 0
	for seed := range uint64(n) {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t, seed)
			m.uploads = []upload{}
			if seed%3 == 0 {
				m.schema.Columns[m.schema.PositionOf(7)].IsVersion, m.markers = true, map[string]version{}
				m.semantics = batch.ThirdSemantics
			}
			err := m.run(150)
			m.close()
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			offloaded += len(m.cold)
		})
	}
	if offloaded < n {
		t.Errorf("only %d rowsets became cold in %d seeds", offloaded, n)
	}
}

// upload is an Offload that is not in the log yet.
type upload struct {
	entry   []byte
	wakes   uint32
	rowsets []uint64
}

// offload lets a replica upload its files, and appends an Offload, which may be a much earlier one.
func (m *model) offload(r *modelReplica) {
	if m.rng.IntN(2) == 0 { // without this, few uploads have current rowsets
		m.flushAll(r)
		m.apply(r, len(m.log))
		m.step(r)
	}
	o, err := r.tablet.Upload(coldDirectory, m.bucket.put)
	if err != nil && !errors.Is(err, ErrFilesChanging) {
		m.failf("upload: %w", err)
	}
	if len(o.Files) > 0 {
		wakes := m.history().wakes
		m.uploads = append(m.uploads, upload{o.Entry(wakes), wakes, disk.IDs(disk.Warm(r.tablet.mu.disks))})
	}
	if len(m.uploads) == 0 || m.rng.IntN(4) == 0 {
		return
	}
	at := m.rng.IntN(len(m.uploads))
	u := m.uploads[at]
	m.uploads = slices.Delete(m.uploads, at, at+1)
	stamp, h := m.tick()
	switch {
	case h.closed:
		h.outcome = Closed
	case h.wakes > u.wakes || slices.ContainsFunc(u.rowsets, func(id uint64) bool { return !m.rowsets[id] || m.cold[id] }):
		h.outcome = Superseded
	default:
		for _, id := range u.rowsets {
			m.cold[id] = true
		}
	}
	m.append(u.entry, stamp, h)
}
