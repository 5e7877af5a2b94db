package store

import (
	"context"
	"slices"

	"nyala/store/internal/manifest"
)

// compact makes a replica compact some of its DiskRowSets.
func (m *model) compact(r *modelReplica) {
	disks := slices.Clone(r.tablet.mu.disks)
	m.rng.Shuffle(len(disks), func(i, j int) { disks[i], disks[j] = disks[j], disks[i] })
	if len(disks) == 0 || len(m.compacts) > 3 {
		return
	}
	c, err := r.tablet.compact(context.Background(), disks[:1+m.rng.IntN(len(disks))], &compactor{})
	if err != nil || c == nil {
		m.failf("compact: %v %w", c, err)
		return
	}
	m.compacts = append(m.compacts, c)
}

// proposeCompact appends a replica's Compact to the log, possibly much later, and sometimes twice.
func (m *model) proposeCompact() {
	if len(m.compacts) == 0 {
		return
	}
	at := m.rng.IntN(len(m.compacts))
	c := m.compacts[at]
	if m.rng.IntN(4) > 0 {
		m.compacts = slices.Delete(m.compacts, at, at+1)
	}
	stamp, h := m.tick()
	if slices.ContainsFunc(c.removed, func(id uint64) bool { return !m.rowsets[id] }) {
		h.outcome = Superseded
	} else {
		for _, id := range c.removed {
			delete(m.rowsets, id)
		}
		for i := range c.added {
			m.rowsets[manifest.OutputID(uint64(len(m.log)+1), i)] = true
		}
	}
	m.append(c.entry(), stamp, h)
}
