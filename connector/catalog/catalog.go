package catalog

// Catalog: applies entries, publishes views, and saves its file.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nyala/internal/reserve"
	"nyala/offsets"
	"nyala/offsets/assert"
	"nyala/store/vfs"
)

// fileName is the catalog's file in its directory.
const fileName = "catalog"

// Options configure where a catalog is stored and how often it is saved. A large file is saved less
// often than SaveEntries, SaveBytes and SaveAge say: see Run.
type Options struct {
	FS          vfs.FS
	Dir         string
	SaveEntries int           // save after this many entries; 0 means 10,000
	SaveBytes   int64         // or after this many bytes of entries; 0 means 4 MiB
	SaveAge     time.Duration // or after this time, so that the log can be truncated; 0 means 30s
	SaveSoon    time.Duration // or this long after a view is superseded, because a start uses the file; 0 means 2s
	Logger      *slog.Logger  // nil means slog.Default
	Reached     func(Point)   // called at each failpoint; only tests set it
}

func (o *Options) validate() error {
	var faults []error
	if o.FS == nil || o.Dir == "" {
		faults = append(faults, errors.New("catalog: options: a file system and a directory are required"))
	}
	if o.SaveEntries < 0 || o.SaveBytes < 0 || o.SaveAge < 0 || o.SaveSoon < 0 {
		faults = append(faults, fmt.Errorf("catalog: options: save entries %d, bytes %d, age %s or soon %s is negative",
			o.SaveEntries, o.SaveBytes, o.SaveAge, o.SaveSoon))
	}
	o.SaveEntries = cmp.Or(o.SaveEntries, 10_000)
	o.SaveBytes = cmp.Or(o.SaveBytes, 4<<20)
	o.SaveAge = cmp.Or(o.SaveAge, 30*time.Second)
	o.SaveSoon = cmp.Or(o.SaveSoon, 2*time.Second)
	o.Logger = cmp.Or(o.Logger, slog.Default())
	return errors.Join(faults...)
}

// Entry is one committed entry of the system group's log.
type Entry struct {
	Index, Term uint64
	Membership  bool // Data is the group's opaque membership, not a command
	Data        []byte
}

// Durable is the log position that the file covers. Index is 0 if there is no file.
type Durable struct {
	Index, Term  uint64
	Members      []byte // data of the newest membership entry at or below Index
	MembersIndex uint64
}

// Catalog is the system group's state machine for raftlog: Apply, Durable, Manifest, Prepare,
// Restore and Stamp. Apply and Restore must not be called concurrently. All other methods are safe
// for concurrent use.
//
// The durable state is the file, which Save writes concurrently with Apply. Later entries stay in
// the log, and are replayed after a restart. Saving after every command would be simpler, but
// checkpoints arrive every second, and the log already makes them durable.
type Catalog struct {
	options  Options
	file     string
	view     atomic.Pointer[Snapshot]
	saving   chan struct{} // holds one element while the file is being written
	due      chan struct{} // signals that enough entries have accumulated for a Save
	changed  chan struct{} // signals that the view was superseded
	promised reserve.Floor
	mu       struct {
		sync.Mutex
		checkpoints *offsets.Checkpoints
		complete    []Completeness // replaced, and never modified
		clock       Micros         // the latest time of any applied command
		reserved    reserve.Span
		applied     Durable // what Durable would return if everything were saved
		durable     Durable
		manifest    []byte // the file's content
		entries     int    // applied but not saved
		bytes       int64
		needed      bool // the next periodic save must not be skipped; reset by a save that succeeds
	}
}

