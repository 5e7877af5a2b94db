package store

// Manager: all tablets of a node, workers, flushes when memory is short.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"nyala/internal/wait"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// ManagerOptions say how the tablets of a node are kept.
type ManagerOptions struct {
	FS          vfs.FS
	Dir         string           // each tablet has a directory below
	Home        func(ID) string  // or below this one, which stays the same while it has files; nil: Dir
	RefillRate  int64            // bytes a second that new and damaged replicas copy together; 0: no limit
	Replica     string           // the node's name: it decides which flushes this replica encodes to compare them
	MemoryBytes int64            // of the Budget; 0 means 1 GiB
	KeysBytes   int64            // of it: above that unused DiskRowSets give up their keys; 0 means three eighths
	FlushBytes  int64            // a MemRowSet of this size is flushed; 0 means 64 MiB, at most an eighth of MemoryBytes
	FlushAge    time.Duration    // or of this age, so that the log can be cut; 0 means 2 minutes
	Workers     int              // flushes that are encoded at once; 0 means half of the processors
	Now         func() time.Time // what is stamped on entries: it may jump; ages are measured without it. nil means time.Now

	Propose  func(ctx context.Context, id ID, entry []byte) ([]byte, error) // through the tablet's log; answers what Apply returned
	IsLeader func(id ID) bool
	Fetch    func(ctx context.Context, id ID, name string, off int64) (io.ReadCloser, error) // from any healthy peer
	Manifest func(ctx context.Context, id ID, least uint64) ([]byte, error)                  // of a healthy peer whose durable index is at least this
	Durable  func(id ID)                                                                     // called when a flush is committed: the log may be cut
	Failed   func(id ID)                                                                     // called when a tablet has stopped applying; must be quick
	Passed   func(id ID, index uint64) (last, term uint64)                                   // the last entry of the log such that the tablet is given none between index and it, and its term; nil: the log has nothing but what it is given
	Merged   func(took time.Duration)                                                        // called when this node has merged files; must be quick
	Merges   func() bool                                                                     // whether all nodes of the cluster know merges, and manifests without a Freeze; nil: they do
	Changes  func() bool                                                                     // whether all nodes of the cluster know manifest files with changes (manifest_changes.go); nil: they do
	Held     func() Timestamp                                                                // the earliest time that a long read needs, 0 if there is none; nil: there never is
	Asleep   func() map[ID]func() (*Tablet, error)                                           // tablets that sleep, and how to open them; nil: none does
	Logger   *slog.Logger
	Reached  func(Point) // called at each step; only tests set it

	// Attempted is told how each attempt at background work ended (work.go). It must be quick, and may be nil.
	Attempted func(work string, id ID, err error)
}

