package store

// Which DiskRowSets give up the memory of their keys when it is short, and which get it back.

import (
	"cmp"
	"slices"
)

const (
	// The heat of a DiskRowSet is how many keys were looked for in it. Old ones count less with
	// every tick: half after 44 s.
	heatKept = 1 - 1.0/64
	// Below this heat a DiskRowSet counts as unused.
	coldHeat = 1
	// A Bloom filter is loaded again after so many lookups without it. Each of them reads a block
	// of keys, and a filter is as large as some hundred blocks.
	filterAfter = 256
)

// excess is by how many bytes DiskRowSets exceed KeysBytes.
func (m *Manager) excess() int64 { return m.budget.Usage().Resident - m.options.KeysBytes }

// hotRoom is by how many bytes they may exceed it while keys are looked for in them: by default
// they have five eighths of the memory then. Earlier flushes cost less than a read for each update.
// Merges and reads come first, and so does what is reserved for work.
func (m *Manager) hotRoom() int64 {
	left := m.budget.limit - m.budget.limit/workShare - m.budget.Usage().Lent - m.options.KeysBytes
	return max(0, min(left, m.options.KeysBytes/3*2))
}

// hasRoom tells whether a merge may take n bytes. Keys in the hotRoom would make way for it.
func (m *Manager) hasRoom(n int64) bool {
	return m.budget.hasRoom(n - min(max(m.excess(), 0), m.hotRoom()))
}

// openRowSet is a DiskRowSet of an open tablet.
type openRowSet struct {
	tablet *Tablet
	disk   *diskRowSet
}

// evict makes DiskRowSets give up the memory of their keys while they hold more than KeysBytes;
// those that are in use have hotRoom more. It begins with those in which the fewest keys a row were
// looked for lately; of equal ones with the oldest. Only an unused DiskRowSet gives up its Bloom
// filter, because every lookup without one reads the disk. The manager's goroutine calls it at
// every tick.
func (m *Manager) evict() {
	var all []openRowSet
	for _, t := range m.Tablets() {
		t.mu.RLock()
		disks := t.mu.disks
		t.mu.RUnlock()
		for _, d := range disks {
			asked := d.asked.Load()
			d.heat = d.heat*heatKept + float64(asked-d.askedThen)
			if d.askedThen = asked; d.heat < coldHeat {
				d.heat = 0
			}
			if keys, filter := d.Evicted(); !keys || !filter && d.heat == 0 { // it has something to give up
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
		if freed >= excess || o.disk.heat > 0 && freed >= excess-m.hotRoom() {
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

// evict makes d give up its keys, if it still belongs to the tablet.
func (t *Tablet) evict(d *diskRowSet, filter bool) (freed int64) {
	t.lockTurn()
	if slices.Contains(t.mu.disks, d) {
		freed = d.Evict(filter)
		t.mu.Lock()
		t.mu.resident -= freed
		t.mu.Unlock()
		if filter {
			d.unfiltered = d.asked.Load()
		}
	}
	t.unlockTurn()
	t.manager.budget.add(usage{resident: -freed})
	return freed
}

// missed returns a DiskRowSet whose evicted keys should come back, nil if there is none. Keys go when
// nobody asks for them, at night or at a start. Updates would read a block each for ever after.
func (t *Tablet) missed(s *state) (d *diskRowSet, size int64) {
	for _, d := range s.disks {
		if size, missed := d.KeysMissed(); missed && !d.unreadable && t.manager.excess()+size <= t.manager.hotRoom() {
			return d, size
		}
	}
	return nil, 0
}

// loadKeys reads the keys of d again, while entries are applied. The budget counts them from the
// beginning, so that other tablets do not take the same room.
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

// opening is the DiskRowSets of a tablet that is being opened, which the budget does not count yet. The
// oldest give up their keys as others come: all keys of a tablet may be more than the node's memory.
type opening struct {
	excess int64         // bytes above KeysBytes
	whole  []*diskRowSet // that have their keys, oldest first
}

func (o *opening) add(d *diskRowSet) {
	o.excess += d.residentBytes()
	for o.whole = append(o.whole, d); o.excess > 0 && len(o.whole) > 0; o.whole = o.whole[1:] {
		o.excess -= o.whole[0].Evict(true)
	}
}

// wantFilter loads the Bloom filter of d again if that pays. The caller holds the turn.
func (t *Tablet) wantFilter(d *diskRowSet) error {
	if _, evicted := d.Evicted(); !evicted || d.asked.Load()-d.unfiltered < t.manager.filterAfter {
		return nil
	}
	n, err := d.LoadFilter()
	t.scratch.resident += n
	return err
}