// Open reads the catalog in a directory, and creates the directory if necessary. Without a file,
// the catalog is empty and the log is replayed from its first entry. The error wraps ErrCorrupt if
// the file is corrupt, and vfs.ErrNewerFormat if a later release wrote it.
func Open(o Options) (*Catalog, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	c := &Catalog{options: o, file: path.Join(o.Dir, fileName), saving: make(chan struct{}, 1), due: make(chan struct{}, 1),
		changed: make(chan struct{}, 1)}
	if err := vfs.MakeDir(o.FS, o.Dir); err != nil {
		return nil, fmt.Errorf("catalog: directory %s: %w", o.Dir, err)
	}

	// After a crash, the temporary name may refer to the same file as the final name, and the next
	// write would truncate both.
	if err := o.FS.Remove(c.file + ".tmp"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("catalog: file %s.tmp: %w", c.file, err)
	}

	// An intact file that an older release has set aside must be back in its place before the read.
	if err := c.reinstate(); err != nil {
		return nil, err
	}

	c.mu.checkpoints = &offsets.Checkpoints{}
	c.view.Store(newSnapshot())
	data, err := vfs.ReadFile(o.FS, c.file)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err != nil {
		return nil, fmt.Errorf("catalog: file %s: %w", c.file, err)
	}

	// The file's writer may have been killed between the rename and the sync of the directory. The
	// log is about to be truncated up to the file's index, so the rename must be durable first.
	saved, err := parseImage(data)
	if err == nil {
		err = o.FS.SyncDir(o.Dir)
	}
	if err != nil {
		return nil, fmt.Errorf("catalog: file %s: %w", c.file, err)
	}
	c.swap(saved, data)
	return c, nil
}

// swap adopts the state of a file that has just been read or written.
func (c *Catalog) swap(saved image, manifest []byte) {
	c.mu.Lock()
	c.mu.checkpoints = saved.checkpoints

	// These change without a new view, so only the file has them in its Snapshot.
	c.mu.clock = saved.state.Clock
	c.mu.reserved = saved.state.Reserved
	c.mu.complete = saved.state.Complete
	saved.state.Clock = 0
	saved.state.Reserved = reserve.Span{}
	saved.state.Complete = nil

	c.mu.applied, c.mu.durable = saved.durable, saved.durable
	c.mu.manifest = manifest
	c.mu.entries, c.mu.bytes = 0, 0
	old := c.view.Swap(saved.state.publish())
	c.mu.Unlock()
	old.yieldTo(saved.state)
}

// Snapshot returns the latest view.
func (c *Catalog) Snapshot() *Snapshot { return c.view.Load() }

// Await returns the first view with at least the given generation. A follower applies a command
// slightly after the leader has responded, so a caller with a Result waits here for its Generation.
func (c *Catalog) Await(ctx context.Context, generation uint64) (*Snapshot, error) {
	for {
		s := c.Snapshot()
		if s.Generation >= generation {
			return s, nil
		}
		select {
		case <-s.replaced:
		case <-ctx.Done():
			return nil, fmt.Errorf("catalog: at generation %d, waiting for %d: %w", s.Generation, generation, context.Cause(ctx))
		}
	}
}

// Applied returns the index of the last applied entry.
func (c *Catalog) Applied() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.applied.Index
}

// Clock returns the latest time of any command applied here. Objects created by later commands
// never have an earlier time.
func (c *Catalog) Clock() Micros {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.clock
}

// Checkpoint returns the checkpoint of a source, if it has one. The result may be stale, including
// its absence, so a caller that would start a new source must propose CreateCheckpoints first.
func (c *Catalog) Checkpoint(s offsets.Source) (next int64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.checkpoints.Get(s)
}

// Decided returns the offset below which every record of a source has been processed once. Like
// Checkpoint, it may be stale.
func (c *Catalog) Decided(s offsets.Source) int64 {
	next, _ := c.Checkpoint(s)
	return c.Snapshot().Decided(s, next)
}

// Begun returns the offset at which a source started. Records below it were never meant to be
// ingested. Like Checkpoint, it may be stale.
func (c *Catalog) Begun(s offsets.Source) (first int64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.checkpoints.Begun(s)
}

// Checkpoints lists all checkpoints in the order of Source.Compare.
func (c *Catalog) Checkpoints() []Checkpoint {
	c.mu.Lock()
	table := c.mu.checkpoints.Clone()
	c.mu.Unlock()
	list := make([]Checkpoint, 0, table.Len())
	for s, next := range table.All() {
		list = append(list, Checkpoint{s, next})
	}
	return list
}

