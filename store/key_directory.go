package store

// The key directory, which finds the DiskRowSets that may contain a key with a single lookup.

import (
	"math/bits"
	"slices"

	"nyala/offsets/assert"
	"nyala/store/batch"
)

// keyDirectory maps a key to the DiskRowSets of a tablet that may contain it. Without it, each new
// key probes the Bloom filter of every DiskRowSet, at one cache miss each and with one false
// positive in eighty, so writes would slow down as the tablet grows. With it, a key costs one cache
// miss per table, and each table holds as many keys as all earlier ones combined.
//
// It has no false negatives. A DiskRowSet counts as listed once all its keys are in the directory,
// and the others are checked through their filters. The directory can therefore be filled during
// writes, and left incomplete when memory is short.
//
// Users must hold the tablet's turn.
type keyDirectory struct {
	tables []*keyTable
}

// keyTable is a hash table of 16-bit slots with linear probing. A slot's upper tagBits come from
// the key's hash, and the rest is the number of a group of DiskRowSets. Zero marks an empty slot.
// The keys themselves stay in the DiskRowSets. About one in sixty absent keys is a false positive.
// Chucky (Dayan, Twitto: SIGMOD 2021) uses a cuckoo filter for the same purpose.
type keyTable struct {
	slots    []uint16
	capacity int // in keys
	used     int
	next     int // the group that the next DiskRowSet joins
	group    [groups][]*diskRowSet
	joined   int              // number of DiskRowSets that ever joined a group
	matches  [groups][]uint32 // scratch: the keys that may be in each group
}

const (
	tagBits   = 9
	groupBits = 16 - tagBits
	groups    = 1<<groupBits - 1 // group number 0 could be confused with an empty slot

	tableLoad        = 0.75    // load factor; an absent key passes 8 others on average
	tableCapacityMin = 1 << 12 // capacity of the smallest table
	listAtLeast      = 4       // minimum number of DiskRowSets; probing fewer filters is cheap
	listRows         = 1 << 15 // minimum number of rows; smaller filters fit in the CPU cache, and a table would be oversized

	listBlocks = 4  // key blocks that are listed at a time, while Apply is blocked
	probeGroup = 64 // keys whose slots are prefetched together, so that their cache misses overlap
	slotBytes  = 2
)

func newKeyTable(capacity int) *keyTable {
	capacity = max(capacity, tableCapacityMin)
	t := &keyTable{slots: make([]uint16, int(float64(capacity)/tableLoad)+1), capacity: capacity}
	writePages(t.slots)
	return t
}

// bytes returns the directory's memory use.
func (d *keyDirectory) bytes() (n int64) {
	if d == nil {
		return 0
	}
	for _, t := range d.tables {
		n += int64(len(t.slots)) * slotBytes
	}
	return n
}

// keys returns the number of keys in the directory.
func (d *keyDirectory) keys() (n int) {
	for _, t := range d.tables {
		n += t.used
	}
	return n
}

// tableFor returns a table with capacity for rows more keys, or nil if a new one is needed.
func (d *keyDirectory) tableFor(rows int) *keyTable {
	if d == nil || len(d.tables) == 0 {
		return nil
	}
	if t := d.tables[len(d.tables)-1]; t.used+rows <= t.capacity {
		return t
	}
	return nil
}

// homeSlot returns the slot at which probing for a hash starts, and the hash's tag.
func (t *keyTable) homeSlot(h uint64) (at int, tag uint16) {
	hi, lo := bits.Mul64(h, uint64(len(t.slots)))
	return int(hi), uint16(lo >> (64 - tagBits))
}

// join assigns a DiskRowSet to a group, before its keys are added.
func (t *keyTable) join(d *diskRowSet) (number uint16) {
	t.group[t.next] = append(t.group[t.next], d)
	t.joined++
	number = uint16(t.next + 1)
	t.next = (t.next + 1) % groups
	return number
}

// add inserts keys of a group into the table.
func (t *keyTable) add(hashes []uint64, number uint16) {
	assert.That(t.used+len(hashes) < len(t.slots), "store: key table: cannot add %d keys to %d in %d slots",
		len(hashes), t.used, len(t.slots))
	for _, h := range hashes {
		at, tag := t.homeSlot(h)
		for t.slots[at] != 0 {
			at++
			if at == len(t.slots) {
				at = 0
			}
		}
		t.slots[at] = tag<<groupBits | number
	}
	t.used += len(hashes)
}

// probeAll fills matches with the keys that may be in each group, ignoring those marked in skip.
func (t *keyTable) probeAll(hashes []uint64, skip []bool) (sum uint64) {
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

// probe records the groups that may contain key.
func (t *keyTable) probe(at int, tag uint16, key uint32) {
	for {
		s := t.slots[at]
		if s == 0 {
			return
		}
		if s>>groupBits == tag {
			g := s&groups - 1
			if a := t.matches[g]; len(a) == 0 || a[len(a)-1] != key { // a key may occur several times
				t.matches[g] = append(a, key)
			}
		}
		at++
		if at == len(t.slots) {
			at = 0
		}
	}
}

// findListed searches the listed DiskRowSets for the keys that no newer rowset contains. The order
// does not matter, because only one version of a key is alive.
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
	x.hash(keys)
	for _, table := range d.tables {
		x.sum += table.probeAll(x.hashes, x.skip)
		for g, matches := range table.matches {
			if len(matches) == 0 {
				continue
			}
			table.matches[g] = matches[:0]
			for _, disk := range table.group[g] {
				if !disk.listed {
					continue
				}
				disk.lookups.Add(int64(len(matches)))
				var err error
				if x.hits, err = disk.LookupSome(keys, x.hashes, matches, x.hits[:0]); err != nil {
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

// unlisted returns the next DiskRowSet to list. It returns nil if there are too few to be
// worthwhile, or if memory is short: half of hotKeyAllowance is left for the keys themselves.
//
// Listing a key costs about as much as two filter probes. A DiskRowSet is therefore listed once it
// has had as many lookups as it has keys. That never happens if new keys lie outside its keyRanges.
func (t *Tablet) unlisted(s *state) *diskRowSet {
	var first *diskRowSet
	n, rows := 0, 0
	for _, d := range s.disks {
		if !d.listing {
			n, rows = n+1, rows+d.Rows()
			if first == nil && (d.lookups.Load() >= int64(d.Rows()) || t.manager.listAlways) {
				first = d
			}
		}
	}
	few := s.directory == nil && (n < t.manager.listAtLeast || rows < listRows && !t.manager.listAlways)
	if first == nil || few || t.manager.excess() > t.manager.hotKeyAllowance()/2 {
		return nil
	}
	return first
}

// list adds the keys of a DiskRowSet to the directory, a few at a time because it blocks Apply. It
// stops if a Restore replaces the directory.
func (t *Tablet) list(s *state, d *diskRowSet) error {
	d.listing = true // even on failure, which would only repeat
	fresh := t.allocTable(s, d)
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

// allocTable allocates a table for the keys of d, unless an existing one has capacity. This is slow
// for large tables, so the caller does not hold turn.
func (t *Tablet) allocTable(s *state, d *diskRowSet) *keyTable {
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

// joinTable returns the table for the keys of d. If fresh is not nil, it is added to the directory
// and used. The caller holds turn.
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

// without returns the directory without the removed DiskRowSets. Their slots remain, so a table is
// dropped once half of its DiskRowSets are removed, and the rest are listed again. It runs on the
// tablet's goroutine, with turn held.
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