// fill checks the options and sets those that are zero to their defaults.
func (o *ManagerOptions) fill() error {
	if o.FS == nil || o.Dir == "" {
		return errors.New("store: options without a file system or a directory")
	}
	if o.MemoryBytes < 0 || o.KeysBytes < 0 || o.FlushBytes < 0 || o.FlushAge < 0 || o.Workers < 0 {
		return fmt.Errorf("store: got %d bytes of memory, %d of them for keys, flushes at %d bytes or %s, %d workers: want no negative number", o.MemoryBytes, o.KeysBytes, o.FlushBytes, o.FlushAge, o.Workers)
	}
	if o.MemoryBytes == 0 {
		o.MemoryBytes = 1 << 30
	}
	if o.KeysBytes == 0 {
		o.KeysBytes = o.MemoryBytes / 8 * 3
	}
	if o.FlushBytes == 0 {
		o.FlushBytes = min(64<<20, o.MemoryBytes/8)
	}
	if o.FlushAge == 0 {
		o.FlushAge = 2 * time.Minute
	}
	if o.Workers == 0 {
		o.Workers = max(1, runtime.GOMAXPROCS(0)/2) // fewer make fresh rows readable sooner, but cost up to 9 % of the throughput
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if dir := o.Dir; o.Home == nil {
		o.Home = func(ID) string { return dir }
	}
	if o.Merges == nil {
		o.Merges = func() bool { return true }
	}
	if o.Changes == nil {
		o.Changes = func() bool { return true }
	}
	if o.Held == nil {
		o.Held = func() Timestamp { return 0 }
	}
	if o.Asleep == nil {
		o.Asleep = func() map[ID]func() (*Tablet, error) { return nil }
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return nil
}

// Manager owns the tablets of a node: their memory budget, the workers that encode flushes, and the
// choice of what is flushed when memory is short. It has one goroutine that ticks and one that
// scrubs; each open tablet has its own. Close waits for all.
type Manager struct {
	options ManagerOptions
	budget  *Budget
	workers chan *worker  // as many as may encode at once
	copies  chan struct{} // and flushes that are being copied
	merges  chan struct{} // holds an element while files are merged: one compaction at a time
	again   atomic.Int64  // bytes of DiskRowSets that took the place of others
	copied  atomic.Int64  // bytes that refill got from other nodes
	reused  atomic.Int64  // and from spare files
	cancel  context.CancelFunc
	done    chan struct{}
	mu      struct {
		sync.Mutex
		tablets  map[ID]*Tablet // nil: being opened
		closed   bool
		spares   map[ID]string // directories of spare files
		refillAt time.Time     // when what refill has copied is within the rate
	}
	pool        memoryPool
	replaced    replacedRowSets
	leaving     leavingFiles
	listAtLeast int   // DiskRowSets of a tablet before their keys are listed (keyDirectory)
	listAlways  bool  // also those of which little was asked; only tests set it
	filterAfter int64 // keys that are looked for without a Bloom filter before it is loaded again

	largeEntries atomic.Int64 // applied so far, of queuedBytes or more; merges make way while it rises
}

// tick is how often tablets look at their age.
const tick = time.Second

// pressurePause is the least time between two searches for the largest MemRowSet.
const pressurePause = 2 * time.Millisecond

// NewManager makes a Manager without tablets.
func NewManager(o ManagerOptions) (*Manager, error) {
	if err := o.fill(); err != nil {
		return nil, err
	}
	if err := vfs.MakeDir(o.FS, o.Dir); err != nil {
		return nil, fmt.Errorf("store: %w", err)
	}
	m := &Manager{options: o, budget: newBudget(o.MemoryBytes), workers: make(chan *worker, o.Workers),
		copies: make(chan struct{}, copiesMax), merges: make(chan struct{}, 1), done: make(chan struct{}), listAtLeast: listAtLeast, filterAfter: filterAfter}
	for range o.Workers {
		m.workers <- &worker{}
	}
	m.pool.limit = o.MemoryBytes / poolShare
	m.mu.tablets, m.mu.spares = map[ID]*Tablet{}, map[ID]string{}
	ctx, cancel := context.WithCancel(context.Background())
	m.cancel = cancel
	go m.run(ctx)
	o.Logger.Info("store opened", "dir", o.Dir, "memoryBytes", o.MemoryBytes, "flushBytes", o.FlushBytes, "flushAge", o.FlushAge, "workers", o.Workers)
	return m, nil
}

// WrittenAgain is how many bytes of files the tablets of this node have written in the place of
// others since the start, or copied.
func (m *Manager) WrittenAgain() int64 { return m.again.Load() }

// Budget is the memory that MemRowSets and ingest share.
func (m *Manager) Budget() *Budget { return m.budget }

func (m *Manager) dirOf(id ID) string {
	return path.Join(m.options.Home(id), strconv.FormatUint(uint64(id), 10))
}

// Open makes a tablet, or restarts one from its manifest; the log above Durable().Index must be
// applied again. Files that the manifest does not name are deleted.
func (m *Manager) Open(spec Spec) (*Tablet, error) { return m.OpenAbove(spec, 0) }

// OpenAbove is Open for a tablet whose log on this node begins with the entry first; 0 means that
// it never had any. A tablet without a manifest is made only if the log has all its entries;
// otherwise the manifest was lost. If the error is ErrDamaged, Repair may help, and nothing was
// deleted.
func (m *Manager) OpenAbove(spec Spec, first uint64) (*Tablet, error) {
	if err := spec.Schema.Validate(); err != nil {
		return nil, err
	}
	m.mu.Lock()
	_, taken := m.mu.tablets[spec.ID]
	taken = taken || m.mu.closed
	if !taken {
		m.mu.tablets[spec.ID] = nil
	}
	m.mu.Unlock()
	if taken {
		return nil, fmt.Errorf("store: tablet %d cannot be opened: it is open already, or the store is closed", spec.ID)
	}
	t, err := m.load(spec, first)
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil {
		delete(m.mu.tablets, spec.ID)
		return nil, err
	}
	m.mu.tablets[spec.ID] = t
	ctx, cancel := context.WithCancel(context.Background())
	t.cancel = cancel
	go t.run(ctx)
	return t, nil
}

func (m *Manager) load(spec Spec, first uint64) (*Tablet, error) {
	dir, fsys := m.dirOf(spec.ID), m.options.FS
	f, from, err := openManifest(fsys, dir)
	if err == nil {
		f.reached, f.changes = m.reached, m.options.Changes
	}
	switch {
	case isMissing(err) && first > 1:
		return nil, damaged(fmt.Errorf("store: %s is missing, and the log cannot replace it: it begins at %d, want 1", path.Join(dir, manifestName), first))
	case isMissing(err):
		if err := vfs.MakeDir(fsys, dir); err != nil {
			return nil, fmt.Errorf("store: %w", err)
		}
		from = emptyManifest(spec)
		f = &manifestFile{fs: fsys, name: path.Join(dir, manifestName), reached: m.reached, changes: m.options.Changes}
		if err := f.add(from, nil); err != nil {
			return nil, err
		}
	case err != nil:
		return nil, damaged(err)
	}
	if err := checkManifest(from, spec.ID, first); err != nil {
		return nil, damaged(errors.Join(fmt.Errorf("%s at 0: %w", f.name, err), f.close()))
	}
	t, err := newTablet(m, spec, dir, f, from)
	if err != nil {
		return nil, damaged(errors.Join(err, f.close()))
	}
	if err := m.removeGarbage(dir, m.replaced.withFiles(spec.ID, from.files())); err != nil {
		releaseAll(t.mu.disks)
		return nil, errors.Join(err, f.close())
	}
	m.budget.add(t.mu.usage())
	return t, nil
}

// Tablet finds an open tablet, nil if there is none.
func (m *Manager) Tablet(id ID) *Tablet {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.tablets[id]
}

// Tablets lists the open tablets by id.
func (m *Manager) Tablets() []*Tablet {
	out := m.openTablets()
	slices.SortFunc(out, func(a, b *Tablet) int { return int(int64(a.spec.ID) - int64(b.spec.ID)) })
	return out
}

// openTablets are the open tablets, in no order.
func (m *Manager) openTablets() []*Tablet {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := make([]*Tablet, 0, len(m.mu.tablets))
	for _, t := range m.mu.tablets {
		if t != nil {
			out = append(out, t)
		}
	}
	return out
}

// CloseTablet stops a tablet and keeps its files. Nobody may call its Apply any more. It is no
// error if the tablet is not open.
func (m *Manager) CloseTablet(id ID) error {
	m.mu.Lock()
	t := m.mu.tablets[id]
	delete(m.mu.tablets, id)
	m.mu.Unlock()
	if t == nil {
		return nil
	}
	return t.close()
}

// close ends the tablet's goroutine and releases files and memory. Open scans go on.
func (t *Tablet) close() error {
	t.cancel()
	<-t.done
	t.lockDisk()
	defer t.unlockDisk()
	t.lockTurn()
	defer t.unlockTurn()
	t.mu.Lock()
	s := t.mu.state
	t.mu.state.disks, t.mu.state.frozen, t.mu.state.batches = nil, nil, nil
	t.mu.state.mem = newMemRowSet(s.schema, 0, nil)
	t.mu.state.directory, t.mu.state.resident = nil, 0
	t.mu.state.failed = fmt.Errorf("store: tablet %d is closed", t.spec.ID)
	t.notifyLocked()
	t.mu.Unlock()
	releaseAll(s.disks)
	t.manager.budget.add(usage{}.minus(s.usage()))
	return t.manifest.close()
}

// Drop stops a tablet and deletes its files.
func (m *Manager) Drop(id ID) error {
	if err := m.CloseTablet(id); err != nil {
		return err
	}
	m.replaced.forget(id)
	return RemoveDirectory(m.options.FS, m.dirOf(id))
}

// RemoveDirectory deletes the directory of a tablet that is not open, the manifest first.
func RemoveDirectory(fsys vfs.FS, dir string) error {
	names, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if i := slices.Index(names, manifestName); i > 0 {
		names[0], names[i] = names[i], names[0]
	}
	for _, name := range names {
		if err == nil {
			err = fsys.Remove(path.Join(dir, name))
		}
	}
	if err == nil {
		err = fsys.Remove(dir)
	}
	if err == nil {
		err = fsys.SyncDir(path.Dir(dir))
	}
	if err != nil {
		return fmt.Errorf("store: drop tablet %s: %w", path.Base(dir), err)
	}
	return nil
}

// Close stops all tablets.
func (m *Manager) Close() error {
	m.mu.Lock()
	m.mu.closed = true
	m.mu.Unlock()
	m.cancel()
	<-m.done
	var errs []error
	for _, t := range m.Tablets() {
		errs = append(errs, m.CloseTablet(t.spec.ID))
	}
	m.replaced.drop(func(replacedRowSet) bool { return true })
	return errors.Join(errs...)
}

// OpenFile reads a file of a tablet from offset off on, for another replica.
func (m *Manager) OpenFile(id ID, name string, off int64) (io.ReadCloser, error) {
	t := m.Tablet(id)
	if t == nil {
		return nil, fmt.Errorf("store: tablet %d is not open", id)
	}
	return t.OpenFile(name, off)
}

// run wakes the tablets at every tick, so that they see their age, and frees memory.
func (m *Manager) run(ctx context.Context) {
	defer close(m.done)
	var background sync.WaitGroup
	background.Go(func() { m.scrub(ctx) })
	background.Go(func() { m.compactFiles(ctx) })
	defer background.Wait()
	timer := time.NewTicker(tick)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.budget.pressure:
			m.relieve()
			wait.Sleep(ctx, pressurePause) // each entry may bring a token, thousands a second
		case <-timer.C:
			if m.budget.pressed() {
				m.relieve()
			}
			for _, t := range m.Tablets() {
				t.wake()
			}
			m.evict()
			m.expireReplaced()
		}
	}
}