// Apply applies committed entries in memory. It returns an encoded Result for each command, and nil
// for each membership entry.
func (c *Catalog) Apply(entries []Entry) [][]byte {
	results := make([][]byte, len(entries))

	// The checkpoints change in place, and the view is replaced only at the end. The lock covers
	// the entire batch, so that Save and Saved get both as of the same entry.
	c.mu.Lock()
	base := c.view.Load()
	batch := change{base: base, checkpoints: c.mu.checkpoints, complete: c.mu.complete, now: c.mu.clock, reserved: c.mu.reserved}
	for i, entry := range entries {
		assert.That(entry.Index > c.mu.applied.Index, "catalog: apply %d at or below %d", entry.Index, c.mu.applied.Index)

		// An earlier leader may have promised readers that nothing else happens up to a time that
		// it had reserved. In a later term, the clock therefore continues after that reservation.
		batch.term = entry.Term
		batch.now = Micros(batch.reserved.Before(entry.Term, int64(batch.now)))

		if entry.Membership {
			c.mu.applied.Members, c.mu.applied.MembersIndex = entry.Data, entry.Index
		} else {
			results[i] = batch.run(entry.Index, entry.Data).AppendTo(nil)
		}

		c.mu.applied.Index, c.mu.applied.Term = entry.Index, entry.Term
		c.mu.entries++
		c.mu.bytes += int64(len(entry.Data))
	}
	c.mu.clock = batch.now
	c.mu.reserved = batch.reserved
	c.mu.complete = batch.complete

	// A batch that has only moved checkpoints has no copy of the state, and leaves the view as it
	// is.
	if batch.work != nil {
		if assert.Invariants {
			err := errors.Join(batch.work.Check()...)
			assert.That(err == nil, "catalog: state after %d: %v", c.mu.applied.Index, err)
		}
		c.view.Store(batch.work.publish())
	}
	superseded := batch.work != nil && !batch.work.isMinor()
	c.mu.needed = c.mu.needed || superseded
	due := c.dueLocked()
	c.mu.Unlock()

	if batch.work != nil {
		base.yieldTo(batch.work)
	}
	if superseded {
		signal(c.changed)
	}
	if due {
		signal(c.due)
	}
	return results
}

// dueLocked reports whether enough entries have accumulated for a save.
func (c *Catalog) dueLocked() bool {
	return (c.mu.entries >= c.options.SaveEntries || c.mu.bytes >= c.options.SaveBytes) && c.worthSavingLocked()
}

// A save writes the entire file, however little has changed. These bound that cost for each entry.
const (
	smallFileBytes   = 256 << 10 // such a file is always worth saving
	fileBytesPerLog  = 4         // a larger one only if it has at most this many bytes for each byte of the log
	entryHeaderBytes = 32        // about what the log adds to the data of an entry
	skippedSavesMax  = 19        // in a row; with the default SaveAge, the file is at most 10 minutes old
)

// worthSavingLocked reports whether the entries since the last save justify the size of the file.
func (c *Catalog) worthSavingLocked() bool {
	fileBytes := int64(len(c.mu.manifest))
	logBytes := c.mu.bytes + int64(c.mu.entries)*entryHeaderBytes
	return fileBytes <= max(smallFileBytes, fileBytesPerLog*logBytes)
}

// RequestSave makes Run save within SaveAge, however large the file is. The log is shared with the
// tablets, so a few old entries of the catalog can keep many of theirs.
func (c *Catalog) RequestSave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.needed = true
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default: // already signalled
	}
}

// Durable returns the log position that the file covers.
func (c *Catalog) Durable() Durable {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.durable
}

// Manifest returns the file's content, or nil if there is no file. The caller must not modify it.
func (c *Catalog) Manifest() (Durable, []byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.durable, c.mu.manifest, nil
}

// Prepare checks a manifest that is about to be installed. There are no files to fetch.
func (c *Catalog) Prepare(_ context.Context, manifest []byte) error {
	if _, err := parseImage(manifest); err != nil {
		return fmt.Errorf("catalog: manifest: %w", err)
	}
	return nil
}

// Restore installs a manifest as the state, first in the file and then in memory. It rejects a
// manifest that is older than the applied state.
func (c *Catalog) Restore(d Durable, manifest []byte) error {
	saved, err := parseImage(manifest)
	if err != nil {
		return fmt.Errorf("catalog: manifest: %w", err)
	}
	if got := saved.durable; got.Index != d.Index || got.Term != d.Term || got.MembersIndex != d.MembersIndex {
		return fmt.Errorf("catalog: manifest: has index %d, term %d, members %d, want %d, %d, %d", got.Index, got.Term, got.MembersIndex,
			d.Index, d.Term, d.MembersIndex)
	}
	c.saving <- struct{}{}
	defer func() { <-c.saving }()
	if applied := c.Applied(); d.Index < applied {
		return fmt.Errorf("catalog: manifest: has index %d, but %d is already applied", d.Index, applied)
	}
	manifest = slices.Clone(manifest)
	if err := vfs.ReplaceFile(c.options.FS, c.file, manifest); err != nil {
		return fmt.Errorf("catalog: file %s: %w", c.file, err)
	}
	c.swap(saved, manifest)
	return nil
}

