package store

// Finds the DiskRowSets that may have a key by one lookup for all of them.

import (
	"math/bits"
	"slices"

	"nyala/offsets/assert"
	"nyala/store/batch"
)

// keyDirectory says which DiskRowSets of a tablet may have a key. Without it a fresh key asks the
// Bloom filter of every DiskRowSet: a cache miss each, and one in eighty passes in vain. So writes
// would become slower with every stored row. With it a key costs one cache miss for each table, and
// every table holds as many keys as all before it.
//
// It only rules DiskRowSets out that cannot have a key. A DiskRowSet counts as listed once all its
// keys are in it; the others are asked by their filters. So it can be filled while rows are
// written, and is not filled when memory is short.
//
// Whoever uses it holds the tablet's turn.
type keyDirectory struct {
	tables []*keyTable
}

// keyTable is a hash table of 16-bit slots with linear probing. The upper tagBits of a slot are
// from the key's hash, the others are the number of a group of DiskRowSets; 0 is an empty slot. The
// keys themselves are in the DiskRowSets. About one in sixty keys that are not stored is looked up
// in one of them in vain. Chucky (Dayan, Twitto: SIGMOD 2021) has a cuckoo filter in this place.
type keyTable struct {
	slots    []uint16
	capacity int // in keys
	used     int
	next     int // the group that the next DiskRowSet comes to
	group    [groups][]*diskRowSet
	joined   int              // DiskRowSets that ever came to a group
	asked    [groups][]uint32 // keys that may be in this group; scratch
}

const (
	tagBits   = 9
	groupBits = 16 - tagBits
	groups    = 1<<groupBits - 1 // 0 would make a slot look empty

	tableLoad        = 0.75    // keys a slot: a key that is not there passes 8 others on average
	tableCapacityMin = 1 << 12 // of the smallest table
	listAtLeast      = 4       // DiskRowSets that are not listed are asked by their filters; as many as that cost little
	listRows         = 1 << 15 // and the filters of fewer rows are in the processor's caches, while a table would be large for them

	listBlocks = 4  // blocks of keys that are listed while no entry is applied
	probeGroup = 64 // keys whose slots are loaded before one is looked at: their cache misses overlap
	slotBytes  = 2
)

func newKeyTable(capacity int) *keyTable {
	capacity = max(capacity, tableCapacityMin)
	t := &keyTable{slots: make([]uint16, int(float64(capacity)/tableLoad)+1), capacity: capacity}
	writePages(t.slots)
	return t
}

// bytes is the memory that the directory holds.
func (d *keyDirectory) bytes() (n int64) {
	if d == nil {
		return 0
	}
	for _, t := range d.tables {
		n += int64(len(t.slots)) * slotBytes
	}
	return n
}

// keys is how many keys are in it.
func (d *keyDirectory) keys() (n int) {
	for _, t := range d.tables {
		n += t.used
	}
	return n
}

// tableFor returns the table that has room for the keys of a DiskRowSet, or nil if a new one is
// needed.
func (d *keyDirectory) tableFor(rows int) *keyTable {
	if d == nil || len(d.tables) == 0 {
		return nil
	}
	if t := d.tables[len(d.tables)-1]; t.used+rows <= t.capacity {
		return t
	}
	return nil
}

// homeSlot is the slot where the search for a hash begins, and the tag of its slots.
func (t *keyTable) homeSlot(h uint64) (at int, tag uint16) {
	hi, lo := bits.Mul64(h, uint64(len(t.slots)))
	return int(hi), uint16(lo >> (64 - tagBits))
}

// join picks the group of a DiskRowSet whose keys are to be added.
func (t *keyTable) join(d *diskRowSet) (number uint16) {
	t.group[t.next] = append(t.group[t.next], d)
	t.joined++
	number = uint16(t.next + 1)
	t.next = (t.next + 1) % groups
	return number
}

// add puts keys of a group into the table.
func (t *keyTable) add(hashes []uint64, number uint16) {
	assert.That(t.used+len(hashes) < len(t.slots), "store: key table: got %d more keys than the %d that it has, want all to fit into %d slots", len(hashes), t.used, len(t.slots))
	for _, h := range hashes {
		at, tag := t.homeSlot(h)
		for t.slots[at] != 0 {
			if at++; at == len(t.slots) {
				at = 0
			}
		}
		t.slots[at] = tag<<groupBits | number
	}
	t.used += len(hashes)
}

// ask fills asked with the keys that may be in each group, but for those that skip marks.
func (t *keyTable) ask(hashes []uint64, skip []bool) (sum uint64) {
	var at [probeGroup]int
	var tag [probeGroup]uint16
	for from := 0; from < len(hashes); from += probeGroup {
		some := hashes[from:min(from+probeGroup, len(hashes))]
		for i, h := range some {
			at[i], tag[i] = t.homeSlot(h)
			sum += uint64(t.slots[at[i]])
		}
		for i := range some {
			if !skip[from+i] {
				t.probe(at[i], tag[i], uint32(from+i))
			}
		}
	}
	return sum
}

// probe notes the groups that key may be in.
func (t *keyTable) probe(at int, tag uint16, key uint32) {
	for {
		s := t.slots[at]
		if s == 0 {
			return
		}
		if s>>groupBits == tag {
			g := s&groups - 1
			if a := t.asked[g]; len(a) == 0 || a[len(a)-1] != key { // a key may be there several times
				t.asked[g] = append(a, key)
			}
		}
		if at++; at == len(t.slots) {
			at = 0
		}
	}
}

