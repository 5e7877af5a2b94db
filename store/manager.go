package store

// The Manager, which owns a node's tablets and flush workers, and flushes under memory pressure.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"nyala/internal/wait"
	"nyala/store/internal/budget"
	"nyala/store/internal/cold"
	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
	"nyala/store/internal/mem"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// Manager owns a node's tablets, their memory budget and the workers that encode flushes. It
// chooses what to flush when memory is short. It runs goroutines for ticks, scrubbing and
// compaction, and each open tablet has one more. Close waits for all of them.
type Manager struct {
	options         ManagerOptions
	budget          *budget.Budget
	workers         chan *worker  // idle workers; limits concurrent encoding
	copies          chan struct{} // semaphore for flushes that are being copied
	refills         chan struct{} // semaphore for the files that refill is receiving
	compactionSlots chan struct{} // semaphore for the compactions that this node proposes
	repeatSlot      chan struct{} // semaphore for repeating another node's compaction, which flushes wait for
	largeRowSlots   chan struct{} // semaphore for the entries that read or complete large rows
	temporaries     atomic.Uint64 // numbers the names of temporary files
	debt            atomic.Uint64 // bits of the highest debt among the tablets that it can compact; set on each tick
	compactedBytes  atomic.Int64  // bytes of DiskRowSets produced by compactions
	copied          atomic.Int64  // bytes that refill copied from other nodes
	reused          atomic.Int64  // bytes that refill took from spare files
	cancel          context.CancelFunc
	done            chan struct{}
	mu              struct {
		sync.Mutex
		tablets  map[ID]*Tablet // nil while the tablet is being opened
		closed   bool
		spares   map[ID]string // directories of spare files
		refillAt time.Time     // when the bytes copied by refill will be within the rate limit

		directories map[ID]*disk.Directory
		keepUntil   map[string]time.Time // by table; see KeepFiles
	}
	scrubbed atomic.Pointer[time.Time] // set by the scrubber
	scrubNow chan struct{}             // capacity 1; signalled by ScrubNow

	coldReader  *cold.Reader
	waiting     context.Context // done when no Apply may wait for cold storage
	stopWaiting context.CancelFunc

	pool         *mem.Pool
	largeEntries atomic.Int64 // count of applied entries of at least queuedBytes; compactions yield while it grows
}

// tick is how often tablets check their age.
const tick = time.Second

// pressurePause is the minimum interval between searches for the largest MemRowSet.
const pressurePause = 2 * time.Millisecond

// NewManager returns a Manager with no open tablets.
func NewManager(o ManagerOptions) (*Manager, error) {
	if err := o.fill(); err != nil {
		return nil, err
	}
	if err := vfs.MakeDir(o.FS, o.Dir); err != nil {
		return nil, fmt.Errorf("store: %w", err)
	}

	slots := compactionSlots(min(runtime.GOMAXPROCS(0), runtime.NumCPU()), o.MemoryBytes)
	m := &Manager{options: o, budget: budget.New(o.MemoryBytes), workers: make(chan *worker, o.Workers),
		copies: make(chan struct{}, copiesMax), compactionSlots: make(chan struct{}, slots), repeatSlot: make(chan struct{}, 1),
		done: make(chan struct{}), scrubNow: make(chan struct{}, 1)}
	m.refills = make(chan struct{}, refillsMax)
	m.largeRowSlots = make(chan struct{}, max(1, o.MemoryBytes/largeRowSlotBytes))
	m.budget.SetAside(o.KeysBytes, min(o.MemoryBytes/compactionShare, int64(slots)*compactionBytes))
	m.mu.directories = map[ID]*disk.Directory{}
	m.mu.keepUntil = map[string]time.Time{}
	for range o.Workers {
		m.workers <- newWorker(&m.options)
	}
	m.pool = mem.NewPool(o.MemoryBytes)
	m.mu.tablets = map[ID]*Tablet{}
	m.mu.spares = map[ID]string{}
	m.coldReader = cold.NewReader(cold.Options{Request: o.Cold.Read, Cache: m.budget.CacheOfFiles().Shared(), Memory: o.MemoryBytes,
		Lend: m.budget.Lend})
	m.waiting, m.stopWaiting = context.WithCancel(context.Background())

	// The goroutine starts last, because it uses the fields without waiting for them.
	ctx, cancel := context.WithCancel(context.Background())
	m.cancel = cancel
	go m.run(ctx, newScrubber(m))
	o.Logger.Info("store opened", "dir", o.Dir, "memoryBytes", o.MemoryBytes, "flushBytes", o.FlushBytes, "flushAge", o.FlushAge,
		"workers", o.Workers)
	return m, nil
}

// WrittenAgain returns the bytes of compaction output that this node has written or copied since it
// started.
func (m *Manager) WrittenAgain() int64 { return m.compactedBytes.Load() }

// Budget returns the memory budget that MemRowSets and ingestion share.
func (m *Manager) Budget() *Budget { return (*Budget)(m.budget) }

func (m *Manager) dirOf(id ID) string {
	return path.Join(m.options.Home(id), strconv.FormatUint(uint64(id), 10))
}

