package store

// Tablet and its state: one replica's rows.

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// ID names a tablet in the cluster for ever.
type ID uint64

// Spec is what a tablet is of. It comes from the catalog and is the same on every replica.
type Spec struct {
	ID        ID
	Table     string
	Schema    *schema.Schema // that it was made with; columns may have been appended since, the log says which
	Bucket    int
	RangeLow  int64 // of the range column, if HasRange: [RangeLow, RangeHigh)
	RangeHigh int64
	HasRange  bool
	History   time.Duration           // how far back reads may look
	Begin     Timestamp               // every row is younger: reads up to here took place before the tablet was made
	Fences    []offsets.SettingsFloor // the oldest settings versions that it took when it was made
}

// Entry is a committed log entry. The tablet keeps Data for as long as its rows are in memory.
type Entry struct {
	Index, Term uint64
	Membership  bool // Data is opaque: who the members of the group are
	Data        []byte
}

// Fetcher reads a file of the same tablet from another replica, from offset off on.
type Fetcher func(ctx context.Context, name string, off int64) (io.ReadCloser, error)

// Tablet holds one replica's rows: one MemRowSet, frozen ones on their way to disk, and
// DiskRowSets. A row that is alive is in exactly one of them. A reader at T sees the rows with
// birth <= T < death of all of them.
//
// Two goroutines change the state: the one that calls Apply and Restore, and the tablet's own
// (maintain.go), which turns frozen MemRowSets into DiskRowSets. Whoever changes it holds turn. The
// fields of mu change under both turn and mu, so a holder of either may read them; neither is held
// across I/O. turn is a channel and no mutex, because a simulation must see that somebody waits for
// it. Readers come in through Scan, from any goroutine.
//
// The manifest and the final names of files change only under disk, another such channel. The
// tablet's goroutine holds it across I/O while it commits a flush, and so does Restore. The order
// is disk, turn, mu.
type Tablet struct {
	manager *Manager
	spec    Spec
	dir     string
	fs      vfs.FS
	log     *slog.Logger

	turn    chan struct{}
	disk    chan struct{}
	stamped atomic.Int64
	readers atomic.Int32 // that wait in AwaitTimestamp
	scratch scratch      // Apply's
	ahead   int64        // bytes of entries that the log has above the manifest; Expect sets it, the first rows reset it

	manifest *manifestFile   // under disk
	prepared map[string]file // files that Prepare has fetched for a Restore; under disk
	merged   *compactCommand // what the files under compactedName are for; nil: there are none. Under disk

	force     atomic.Bool                        // freeze whatever the size; set when memory is short, reset by step
	overtaken atomic.Pointer[context.CancelFunc] // ends the proposal that proposeOwn waits for
	kick      chan struct{}                      // wakes the tablet's goroutine
	cancel    context.CancelFunc
	done      chan struct{}

	age struct { // of the oldest Write that is in no file; of the tablet's goroutine
		since  time.Time
		freeze uint64 // the Freeze that the MemRowSet began with
	}
	idle         idle                  // of the tablet's goroutine
	noCopiesTo   uint64                // jobs up to this index make their files here; of the tablet's goroutine
	compactFault atomic.Pointer[error] // why the last compaction failed that this replica made; nil: it did not
	quiet        time.Time             // since when nobody has written; under mu
	hash         savedHash
	expects      bool // no row has come since the last Open; under mu

	mu struct {
		sync.RWMutex
		state
		changed chan struct{} // closed and replaced when durable or failed change, and after entries while readers wait
	}
}

// state is everything of a tablet that the log decides, and how far its files have followed.
type state struct {
	schema    *schema.Schema
	mem       *memRowSet
	batches   []memBatch // mem's, as of the last applied entry
	frozen    []*frozenRowSet
	disks     []*diskRowSet // never changed in place: a scan keeps the slice that it took
	directory *keyDirectory // of disks; nil: there are few. Changed under turn alone
	resident  int64         // what disks and directory hold in memory
	ledger    *offsets.Ledger
	progress  progress
	applied   uint64
	term      uint64
	last      Timestamp
	horizon   Timestamp // reads below are refused
	members   []byte
	membersAt uint64

	openness
	pending      []uint64 // Freezes without a Commit, oldest first
	lastFreeze   uint64
	waiting      []waitingCommit // Commits and Compacts that were applied and not carried out, in log order
	committed    uint64          // index of the newest Commit or Compact that was carried out
	durable      Durable
	saved        *manifest // the durable manifest, without its rowsets: those are disks
	writes       int       // Writes that are in no manifest since the last Freeze
	generation   int       // counts Restores
	failed       error
	differs      error // in what this replica differed from the leader at a Commit
	fault        error // why the tablet's goroutine failed last; nil once it succeeds
	damagedFiles []*damagedFile
}

