package wal

// WAL: options, open, close, statistics, pins.

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"nyala/internal/wait"
	"nyala/store/vfs"
)

var (
	// ErrNotFound means that a log has no entry at that index. It is never wrapped, because raft
	// compares it with ==.
	ErrNotFound = errors.New("wal: no such entry")
	// ErrCorrupt means that synced data was lost or modified. It is wrapped by a Problem, which
	// names the file and the offset.
	ErrCorrupt = errors.New("wal: corrupt")
	// ErrDeadline means that a write or sync took longer than WriteTimeout. The log is poisoned.
	ErrDeadline = errors.New("wal: the disk did not respond in time")
	// ErrClosed is returned by a closed log.
	ErrClosed = errors.New("wal: closed")

	errVersion = vfs.ErrNewerFormat
)

// Record is one log entry. The log retains its slices after Append and shares them with all callers
// of Get, so they must not be modified.
type Record struct {
	Index, Term uint64
	Kind        uint8
	Data        []byte
	Extensions  []byte
	AppendedAt  int64 // the caller's own clock reading
}

// Options of a log. The zero value of a field means its default.
type Options struct {
	SegmentBytes  int64 // size of a segment, a multiple of 4096; 0 means 64 MiB
	SpareSegments int   // free segments to keep; 0 means 4 or the recent peak; negative means none
	CacheBytes    int64 // cache for the newest entries of all groups; 0 means 64 MiB; negative disables it
	DrainBytes    int64 // maximum size of a write, except for one larger record; 0 means 8 MiB

	WriteTimeout time.Duration // timeout of a write and its sync; 0 means 1s; negative disables it
	PageCache    bool          // never sync: acknowledged entries survive a process crash, but not a power failure

	// These are called on the log's goroutines, and must be fast.
	OnSync    func(took time.Duration, bytes int64) // after each write and its sync
	SlowWrite time.Duration                         // OnSlow is called when a write has taken this long; 0 means never
	OnSlow    func()                                // may be called just after the write has ended
	OnFailed  func(err error)                       // once, when the log failed, before any caller gets the error

	Reached func(Point)   // called at each failpoint; only tests set it
	Salt    func() uint64 // returns the salt for a segment; nil means random

	sparesFollow bool          // SpareSegments is a minimum, which grows with demand
	fullPause    time.Duration // defaults to the constant; tests shorten it
	indexBytes   int64         // a new index is written once it saves this much; tests lower it
}

func (o *Options) setDefaults() {
	o.SegmentBytes = cmp.Or(o.SegmentBytes, 64<<20)
	o.sparesFollow = o.SpareSegments == 0
	o.SpareSegments = max(0, cmp.Or(o.SpareSegments, 4))
	o.CacheBytes = max(0, cmp.Or(o.CacheBytes, 64<<20))
	o.DrainBytes = cmp.Or(o.DrainBytes, 8<<20)
	o.WriteTimeout = cmp.Or(o.WriteTimeout, time.Second)
	o.fullPause = cmp.Or(o.fullPause, fullPause)
	o.indexBytes = cmp.Or(o.indexBytes, max(o.SegmentBytes/32, 64*pageSize))
	if o.Salt == nil {
		o.Salt = randomSalt
	}
}

func randomSalt() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return binary.LittleEndian.Uint64(b[:])
}

func (o *Options) validate() error {
	var faults []error
	if o.SegmentBytes < 4*pageSize || o.SegmentBytes%pageSize != 0 || o.SegmentBytes > recordBytesMax {
		faults = append(faults, fmt.Errorf("wal: options: segment bytes %d, want a multiple of %d from %d to %d",
			o.SegmentBytes, pageSize, 4*pageSize, recordBytesMax))
	}
	if o.DrainBytes < 0 || o.DrainBytes > recordBytesMax {
		faults = append(faults, fmt.Errorf("wal: options: drain bytes %d, want up to %d", o.DrainBytes, recordBytesMax))
	}
	return errors.Join(faults...)
}