// Open creates a tablet, or reopens one from its manifest. The caller must then replay the log
// after Durable().Index. Files that the manifest does not list are deleted.
func (m *Manager) Open(spec Spec) (*Tablet, error) { return m.OpenAbove(spec, 0) }

// OpenAbove is like Open for a tablet whose local log starts at index first, which is 0 if the log
// never had entries. A tablet without a manifest is created only if its log is complete, because
// otherwise the manifest was lost. If the error is ErrDamaged, nothing was deleted, and Repair may
// help.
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
		return nil, fmt.Errorf("store: tablet %d cannot be opened: it is already open, or the store is closed", spec.ID)
	}
	t, err := m.load(spec, first)
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil {
		delete(m.mu.tablets, spec.ID)
		return nil, err
	}
	m.mu.tablets[spec.ID] = t
	go t.run(t.closing)
	return t, nil
}

func (m *Manager) load(spec Spec, first uint64) (*Tablet, error) {
	files := m.openDirectory(spec.ID)
	files.Lock()
	defer files.Unlock()
	t, err := m.loadLocked(spec, first, files)
	if err != nil {
		files.List(nil, nil)
		files.Close()
	}
	return t, err
}

// loadLocked builds a tablet from its manifest, or creates it. first is as in OpenAbove. The caller
// holds the lock of files.
func (m *Manager) loadLocked(spec Spec, first uint64, files *disk.Directory) (*Tablet, error) {
	dir := m.dirOf(spec.ID)
	fsys := m.options.FS

	// A missing manifest means a new tablet only if the log is complete. Otherwise the tablet would
	// start without the rows of the truncated entries.
	records, from, err := manifest.Open(fsys, dir, m.manifestReached)
	switch {
	case err == nil:
		if err := records.Stabilize(from, first); err != nil {
			return nil, err
		}
	case isMissing(err) && first > 1:
		return nil, damaged(fmt.Errorf("store: %s is missing and cannot be rebuilt: the log starts at %d, want 1",
			path.Join(dir, manifest.FileName), first))
	case isMissing(err):
		if err := fsys.MkdirAll(dir); err != nil {
			return nil, fmt.Errorf("store: %w", err)
		}
		from = emptyManifest(spec)
		records = manifest.Create(fsys, dir, m.manifestReached)
		if !spec.Bulk {
			if err := records.Add(from); err != nil {
				return nil, err
			}
		}
	default:
		return nil, damaged(err)
	}

	if err := checkManifest(from, spec.ID, first); err != nil {
		return nil, damaged(errors.Join(fmt.Errorf("%s at 0: %w", path.Join(dir, manifest.FileName), err), records.Close()))
	}
	t, err := newTablet(m, spec, files, records, from)
	if err != nil {
		return nil, damaged(errors.Join(err, records.Close()))
	}

	// The sweep deletes what the manifest does not list, so it must follow all checks. If the
	// manifest is wrong, Repair may need those files.
	if err := t.sweepOpened(); err != nil {
		t.stopWaiting()
		t.discardPreparedLocked(nil)
		disk.ReleaseAll(t.mu.disks)
		return nil, errors.Join(err, records.Close())
	}
	m.budget.Add(t.mu.usage())
	return t, nil
}

// Tablet returns the open tablet with this id, or nil.
func (m *Manager) Tablet(id ID) *Tablet {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.tablets[id]
}

// Tablets returns the open tablets, sorted by id.
func (m *Manager) Tablets() []*Tablet {
	out := m.openTablets()
	slices.SortFunc(out, func(a, b *Tablet) int { return int(int64(a.spec.ID) - int64(b.spec.ID)) })
	return out
}

// openTablets returns the open tablets, unsorted.
func (m *Manager) openTablets() []*Tablet {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := make([]*Tablet, 0, len(m.mu.tablets))
	//nyala:allow order tablets are independent state machines
	for _, t := range m.mu.tablets {
		if t != nil {
			out = append(out, t)
		}
	}
	return out
}

// CloseTablet stops a tablet and keeps its files. Apply must not be called on it afterwards.
// CloseTablet does nothing if the tablet is not open.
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