// Save writes the applied state to the file, unless the file is current. After an error, the
// durable state is the previous one or a newer one.
func (c *Catalog) Save(ctx context.Context) (err error) {
	// Only one write of the file may run at a time. The state is read after that wait, so that an
	// older state never replaces a newer one.
	select {
	case c.saving <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("catalog: file %s: waiting for another write: %w", c.file, context.Cause(ctx))
	}
	defer func() { <-c.saving }()

	// Only the capture needs the lock. The view is immutable and the checkpoints are copied, so
	// Apply continues while they are encoded and written.
	c.mu.Lock()
	c.mu.needed = false
	if c.mu.applied.Index == c.mu.durable.Index {
		c.mu.Unlock()
		return nil
	}
	state := *c.view.Load()
	state.Clock = c.mu.clock
	state.Reserved = c.mu.reserved
	state.Complete = c.mu.complete
	saved := image{durable: c.mu.applied, state: &state, checkpoints: c.mu.checkpoints.Clone()}
	entries, size := c.mu.entries, c.mu.bytes
	c.mu.Unlock()
	defer func() {
		if err != nil {
			c.RequestSave()
		}
	}()

	data, err := saved.encode()
	if err != nil {
		return err
	}
	c.options.reached(Saving)
	if err := vfs.ReplaceFile(c.options.FS, c.file, data); err != nil {
		return fmt.Errorf("catalog: file %s: %w", c.file, err)
	}
	c.options.reached(Saved)

	// The durable index lets the log be truncated, so it advances only after the file is synced.
	// The counters are reduced and not reset, because more entries may have been applied meanwhile.
	c.mu.Lock()
	c.mu.durable, c.mu.manifest = saved.durable, data
	c.mu.entries -= entries
	c.mu.bytes -= size
	c.mu.Unlock()
	c.options.Logger.Debug("catalog saved", "index", saved.durable.Index, "entries", entries, "bytes", len(data))
	return nil
}

// hangLimit is how long a shutdown waits for a Save.
const hangLimit = 5 * time.Second

// saveInTime is Save, except that it abandons a write that still hangs hangLimit after ctx is done.
// The process is about to exit then.
func (c *Catalog) saveInTime(ctx context.Context) error {
	done := make(chan error, 1)
	go func() { done <- c.Save(ctx) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	timer := time.NewTimer(hangLimit)
	defer timer.Stop()
	select {
	case err := <-done:
		return err
	case <-timer.C:
		return fmt.Errorf("catalog: file %s: the disk hangs", c.file)
	}
}

// Run saves shortly after a view is superseded, because a start and a recovery use the file before the
// log is replayed. Checkpoints and direct writes are saved after enough entries, bytes or time. If the
// file is large, they also wait until their entries have a quarter of its size, for at most 20 times
// SaveAge.
//
// Run calls saved when the durable index has advanced, so that the log can be truncated. It returns nil
// when ctx is done, or the first error. It does not save before it returns: for a graceful stop, the
// caller calls Save.
func (c *Catalog) Run(ctx context.Context, saved func()) error {
	ticker := time.NewTicker(c.options.SaveAge)
	defer ticker.Stop()
	var soon <-chan time.Time
	skipped := 0
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-c.changed:
			// Only the first change starts the timer, so that a stream of changes cannot postpone
			// the save.
			if soon == nil {
				soon = time.After(c.options.SaveSoon)
			}
			continue
		case <-soon:
			soon = nil
		case <-ticker.C:
			c.mu.Lock()
			wanted := c.mu.needed || c.worthSavingLocked()
			c.mu.Unlock()
			if !wanted && skipped < skippedSavesMax {
				skipped++
				continue
			}
		case <-c.due:
			c.mu.Lock()
			due := c.dueLocked()
			c.mu.Unlock()
			if !due { // a save in progress has already covered the entries that signalled
				continue
			}
		}

		// A save that a shutdown has interrupted is not an error. One that had nothing to write
		// does not advance the durable index, and is not reported.
		skipped = 0
		before := c.Durable().Index
		if err := c.saveInTime(ctx); err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
		if c.Durable().Index > before {
			saved()
		}
	}
}