// WAL is a node's write-ahead log. It stores the logs of all groups in one sequence of segments, so
// that one sync serves all of them.
//
// The writer goroutine takes the queued requests, writes them as one drain, syncs once, and
// acknowledges them. New requests queue in the meantime, so a slower disk gets larger drains. A log
// per group would need a sync per group, and N concurrent syncs cost the disk about as much as N
// sequential ones.
//
// Invariants:
//   - A drain is written only after the previous one was synced (except with PageCache). So a valid
//     drain proves that everything before it was durable, and only the last one can be torn.
//   - Everything in a group's index is durable. The index is updated after the file, never before.
//   - A segment's file is reused only after a later header that no longer lists it was synced. So
//     after any crash, the newest readable header lists only files that have not been overwritten.
//   - Nothing is written after a write or sync has failed or hung: the file's state is unknown, and
//     a successful second sync would prove nothing. A full disk is the exception; see awaitSpace.
type WAL struct {
	fs   vfs.FS
	dir  string
	opts Options

	wake          chan struct{} // for the writer: there is something to write
	recycleWanted chan struct{} // for the recycler: there is something to prepare or remove
	closing       chan struct{} // closed by Close
	written       chan struct{} // closed when the writer has ended
	recyclerDone  chan struct{} // closed when the recycler has ended
	hurry         chan struct{} // closed by Hurry
	writer        writer        // owned by the writer goroutine
	mu            struct {      // never held across I/O, a channel or a callback
		sync.Mutex
		err       error // the error that poisoned the log; never changes once set
		closed    bool
		queue     []*request // bounded, because each sender waits for its result
		inflight  []*request // taken by the writer, but not acknowledged yet
		groups    map[uint64]*GroupLog
		dirty     []*GroupLog // groups whose state the next drain must write
		segments  []*segment  // by number; the last one is written to
		spares    []*slot     // ready to become a segment
		freed     []*slot     // for the recycler to recycle or remove
		usage     usage
		retired   uint64   // files up to this number are removed instead of recycled; set by Retire
		orphans   []string // files whose removal has failed
		nextSlot  uint64   // number of the newest file
		durable   uint64   // sequence of the last drain that is known to be synced
		syncFirst bool     // sync before reusing freed: with PageCache, the header that freed it is not durable
		cache     cache
		stats     Stats

		unindexed  int64 // readCost of the unneeded records that Open would read; reset by newIndex
		unrecorded int64 // readCost of the entries that CutBelow has removed since the last drain
	}
	hurryOnce sync.Once
}

// segment is one use of a slot as part of the log.
type segment struct {
	identity
	seed  uint32
	slot  *slot
	first uint64 // sequence of its first drain

	// The rest is guarded by WAL.mu.
	end    int64  // offset of the next drain
	last   uint64 // sequence of its last drain; first-1 when it has none
	refs   int    // number of live entries and states in it
	states int    // how many of refs are states, which can be rewritten elsewhere

	lastOffset int64 // offset of the last drain, or 0; only used for the newest segment
}

// Stats holds counters since Open, and current sizes.
type Stats struct {
	Syncs      int64 // also counts writes without a sync when PageCache is set
	Records    int64
	Bytes      int64 // written to segments, with headers and padding
	Segments   int   // live segments
	Spares     int   // free files
	LogBytes   int64 // size of the live segments
	CacheBytes int64
	Groups     int
	FreeBytes  int64 // size of the files that are free, or that the next segment will free
	SpareError error // why the last attempt to create or remove a spare file failed
	Full       error // non-nil while the log waits for disk space
}

// Pin describes the segments that a group keeps from being recycled.
type Pin struct {
	Group   uint64
	Segment uint64 // the oldest segment that has an entry of the group
	First   uint64 // index of the group's first entry
	Bytes   int64  // size of that and all later segments: the most that a truncation could free
}

// Open opens the log in a directory, or creates it. It reads and verifies every live record. An
// error that wraps ErrCorrupt means that durable data was lost.
func Open(fsys vfs.FS, dir string, opts Options) (*WAL, error) {
	opts.setDefaults()
	if err := opts.validate(); err != nil {
		return nil, err
	}
	w := &WAL{
		fs: fsys, dir: dir, opts: opts,
		wake: make(chan struct{}, 1), recycleWanted: make(chan struct{}, 1), closing: make(chan struct{}),
		written: make(chan struct{}), recyclerDone: make(chan struct{}), hurry: make(chan struct{}),
	}
	w.mu.groups = map[uint64]*GroupLog{}
	w.mu.cache.limit = opts.CacheBytes
	if err := w.recover(); err != nil {
		w.closeFiles()
		return nil, err
	}
	go w.write()
	go w.runRecycler()
	return w, nil
}

// Group returns a group's log, an empty one if it was never used.
func (w *WAL) Group(id uint64) *GroupLog {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.groupLocked(id)
}