// findListed looks up in the listed DiskRowSets the keys that no newer rowset had. Their order does
// not matter, for only one version of a key is alive.
func (t *Tablet) findListed(b *batch.Batch, keys *batch.Keys) error {
	x, d := &t.scratch, t.mu.directory
	if d == nil {
		return nil
	}
	x.listed.reset()
	for _, disk := range t.mu.disks {
		if disk.listed {
			x.listed.join(disk.ranges)
		}
	}
	if !t.mayHave(x.listed, b) {
		return nil
	}
	for _, table := range d.tables {
		x.sum += table.ask(x.hashes, x.skip)
		for g, asked := range table.asked {
			if len(asked) == 0 {
				continue
			}
			table.asked[g] = asked[:0]
			for _, disk := range table.group[g] {
				if !disk.listed {
					continue
				}
				disk.asked.Add(int64(len(asked)))
				var err error
				if x.hits, err = disk.LookupSome(keys, x.hashes, asked, x.hits[:0]); err != nil {
					return err
				}
				for _, h := range x.hits {
					x.take(int(h.Key), disk, h.Row, h.Count)
				}
			}
		}
	}
	return nil
}

// unlisted returns the DiskRowSet to be listed next. It is nil if there are too few to make it
// worth while, or memory is short: half of the hotRoom is left to the keys themselves.
//
// To list a key costs about as much as to ask two filters. So a DiskRowSet is listed when its
// filter was asked for as many keys as it has. If fresh keys are beyond its ranges (keyRanges),
// that never happens.
func (t *Tablet) unlisted(s *state) *diskRowSet {
	var first *diskRowSet
	n, rows := 0, 0
	for _, d := range s.disks {
		if !d.listing {
			n, rows = n+1, rows+d.Rows()
			if first == nil && (d.asked.Load() >= int64(d.Rows()) || t.manager.listAlways) {
				first = d
			}
		}
	}
	few := s.directory == nil && (n < t.manager.listAtLeast || rows < listRows && !t.manager.listAlways)
	if first == nil || few || t.manager.excess() > t.manager.hotRoom()/2 {
		return nil
	}
	return first
}

// list puts the keys of a DiskRowSet into the directory, a few at a time, because entries wait
// meanwhile. If a Restore has made another directory, it stops.
func (t *Tablet) list(s *state, d *diskRowSet) error {
	d.listing = true // also if it fails: it would only fail again
	fresh := t.tableToBe(s, d)
	var table *keyTable
	var number uint16
	var hashes []uint64
	for block := 0; block < d.KeyBlocks(); {
		var err error
		hashes = hashes[:0]
		for range min(listBlocks, d.KeyBlocks()-block) {
			if hashes, err = d.AppendBlockHashes(hashes, block); err != nil {
				return err
			}
			block++
		}
		t.lockTurn()
		if t.mu.generation != s.generation || t.mu.failed != nil {
			t.unlockTurn()
			return nil
		}
		if table == nil {
			table = t.joinTable(fresh, d)
			number = table.join(d)
		}
		table.add(hashes, number)
		d.listed = block == d.KeyBlocks()
		t.unlockTurn()
	}
	return nil
}

// tableToBe makes a table for the keys of d, unless there is one with room. Large ones take a
// while, so the caller does not hold the turn.
func (t *Tablet) tableToBe(s *state, d *diskRowSet) *keyTable {
	if s.directory.tableFor(d.Rows()) != nil {
		return nil
	}
	listed, waiting := 0, 0
	if s.directory != nil {
		listed = s.directory.keys()
	}
	for _, o := range s.disks {
		if !o.listing || o == d {
			waiting += o.Rows()
		}
	}
	return newKeyTable(max(listed, waiting+waiting/2))
}

// joinTable returns the table for the keys of d, and adds it to the directory if it is fresh. The
// caller holds the turn.
func (t *Tablet) joinTable(fresh *keyTable, d *diskRowSet) *keyTable {
	if fresh == nil {
		return t.mu.directory.tableFor(d.Rows())
	}
	next := &keyDirectory{}
	if t.mu.directory != nil {
		next.tables = slices.Clip(t.mu.directory.tables)
	}
	next.tables = append(next.tables, fresh)
	before := t.mu.usage()
	t.mu.Lock()
	t.mu.resident += int64(len(fresh.slots)) * slotBytes
	t.mu.directory = next
	t.mu.Unlock()
	t.manager.budget.add(t.mu.usage().minus(before))
	return fresh
}

// without returns the directory without DiskRowSets that are gone. Their slots stay, so a table goes
// when half of its DiskRowSets are gone. Those that are left are listed again. The caller holds the
// turn, and is the tablet's goroutine.
func (d *keyDirectory) without(gone []*diskRowSet) *keyDirectory {
	if d == nil {
		return nil
	}
	next := &keyDirectory{}
	for _, t := range d.tables {
		var left []*diskRowSet
		for g := range t.group {
			t.group[g] = slices.DeleteFunc(t.group[g], func(o *diskRowSet) bool { return slices.Contains(gone, o) })
			left = append(left, t.group[g]...)
		}
		if 2*len(left) > t.joined {
			next.tables = append(next.tables, t)
			continue
		}
		for _, o := range left {
			o.listing, o.listed = false, false
		}
	}
	if len(next.tables) == 0 {
		return nil
	}
	return next
}