type waitingCommit struct {
	index uint64
	commitCommand
	compact *compactCommand // nil: a Commit
}

// frozenRowSet is a MemRowSet that a Freeze ended, with the tablet's state as of that entry, which
// goes into the manifest when the flush is committed.
type frozenRowSet struct {
	*memRowSet
	schema   *schema.Schema
	freeze   uint64   // index of the Freeze
	manifest manifest // without rowsets
	late     []death  // of rows that died after the Freeze, in order; under turn
	encoded  *encoded // of the tablet's goroutine, as what follows

	copied     bool // the files that the Commit names are here, from another replica
	copyFailed bool // they could not be copied in time
	compared   bool // the checksums of the Commit were compared with this replica's
	same       bool // and those of its rows are the same
}

// diskRowSet is a DiskRowSet of the tablet, and when its rows died.
type diskRowSet struct {
	added
	*rowset.RowSet
	ranges  keyRanges
	deaths  deaths
	asked   atomic.Int64 // how many keys were looked for in it
	listing bool         // its keys are in the directory, or on their way there; of the tablet's goroutine
	listed  bool         // all of them; under turn
	refs    atomic.Int32 // the tablet, and each scan
	gone    func()       // removes the files; called when the last reference goes

	leaving   bool        // a compaction is carrying over the deaths of its rows; under turn, as late
	late      []lateDeath // since then, in order
	truncated Timestamp   // when all that were left died, if that was since then

	heat       float64 // keys that were looked for lately; of the manager's goroutine (evict.go)
	askedThen  int64   // asked, at its last tick
	unfiltered int64   // asked, when its Bloom filter was evicted; under turn
	unreadable bool    // its evicted keys could not be read whole, and no file was mended since; of the tablet's goroutine
}

func (d *diskRowSet) release() {
	if d.refs.Add(-1) > 0 {
		return
	}
	d.RowSet.Close()
	if d.gone != nil {
		d.gone()
	}
}

func releaseAll(disks []*diskRowSet) {
	for _, d := range disks {
		d.release()
	}
}

// openDisk opens the rowset of a manifest.
func openDisk(fsys vfs.FS, dir string, m manifestRowSet) (*diskRowSet, error) {
	r, err := rowset.OpenKnown(fsys, path.Join(dir, baseName(m.id)), m.keys.size, m.keys.hash)
	if err != nil {
		return nil, fmt.Errorf("store: rowset %d: %w", m.id, err)
	}
	d := &diskRowSet{added: m.added, RowSet: r, ranges: rangesOfDisk(r)}
	d.refs.Store(1)
	if uint64(r.Rows()) != m.rows {
		r.Close()
		return nil, fmt.Errorf("store: %s: got %d rows, want %d: %w", path.Join(dir, parquetName(m.id)), r.Rows(), m.rows, rowset.ErrCorrupt)
	}
	for _, k := range m.deaths {
		d.deaths.set(k.row, k.at)
	}
	return d, nil
}

// newTablet makes the state that a manifest describes. It deletes no file.
func newTablet(m *Manager, spec Spec, dir string, f *manifestFile, from *manifest) (*Tablet, error) {
	t := &Tablet{
		manager: m, spec: spec, dir: dir, fs: m.options.FS,
		log:      m.options.Logger.With("tablet", uint64(spec.ID)),
		turn:     make(chan struct{}, 1),
		disk:     make(chan struct{}, 1),
		kick:     make(chan struct{}, 1),
		done:     make(chan struct{}),
		manifest: f,
		prepared: map[string]file{},
	}
	t.mu.changed = make(chan struct{})
	s, err := t.stateOf(from)
	if err != nil {
		return nil, err
	}
	t.mu.state, t.quiet = *s, time.Now()
	return t, nil
}

// stateOf opens what a manifest names. It must describe this tablet.
func (t *Tablet) stateOf(m *manifest) (*state, error) {
	if m.tablet != uint64(t.spec.ID) {
		return nil, fmt.Errorf("store: tablet %d: the manifest is that of tablet %d", t.spec.ID, m.tablet)
	}
	sc := t.spec.Schema
	if m.changed != nil {
		if sc = m.changed; sc.Version <= t.spec.Schema.Version || !sc.At(t.spec.Schema.Version).Equal(t.spec.Schema) {
			return nil, fmt.Errorf("store: tablet %d: the schema of version %d in the manifest does not continue the table's of version %d: %w",
				t.spec.ID, sc.Version, t.spec.Schema.Version, batch.ErrCorrupt)
		}
	}
	s := &state{
		schema: sc, mem: newMemRowSet(sc, 0, &t.manager.pool), ledger: m.ledger.Clone(), applied: m.durable.Index, term: m.durable.Term,
		last: m.timestamp, horizon: m.horizon, members: m.durable.Members, membersAt: m.durable.MembersIndex,
		openness: m.openness, lastFreeze: m.freeze, committed: m.committed, durable: m.durable, saved: m.withoutRowsets(),
	}
	if m.durable.Index > 0 { // else the log brings all that ever happened
		s.progress.since = m.timestamp
	}
	s.mem.flushAt = firstFlush(t.spec.ID, t.manager.options.FlushBytes)
	opened := opening{excess: t.manager.excess()}
	for _, r := range m.rowsets {
		d, err := openDisk(t.fs, t.dir, r)
		if err != nil {
			releaseAll(s.disks)
			return nil, err
		}
		t.guard(d)
		s.disks = append(s.disks, d)
		opened.add(d)
	}
	s.resident = residentBytes(s.disks)
	return s, nil
}