// relieve freezes the largest MemRowSet, unless as many flushes are under way as there are workers.
// Any replica may do so, for the memory is that of its node.
func (m *Manager) relieve() {
	var largest *Tablet
	var most int64
	busy := 0
	for _, t := range m.openTablets() {
		t.mu.RLock()
		size, frozen, writes, fault := t.mu.mem.bytes.Load(), len(t.mu.frozen), t.mu.writes, t.mu.fault
		t.mu.RUnlock()
		switch {
		case fault != nil: // its goroutine tries again later, and cannot flush now
		case frozen > 0:
			busy++
		case writes > 0 && (size > most || size == most && size > 0 && t.spec.ID < largest.spec.ID):
			largest, most = t, size
		}
	}
	if largest == nil || busy >= m.options.Workers {
		return
	}
	largest.force.Store(true)
	largest.wake()
}

// Flush flushes a tablet through its log, and returns when this replica has the files. Any replica
// may ask.
func (m *Manager) Flush(ctx context.Context, id ID) error {
	t := m.Tablet(id)
	if t == nil {
		return fmt.Errorf("store: tablet %d is not open", id)
	}
	s := t.stateNow()
	r, err := t.propose(ctx, t.freezeEntry(&s))
	if err != nil {
		return err
	}
	return t.awaitDurable(ctx, r.Index)
}

