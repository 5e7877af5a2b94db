package wal

// GroupLog: the log and the stable values of one group.

import (
	"fmt"
	"maps"
	"slices"
	"sort"

	"nyala/internal/wait"
	"nyala/offsets/assert"
)

// GroupLog is the log and the stable values of one group. Its methods are safe for concurrent use,
// and writes take effect in call order.
type GroupLog struct {
	wal *WAL
	id  uint64

	// The durable state, guarded by WAL.mu. Entries below first were removed, and are kept until the
	// record of their removal is durable.
	first, next uint64 // [first, next) can be read
	base        uint64 // index of entries[0]
	entries     []position
	values      map[string][]byte
	state       *segment // holds the group's newest state record; nil if there is none
	stateAt     extent   // of that record
	dropped     bool
	dropSegment uint64 // the segment in which it was dropped; older ones may still have its records
	dirty       bool   // it is listed in WAL.mu.dirty

	// The state that will be durable after the current drain. Owned by the writer.
	planned      groupState
	statePlanned bool // the current drain contains the group's state
}

// position is where an entry is in the files.
type position struct {
	segment *segment
	offset  int64
	size    int32   // at most recordBytesMax
	kind    uint8   // Record.Kind
	cached  *cached // nil if it must be read from disk
}

// Append writes entries and returns when they are durable. The first must follow the log's last
// entry; see TruncateAfter and Reset. In a log that never had an entry, any index is allowed.
func (g *GroupLog) Append(records []Record) error {
	if len(records) == 0 {
		return nil
	}
	r := &request{group: g, kind: appendRequest, records: records, sums: make([]uint32, len(records))}
	for i := range records {
		if want := records[0].Index + uint64(i); records[i].Index != want {
			return fmt.Errorf("wal: group %d: append %d, want %d", g.id, records[i].Index, want)
		}
		if recordSize(&records[i]) > recordBytesMax {
			return fmt.Errorf("wal: group %d: append %d: %d bytes, want at most %d",
				g.id, records[i].Index, recordSize(&records[i]), recordBytesMax)
		}
		// Callers compute checksums in parallel, which the single writer could not.
		r.sums[i] = payloadCRC(&records[i])
	}
	return g.wal.do(r)
}

// TruncateAfter removes the entries above index, and returns when that is durable.
func (g *GroupLog) TruncateAfter(index uint64) error {
	return g.wal.do(&request{group: g, kind: truncateRequest, index: index})
}

// Reset removes all entries, and returns when that is durable. The next entry must have index
// first.
func (g *GroupLog) Reset(first uint64) error {
	return g.wal.do(&request{group: g, kind: resetRequest, index: first})
}

// Set stores a value, and returns when it is durable. A nil value removes the key.
func (g *GroupLog) Set(key string, value []byte) error {
	return g.wal.do(&request{group: g, kind: setRequest, key: key, value: slices.Clone(value)})
}

// Value returns what Set stored, or nil. The caller must not modify it.
func (g *GroupLog) Value(key string) []byte {
	g.wal.mu.Lock()
	defer g.wal.mu.Unlock()
	return g.values[key]
}

// Drop removes a group's entries and values, and returns when that is durable. The id may be reused
// for a new group.
func (w *WAL) Drop(id uint64) error {
	return w.do(&request{group: w.Group(id), kind: dropRequest})
}

// CutBelow truncates the entries below index, which may be all of them. The truncation is visible
// immediately, but becomes durable only with the next write, so entries may reappear after a crash.
// A large truncation starts that write, so that an idle log does not read them again.
func (g *GroupLog) CutBelow(index uint64) error {
	w := g.wal
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.mu.err != nil {
		return w.mu.err
	}
	index = min(index, g.next)
	if index <= g.first {
		return nil
	}
	for i := g.first; i < index; i++ {
		p := &g.entries[i-g.base]
		w.mu.cache.remove(p.cached)
		p.cached = nil
		w.mu.unrecorded += readCost(int64(p.size))
	}
	g.first = index
	w.markLocked(g)
	if w.mu.unrecorded >= w.opts.indexBytes {
		wait.Signal(w.wake)
	}
	return nil
}

// markLocked schedules the group's state for the next drain.
func (w *WAL) markLocked(g *GroupLog) {
	if !g.dirty {
		g.dirty = true
		w.mu.dirty = append(w.mu.dirty, g)
	}
}

// First returns the index of the first entry, 0 when the log is empty.
func (g *GroupLog) First() uint64 {
	g.wal.mu.Lock()
	defer g.wal.mu.Unlock()
	if g.first == g.next {
		return 0
	}
	return g.first
}

// Last returns the index of the last entry, 0 when the log is empty.
func (g *GroupLog) Last() uint64 {
	g.wal.mu.Lock()
	defer g.wal.mu.Unlock()
	if g.first == g.next {
		return 0
	}
	return g.next - 1
}

// Next returns the index that the next entry must have, or 0 if any is allowed.
func (g *GroupLog) Next() uint64 {
	g.wal.mu.Lock()
	defer g.wal.mu.Unlock()
	return g.next
}

// Get returns an entry, from the cache or from disk. It returns ErrNotFound unwrapped.
func (g *GroupLog) Get(index uint64) (Record, error) {
	p, ok := g.find(index)
	if !ok {
		return Record{}, ErrNotFound
	}
	if p.cached != nil {
		return p.cached.record, nil
	}
	r, err := g.read(p, index)
	if err == nil {
		return r, nil
	}
	// The entry may have been removed, and its file recycled, during the read.
	if again, ok := g.find(index); !ok || again.segment != p.segment || again.offset != p.offset {
		return Record{}, ErrNotFound
	}
	return Record{}, err
}

