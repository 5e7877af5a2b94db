package store

// Evicts the keys of DiskRowSets when memory is short, and reloads them.

import (
	"cmp"
	"slices"
)

const (
	// The heat of a DiskRowSet counts its key lookups. It decays with every tick, with a half-life
	// of 44 s.
	heatKept = 1 - 1.0/64
	// Below this heat a DiskRowSet counts as unused.
	coldHeat = 1
	// An evicted Bloom filter is reloaded after this many lookups. Each lookup without it reads a
	// key block, and a filter is the size of a few hundred blocks.
	filterAfter = 256
)

// excess returns the number of bytes by which DiskRowSets exceed KeysBytes.
func (m *Manager) excess() int64 { return m.budget.Usage().Resident - m.options.KeysBytes }

// hotKeyAllowance returns the number of bytes by which DiskRowSets that receive lookups may exceed
// KeysBytes. By default they may then use five eighths of the memory, because earlier flushes cost
// less than a disk read per update. Compactions, reads and the share reserved for work take
// priority.
func (m *Manager) hotKeyAllowance() int64 {
	left := m.budget.limit - m.budget.limit/workShare - m.budget.Usage().Lent - m.options.KeysBytes
	return max(0, min(left, m.options.KeysBytes/3*2))
}

// canReserve reports whether a compaction may use n bytes, assuming that keys within
// hotKeyAllowance are evicted for it.
func (m *Manager) canReserve(n int64) bool {
	return m.budget.canReserve(n - min(max(m.excess(), 0), m.hotKeyAllowance()))
}

// openRowSet is a DiskRowSet of an open tablet.
type openRowSet struct {
	tablet *Tablet
	disk   *diskRowSet
}

// evict evicts keys while DiskRowSets hold more than KeysBytes, plus hotKeyAllowance for those in
// use. It starts with the rowsets that had the fewest recent lookups per row, oldest first. A Bloom
// filter is evicted only from an unused DiskRowSet, because every lookup without one reads the
// disk. The manager's goroutine calls evict on every tick.
func (m *Manager) evict() {
	var all []openRowSet
	for _, t := range m.Tablets() {
		for _, d := range t.diskRowSets() {
			lookups := d.lookups.Load()
			d.heat = d.heat*heatKept + float64(lookups-d.lookupsAtTick)
			d.lookupsAtTick = lookups
			if d.heat < coldHeat {
				d.heat = 0
			}
			if keys, filter := d.Evicted(); !keys || !filter && d.heat == 0 { // something can be evicted
				all = append(all, openRowSet{t, d})
			}
		}
	}
	excess := m.excess()
	if excess <= 0 {
		return
	}
	slices.SortStableFunc(all, func(a, b openRowSet) int {
		return cmp.Or(cmp.Compare(a.disk.heat/float64(a.disk.rows), b.disk.heat/float64(b.disk.rows)), cmp.Compare(a.disk.id, b.disk.id))
	})
	count, freed := 0, int64(0)
	for _, o := range all {
		if freed >= excess || o.disk.heat > 0 && freed >= excess-m.hotKeyAllowance() {
			break
		}
		if n := o.tablet.evict(o.disk, o.disk.heat == 0); n > 0 {
			count, freed = count+1, freed+n
		}
	}
	if count > 0 {
		m.options.Logger.Info("keys evicted", "rowsets", count, "bytes", freed, "residentBytes", m.budget.Usage().Resident)
	}
}

// evict evicts the keys of d, if it still belongs to the tablet.
func (t *Tablet) evict(d *diskRowSet, filter bool) (freed int64) {
	t.lockTurn()
	if slices.Contains(t.mu.disks, d) {
		freed = d.Evict(filter)
		t.mu.Lock()
		t.mu.resident -= freed
		t.mu.Unlock()
		if filter {
			d.unfiltered = d.lookups.Load()
		}
	}
	t.unlockTurn()
	t.manager.budget.add(usage{resident: -freed})
	return freed
}

// keysToReload returns a DiskRowSet whose evicted keys should be reloaded, or nil. Keys are evicted
// while they are unused, such as at night or at startup. Without reloading, every later update
// would read a block.
func (t *Tablet) keysToReload(s *state) (d *diskRowSet, size int64) {
	for _, d := range s.disks {
		if size, missed := d.KeysMissed(); missed && !d.unreadable && t.manager.excess()+size <= t.manager.hotKeyAllowance() {
			return d, size
		}
	}
	return nil, 0
}

// loadKeys reloads the keys of d without blocking Apply. It charges the budget up front, so that
// other tablets do not claim the same memory.
func (t *Tablet) loadKeys(d *diskRowSet, size int64) error {
	t.manager.budget.add(usage{resident: size})
	taken := int64(0)
	defer func() { t.manager.budget.add(usage{resident: taken - size}) }()
	keys, err := d.ReadKeys()
	if err != nil {
		d.unreadable = true
		return err
	}
	t.lockTurn()
	defer t.unlockTurn()
	if slices.Contains(t.mu.disks, d) {
		taken = d.UseKeys(keys)
		t.mu.Lock()
		t.mu.resident += taken
		t.mu.Unlock()
	}
	return nil
}

// opening tracks the DiskRowSets of a tablet that is being opened, which the budget does not count
// yet. It evicts the keys of the oldest as more are added, because a tablet's keys may exceed the
// node's memory.
type opening struct {
	excess int64         // bytes above KeysBytes
	full   []*diskRowSet // those whose keys are in memory, oldest first
}

func (o *opening) add(d *diskRowSet) {
	o.excess += d.residentBytes()
	for o.full = append(o.full, d); o.excess > 0 && len(o.full) > 0; o.full = o.full[1:] {
		o.excess -= o.full[0].Evict(true)
	}
}

// wantFilter reloads the Bloom filter of d if that is worthwhile. The caller holds turn.
func (t *Tablet) wantFilter(d *diskRowSet) error {
	if _, evicted := d.Evicted(); !evicted || d.lookups.Load()-d.unfiltered < t.manager.filterAfter {
		return nil
	}
	n, err := d.LoadFilter()
	t.scratch.resident += n
	return err
}