func (w *WAL) groupLocked(id uint64) *GroupLog {
	g := w.mu.groups[id]
	if g == nil {
		g = &GroupLog{wal: w, id: id}
		w.mu.groups[id] = g
	}
	return g
}

// Groups returns the sorted ids of all groups that have data in the log.
func (w *WAL) Groups() []uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(w.mu.groups)), func(id uint64) bool {
		g := w.mu.groups[id]
		return g.dropped || (g.state == nil && len(g.entries) == 0)
	})
}

// Err returns why the log is no longer writable, or nil.
func (w *WAL) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mu.err
}

// Sequences returns the sequence numbers of the last write and of the last synced write. They
// differ only with PageCache. The second never decreases, even after a crash.
func (w *WAL) Sequences() (written, synced uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := len(w.mu.segments); n > 0 {
		written = w.mu.segments[n-1].last
	}
	return max(written, w.mu.durable), w.mu.durable
}

// SyncSoon schedules a background sync of all writes. Without PageCache they are already synced.
func (w *WAL) SyncSoon() {
	w.mu.Lock()
	w.mu.syncFirst = w.opts.PageCache
	w.mu.Unlock()
	wait.Signal(w.recycleWanted)
}

// Pins returns the pin of each group that has entries, oldest segment first.
func (w *WAL) Pins() []Pin {
	w.mu.Lock()
	defer w.mu.Unlock()
	var pins []Pin
	for id, g := range w.mu.groups {
		if g.first >= g.next {
			continue
		}
		pin := Pin{Group: id, Segment: g.entries[g.first-g.base].segment.number, First: g.first}
		for _, s := range w.mu.segments {
			if s.number >= pin.Segment {
				pin.Bytes += s.end
			}
		}
		pins = append(pins, pin)
	}
	slices.SortFunc(pins, func(a, b Pin) int {
		return cmp.Or(cmp.Compare(a.Segment, b.Segment), cmp.Compare(a.Group, b.Group))
	})
	return pins
}

// Stats returns the counters.
func (w *WAL) Stats() Stats {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.mu.stats
	s.Segments = len(w.mu.segments)
	s.Spares = len(w.mu.spares) + len(w.mu.freed)
	s.FreeBytes = int64(s.Spares) * w.opts.SegmentBytes
	for _, seg := range w.mu.segments {
		s.LogBytes += seg.end
		if seg.refs == seg.states && seg != w.mu.segments[len(w.mu.segments)-1] {
			s.FreeBytes += w.opts.SegmentBytes
		}
	}
	s.CacheBytes = w.mu.cache.bytes
	s.Groups = len(w.mu.groups)
	return s
}

// Close writes the queued requests, stops the goroutines and closes the files. If the disk hangs,
// Close gives up after twice WriteTimeout, abandons the blocked goroutine, and returns an error.
func (w *WAL) Close() error {
	w.mu.Lock()
	if w.mu.closed {
		w.mu.Unlock()
		return ErrClosed
	}
	w.mu.closed = true
	w.mu.Unlock()
	w.Hurry()
	close(w.closing)

	var limit <-chan time.Time
	if w.opts.WriteTimeout > 0 {
		limit = time.After(2 * w.opts.WriteTimeout)
	}
	for _, ended := range []chan struct{}{w.written, w.recyclerDone} {
		select {
		case <-ended:
		case <-limit:
			return fmt.Errorf("wal: close %s: the disk still hangs: %w", w.dir, ErrDeadline)
		}
	}
	w.closeFiles()
	return w.Err()
}

// closeFiles runs once no goroutine uses the files. All relevant data was synced, so it ignores
// close errors.
func (w *WAL) closeFiles() {
	w.mu.Lock()
	slots := slices.Concat(w.mu.spares, w.mu.freed, w.writer.quarantine)
	for _, s := range w.mu.segments {
		slots = append(slots, s.slot)
	}
	w.mu.Unlock()
	for _, s := range slots {
		s.close()
	}
}

// poison fails all pending and future requests with err.
func (w *WAL) poison(err error) {
	w.mu.Lock()
	first := w.mu.err == nil
	if first {
		w.mu.err = err
	}
	w.mu.Unlock()
	if first && w.opts.OnFailed != nil {
		w.opts.OnFailed(err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failLocked(w.mu.err)
}

func (w *WAL) failLocked(err error) {
	for _, r := range append(w.mu.inflight, w.mu.queue...) {
		r.answer(err)
	}
	w.mu.inflight, w.mu.queue = nil, nil
}