// close stops the tablet's goroutine, and releases its files and memory. Open scans remain valid.
func (t *Tablet) close() error {
	// The goroutine and a compaction take the directory's lock and turn, so they must end before these are locked.
	t.cancel()
	t.stopWaiting()
	<-t.done
	t.compaction <- struct{}{} // a running one is cancelled
	defer func() { <-t.compaction }()

	t.files.Lock()
	defer t.files.Unlock()
	defer t.files.Close()
	t.discardCompactedLocked()
	t.discardPreparedLocked(nil)

	// A reader that comes later finds no rowsets, and fails. One that has started holds its own
	// references.
	t.lockTurn()
	defer t.unlockTurn()
	t.mu.Lock()
	s := t.mu.state
	t.mu.state.disks = nil
	t.mu.state.frozen = nil
	t.mu.state.batches = nil
	t.mu.state.mem = newMemRowSet(s.schema, 0, nil)
	t.mu.state.newestFirst = nil
	t.mu.state.anyCold = nil
	t.mu.state.files = nil
	t.mu.state.resident = 0
	t.mu.state.searched = nil
	t.mu.state.progress = progress{since: math.MaxInt64} // nothing is known about any time
	t.mu.state.failed = fmt.Errorf("store: tablet %d is closed", t.spec.ID)
	t.notifyLocked()
	t.mu.Unlock()

	// The directory outlives the tablet. It remembers the damaged files, which the next open
	// verifies, and that unfinished work may have left files to sweep.
	if s.failed != nil {
		t.files.Suspect(s.damagedNames())
	}
	if len(s.frozen)+len(s.waiting) > 0 {
		t.files.MarkDirty()
	}

	disk.ReleaseAll(s.disks)
	s.spillFiles().release()
	t.manager.budget.Add(budget.Share{}.Minus(s.usage()))
	return t.manifest.Close()
}

// Drop stops a tablet and deletes its files.
func (m *Manager) Drop(id ID) error {
	if err := m.CloseTablet(id); err != nil {
		return err
	}
	m.stopSweeps(id)
	return RemoveDirectory(m.options.FS, m.dirOf(id))
}

// RemoveDirectory deletes the directory of a tablet that is not open, starting with the manifest.
func RemoveDirectory(fsys vfs.FS, dir string) error {
	names, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if i := slices.Index(names, manifest.FileName); i > 0 {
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
	m.StopWaiting()
	defer m.coldReader.Close()
	<-m.done
	var errs []error
	for _, t := range m.Tablets() {
		errs = append(errs, m.CloseTablet(t.spec.ID))
	}
	m.tendDirectories(true)
	return errors.Join(errs...)
}

// OpenFile opens a tablet's file at offset off, for another replica.
func (m *Manager) OpenFile(id ID, name string, off int64) (io.ReadCloser, error) {
	t := m.Tablet(id)
	if t == nil {
		return nil, fmt.Errorf("store: tablet %d is not open", id)
	}
	return t.OpenFile(name, off)
}

// run wakes the tablets on every tick so that they check their age, and frees memory.
func (m *Manager) run(ctx context.Context, s *scrubber) {
	defer close(m.done)
	var background sync.WaitGroup
	background.Go(func() { s.run(ctx) })
	for range cap(m.compactionSlots) {
		background.Go(func() { m.compactFiles(ctx) })
	}
	defer background.Wait()
	timer := time.NewTicker(tick)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.budget.Pressure():
			m.relievePressure()
			wait.Sleep(ctx, pressurePause) // every entry may signal, thousands of times a second
		case <-timer.C:
			if m.budget.UnderPressure() {
				m.relievePressure()
			}
			for _, t := range m.Tablets() {
				t.wake()
			}
			m.reviewDebt()
			m.tendDirectories(false)
		}
	}
}

// relievePressure freezes the largest MemRowSet, unless there are already as many flushes in
// progress as workers. Followers may do this too, because the memory is local to their node.
func (m *Manager) relievePressure() {
	var largest *Tablet
	var largestSize int64
	var after uint64
	busy := 0
	for _, t := range m.openTablets() {
		t.mu.RLock()
		size := t.mu.mem.bytes.Load()
		frozen := len(t.mu.frozen)
		writes := t.mu.writes
		fault := t.mu.fault
		lastFreeze := t.mu.lastFreeze
		t.mu.RUnlock()
		switch {
		case fault != nil: // its goroutine is backing off, and cannot flush now
		case frozen > 0:
			busy++
		case writes > 0 && (size > largestSize || (size == largestSize && size > 0 && t.spec.ID < largest.spec.ID)):
			largest, largestSize = t, size
			after = lastFreeze
		}
	}
	if largest == nil || busy >= m.options.Workers {
		return
	}
	largest.force.Store(after + 1)
	largest.wake()
}

// Flush flushes a tablet through its log, and waits until this replica has the files. It may be
// called on any replica.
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

// awaitDurable waits until the tablet is durable up to the Freeze at index, or an earlier Freeze
// that superseded it.
func (t *Tablet) awaitDurable(ctx context.Context, index uint64) error {
	return t.awaitState(ctx, func(s *state) bool { return s.applied >= index && s.durable.Index >= min(index, s.lastFreeze) })
}

// awaitState waits until reached returns true or the tablet fails.
func (t *Tablet) awaitState(ctx context.Context, reached func(*state) bool) error {
	for {
		t.mu.RLock()
		s := t.mu.state
		changed := t.mu.changed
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

// nextMemRowSet creates the successor of a MemRowSet with this many rows. It preallocates for a
// similar number, because growing is expensive. Under memory pressure it does not, because the
// MemRowSet will stay small.
func (m *Manager) nextMemRowSet(s *schema.Schema, rows int) *memRowSet {
	if m.budget.UnderPressure() {
		return newMemRowSet(s, 0, m.pool)
	}
	return newMemRowSet(s, rows+rows/8, m.pool)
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