// emptyManifest is that of a tablet that has applied nothing.
func emptyManifest(spec Spec) *manifest {
	m := &manifest{tablet: uint64(spec.ID), schema: spec.Schema.Version, timestamp: spec.Begin, ledger: &offsets.Ledger{}}
	for _, f := range spec.Fences {
		m.ledger.RaiseFloor(f)
	}
	return m
}

// removeGarbage deletes every file of the tablet's directory that keep does not name.
func (m *Manager) removeGarbage(dir string, keep map[string]file) error {
	fsys := m.options.FS
	names, err := fsys.List(dir)
	if err != nil {
		return fmt.Errorf("store: %w", err)
	}
	for _, name := range names {
		if _, ok := keep[name]; ok || name == manifestName {
			continue
		}
		m.reached(GarbageFound)
		if err := fsys.Remove(path.Join(dir, name)); err != nil {
			return fmt.Errorf("store: garbage: %w", err)
		}
	}
	return nil
}

// stateNow is a copy of the state. What it points to may go on changing.
func (t *Tablet) stateNow() state {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mu.state
}

func (t *Tablet) lockTurn()   { t.turn <- struct{}{} }
func (t *Tablet) unlockTurn() { <-t.turn }
func (t *Tablet) lockDisk()   { t.disk <- struct{}{} }
func (t *Tablet) unlockDisk() { <-t.disk }

// Expect says how many bytes of entries the log has that are to be applied again. The caller does
// so before the first Apply.
func (t *Tablet) Expect(bytes int64) { t.ahead = bytes }

// Spec is what the tablet is of.
func (t *Tablet) Spec() Spec { return t.spec }

// Schema is the table's, with the columns that the log has appended so far.
func (t *Tablet) Schema() *schema.Schema {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mu.schema
}

// changed is s, or nil if it is the schema that the tablet was made with.
func (t *Tablet) changed(s *schema.Schema) *schema.Schema {
	if s == t.spec.Schema {
		return nil
	}
	return s
}

// LastTimestamp is that of the last entry applied: everything at or below it is final.
func (t *Tablet) LastTimestamp() Timestamp {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mu.last
}

// AwaitTimestamp returns when LastTimestamp is at least at, or when the tablet has failed.
func (t *Tablet) AwaitTimestamp(ctx context.Context, at Timestamp) error {
	t.readers.Add(1)
	defer t.readers.Add(-1)
	return t.awaitState(ctx, func(s *state) bool { return s.last >= at })
}

// Horizon is the oldest time that can be read.
func (t *Tablet) Horizon() Timestamp {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mu.horizon
}

// Ledger is a copy of where each source stands.
func (t *Tablet) Ledger() *offsets.Ledger {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mu.ledger.Clone()
}

// Durable is how far the tablet is on disk.
func (t *Tablet) Durable() Durable {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mu.durable
}

// Manifest is the durable manifest.
func (t *Tablet) Manifest() (Durable, []byte, error) {
	s := t.stateNow()
	return s.durable, s.manifestBody(), nil
}

// Err is why the tablet has stopped applying, nil if it has not.
func (t *Tablet) Err() error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mu.failed
}

// notifyLocked wakes whoever waits in awaitState.
func (t *Tablet) notifyLocked() {
	close(t.mu.changed)
	t.mu.changed = make(chan struct{})
}

// wake lets the tablet's goroutine look for work.
func (t *Tablet) wake() {
	select {
	case t.kick <- struct{}{}:
	default:
	}
}

// usage is the memory of s that the budget counts.
func (s *state) usage() usage {
	u := usage{s.mem.base + s.mem.bytes.Load(), s.resident}
	for _, f := range s.frozen {
		u.rows += f.base + f.bytes.Load()
	}
	return u
}

// residentBytes is what DiskRowSets hold in memory for as long as they are open.
func residentBytes(disks []*diskRowSet) (n int64) {
	for _, d := range disks {
		n += d.residentBytes()
	}
	return n
}

func (d *diskRowSet) residentBytes() int64 {
	return d.MemoryBytes() + d.deaths.bytes.Load()
}