// awaitDurable returns when the files have reached the Freeze at index, or an earlier one that
// superseded it.
func (t *Tablet) awaitDurable(ctx context.Context, index uint64) error {
	return t.awaitState(ctx, func(s *state) bool { return s.applied >= index && s.durable.Index >= min(index, s.lastFreeze) })
}

// awaitState returns when the state is as reached says, or when the tablet has failed.
func (t *Tablet) awaitState(ctx context.Context, reached func(*state) bool) error {
	for {
		t.mu.RLock()
		s, changed := t.mu.state, t.mu.changed
		t.mu.RUnlock()
		if s.failed != nil {
			return s.failed
		}
		if reached(&s) {
			return nil
		}
		select {
		case <-changed:
		case <-time.After(tick):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// nextMemRowSet makes the MemRowSet that follows one of so many rows. It gets memory for as many
// rows at once, because growing is expensive. When memory is short it gets none, for then it will
// stay small.
func (m *Manager) nextMemRowSet(s *schema.Schema, rows int) *memRowSet {
	if m.budget.pressed() {
		return newMemRowSet(s, 0, &m.pool)
	}
	return newMemRowSet(s, rows+rows/8, &m.pool)
}

func (m *Manager) takeWorker(ctx context.Context) (*worker, error) {
	select {
	case w := <-m.workers:
		return w, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (m *Manager) returnWorker(w *worker) { m.workers <- w }