// Kind returns an entry's kind, which is known without reading the entry.
func (g *GroupLog) Kind(index uint64) (kind uint8, ok bool) {
	p, ok := g.find(index)
	return p.kind, ok
}

// Bytes returns the size on disk of the entries starting at index.
func (g *GroupLog) Bytes(index uint64) (n int64) {
	g.wal.mu.Lock()
	defer g.wal.mu.Unlock()
	for i := max(index, g.first); i < g.next; i++ {
		n += int64(g.entries[i-g.base].size)
	}
	return n
}

// Occupied returns the number and size of the segments that have the entries in [first, end).
func (g *GroupLog) Occupied(first, end uint64) (segments int, bytes int64) {
	g.wal.mu.Lock()
	defer g.wal.mu.Unlock()
	first, end = max(first, g.first), min(end, g.next)
	for first < end {
		rest := g.entries[first-g.base : end-g.base]
		in := rest[0].segment
		segments++
		bytes += in.end
		first += uint64(sort.Search(len(rest), func(i int) bool { return rest[i].segment != in }))
	}
	return segments, bytes
}

// Reach returns the last index such that the entries from index up to it fit in the given bytes.
// The result is at least index.
func (g *GroupLog) Reach(index uint64, bytes int64) uint64 {
	g.wal.mu.Lock()
	defer g.wal.mu.Unlock()
	last := index
	for i := max(index, g.first); i < g.next; i++ {
		bytes -= int64(g.entries[i-g.base].size)
		if bytes < 0 {
			break
		}
		last = i
	}
	return last
}

func (g *GroupLog) find(index uint64) (position, bool) {
	g.wal.mu.Lock()
	defer g.wal.mu.Unlock()
	if index < g.first || index >= g.next {
		return position{}, false
	}
	return g.entries[index-g.base], true
}

// read reads an entry from its file. Header and data share one buffer, so the data is 8-byte
// aligned in memory, as it is in the file.
func (g *GroupLog) read(p position, index uint64) (Record, error) {
	b := make([]byte, p.size)
	if n, err := p.segment.slot.file.ReadAt(b, p.offset); n < len(b) {
		return Record{}, fmt.Errorf("wal: group %d: read %d from %s at %d: %w", g.id, index, p.segment.slot.name, p.offset, err)
	}
	r, err := parseRecord(b, p.segment.seed)
	if err == nil && (r.typ != entryRecord || r.group != g.id || r.Index != index) {
		err = fmt.Errorf("entry %d of group %d, want %d of %d", r.Index, r.group, index, g.id)
	}
	if err != nil {
		return Record{}, Problem{File: p.segment.slot.name, Offset: p.offset, Text: err.Error()}
	}
	return r.Record, nil
}

// appendLocked adds an entry after the last one.
func (g *GroupLog) appendLocked(r Record, p position) {
	assert.That(g.next == 0 || r.Index == g.next, "wal: group %d: append %d, want %d", g.id, r.Index, g.next)
	if g.next == 0 {
		g.first = r.Index
	}
	if len(g.entries) == 0 {
		g.base = r.Index
	}
	p.segment.refs++
	g.entries = append(g.entries, p)
	g.next = r.Index + 1
	g.dropped = false
}

// truncateLocked removes the entries at and above next.
func (g *GroupLog) truncateLocked(next uint64) {
	for len(g.entries) > 0 && g.next > next {
		last := len(g.entries) - 1
		g.forgetLocked(&g.entries[last])
		g.entries = g.entries[:last]
		g.next--
	}
	g.next = next
	g.first = min(g.first, next)
}

// releaseLocked forgets the entries below first, which must have been removed.
func (g *GroupLog) releaseLocked(first uint64) {
	n := 0
	for n < len(g.entries) && g.base+uint64(n) < first {
		g.forgetLocked(&g.entries[n])
		n++
	}
	g.base += uint64(n)
	g.entries = g.entries[n:]
	if n > 0 && cap(g.entries) > 64 && len(g.entries) < cap(g.entries)/4 {
		g.entries = slices.Clone(g.entries)
	}
}

func (g *GroupLog) forgetLocked(p *position) {
	g.wal.mu.cache.remove(p.cached)
	g.wal.mu.unindexed += readCost(int64(p.size))
	p.segment.refs--
	*p = position{}
}

// setStateLocked applies a state that is durable in seg. A later CutBelow may have moved first past
// the state's. That is kept, unless reset discards the old log.
func (g *GroupLog) setStateLocked(s groupState, seg *segment, reset bool) {
	if reset || s.dropped {
		g.truncateLocked(0)
		g.entries = nil
		g.first = s.first
		g.next = s.next
	} else {
		g.truncateLocked(min(g.next, s.next))
		g.first = min(max(g.first, s.first), s.next)
		g.next = s.next
		g.releaseLocked(s.first)
	}
	g.values = s.values
	g.moveStateLocked(seg)
	if s.dropped && !g.dropped {
		g.dropSegment = seg.number
	}
	g.dropped = s.dropped
}

// moveStateLocked records seg, which may be nil, as the segment that holds the group's state.
func (g *GroupLog) moveStateLocked(seg *segment) {
	if g.state != nil {
		g.wal.mu.unindexed += readCost(int64(g.stateAt.size))
		g.state.refs--
		g.state.states--
	}
	g.state = seg
	if seg != nil {
		seg.refs++
		seg.states++
	}
}

// withValue returns a copy of values with one key changed.
func withValue(values map[string][]byte, key string, value []byte) map[string][]byte {
	values = maps.Clone(values)
	if values == nil {
		values = map[string][]byte{}
	}
	if value == nil {
		delete(values, key)
	} else {
		values[key] = value
	}
	return values
}
