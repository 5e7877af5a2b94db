package store

// The scrubber, which reads all files once a day to find damage before a read does.

import (
	"context"
	"encoding/json"
	"maps"
	"path"
	"slices"
	"time"

	"nyala/internal/wait"
	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

const (
	scrubFirst    = 10 * time.Minute // delay after startup, when the node is busy
	scrubInterval = 24 * time.Hour   // between the starts of two rounds
	scrubRest     = 20               // pause after each 1 MiB read, as a multiple of its duration
	scrubRestMin  = 50 * time.Millisecond
	scrubSave     = 30 * time.Second // how often the position is saved, between two files
	scrubRetry    = time.Minute      // before the second attempt at the tablets that were not open
	repairLimit   = 10 * time.Minute // how long a sleeping tablet stays open to repair its files
)

// scrubber verifies one file at a time, with pauses, and triggers the repair of damaged ones. A round
// covers the tablets that the node has at its start, including sleeping ones. Files that are written
// meanwhile may wait for the next round.
type scrubber struct {
	manager *Manager
	scrubState
	saved  time.Time
	asleep map[ID]func() (*Tablet, error) // a recent result of ManagerOptions.Asleep
}

// scrubState is the JSON in ManagerOptions.ScrubFile. If it is lost, a new round begins.
type scrubState struct {
	Began   time.Time       `json:"began"`             // of the newest round
	Ended   time.Time       `json:"ended,omitzero"`    // of the last complete round
	Pending map[ID]string   `json:"pending,omitempty"` // the round's remaining tablets, with the last file read
	Damaged map[ID][]string `json:"damaged,omitempty"` // found in this round; a restart must not hide them
}

// Scrubbed returns when the scrubber last finished reading all files, or the zero time if it has not.
func (m *Manager) Scrubbed() time.Time { return *m.scrubbed.Load() }

// ScrubNow makes the scrubber continue its round without waiting, or begin one that is not due yet.
// The node's tablets must be open, or the round would omit them.
func (m *Manager) ScrubNow() { wait.Signal(m.scrubNow) }

func newScrubber(m *Manager) *scrubber {
	s := &scrubber{manager: m}
	if name := m.options.ScrubFile; name != "" {
		data, err := vfs.ReadFile(m.options.FS, name)
		if err == nil {
			err = json.Unmarshal(data, &s.scrubState)
		}
		if err != nil && !isMissing(err) {
			m.options.Logger.Warn("position of the scrubber is lost, it starts over", "file", name, "error", err)
		}
		if now := time.Now(); err != nil || s.Began.After(now) || s.Ended.After(now) { // the clock was wrong
			s.scrubState = scrubState{}
		}
	}
	if s.Damaged == nil {
		s.Damaged = map[ID][]string{}
	}
	m.scrubbed.Store(new(s.Ended))
	return s
}

// run returns when ctx is done. Manager.run waits for it.
func (s *scrubber) run(ctx context.Context) {
	urged := s.pause(ctx, scrubFirst)
	for _, id := range slices.Sorted(maps.Keys(s.Damaged)) {
		for _, name := range s.Damaged[id] {
			s.scrubFile(ctx, id, name)
		}
		s.awaitRepair(ctx, id)
	}
	for ; ctx.Err() == nil; urged = s.pause(ctx, scrubRetry) {
		if len(s.Pending) == 0 && (urged || time.Since(s.Began) >= scrubInterval) {
			s.beginRound()
			s.finishRound(ctx)
		} else if len(s.Pending) > 0 {
			s.finishRound(ctx)
		}
	}
}

// pause waits for a time, and reports whether ScrubNow has ended it.
func (s *scrubber) pause(ctx context.Context, d time.Duration) (urged bool) {
	select {
	case <-s.manager.scrubNow:
		return true
	case <-time.After(d):
	case <-ctx.Done():
	}
	return false
}

func (s *scrubber) beginRound() {
	s.Began = time.Now()
	s.Pending = map[ID]string{}
	s.asleep = s.manager.options.Asleep()
	clear(s.Damaged)
	for _, t := range s.manager.Tablets() {
		s.Pending[t.spec.ID] = ""
	}
	for _, id := range slices.Sorted(maps.Keys(s.asleep)) {
		s.Pending[id] = ""
	}
}

// finishRound tries each tablet twice, because it may be waking, or the node may be stopping. One that
// stays closed was removed, or is left to Repair, which verifies all its files.
func (s *scrubber) finishRound(ctx context.Context) {
	s.scrubPending(ctx)
	if len(s.Pending) > 0 && wait.Sleep(ctx, scrubRetry) {
		s.scrubPending(ctx)
	}
	if ctx.Err() != nil {
		return
	}
	s.Pending = nil
	s.Ended = time.Now()
	s.save()
	s.manager.scrubbed.Store(new(s.Ended))
	select {
	case <-s.manager.scrubNow: // this round has served it
	default:
	}
	s.manager.options.Logger.Info("all files scrubbed", "took", s.Ended.Sub(s.Began), "damagedTablets", len(s.Damaged))
}

func (s *scrubber) scrubPending(ctx context.Context) {
	for _, id := range slices.Sorted(maps.Keys(s.Pending)) {
		if s.scrubTablet(ctx, id) {
			delete(s.Pending, id)
		}
		s.awaitRepair(ctx, id)
	}
}

// scrubTablet continues with a tablet's files, and reports whether it has read all.
func (s *scrubber) scrubTablet(ctx context.Context, id ID) (done bool) {
	t, files := s.open(ctx, id)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if name <= s.Pending[id] {
			continue
		}
		if !s.scrubFile(ctx, id, name) {
			return false
		}
		s.Pending[id] = name
		if time.Since(s.saved) >= scrubSave {
			s.save()
		}
	}
	return t != nil
}

// scrubFile verifies a file, unless it was replaced. It returns false if that must be retried.
func (s *scrubber) scrubFile(ctx context.Context, id ID, name string) (done bool) {
	t, files := s.open(ctx, id)
	want, listed := files[name]
	if !listed {
		return t != nil
	}
	err := verifyFile(pacedFS{t.fs, ctx}, path.Join(t.dir, name), want)
	if err == nil {
		return true
	}
	t, files = s.open(ctx, id)
	if files[name] != want { // a sleeping tablet may have been closed meanwhile
		return t != nil
	}
	t.noteDamage(name, err)
	if !slices.Contains(s.Damaged[id], name) {
		s.Damaged[id] = append(s.Damaged[id], name)
		s.save()
	}
	return true
}

// awaitRepair keeps a sleeping tablet open while it copies its damaged files.
func (s *scrubber) awaitRepair(ctx context.Context, id ID) {
	if s.Damaged[id] == nil || s.asleep[id] == nil {
		return
	}
	for end := time.Now().Add(repairLimit); time.Now().Before(end); wait.Sleep(ctx, tick) {
		if t, _ := s.open(ctx, id); t == nil || t.Brief().Damage == nil {
			return
		}
	}
}

// open returns a tablet with its files, or nil. Each call keeps a sleeping tablet open for a while.
func (s *scrubber) open(ctx context.Context, id ID) (*Tablet, map[string]manifest.File) {
	if ctx.Err() != nil {
		return nil, nil
	}
	m := s.manager
	if s.asleep == nil || (s.asleep[id] == nil && m.Tablet(id) == nil) {
		s.asleep = m.options.Asleep()
	}
	if open := s.asleep[id]; open != nil {
		if _, err := open(); err != nil {
			m.options.Logger.Warn("files of a sleeping tablet not checked", "tablet", uint64(id), "error", err)
		}
	}
	if t := m.Tablet(id); t != nil {
		if files := t.durableFiles(); files != nil {
			return t, files
		}
	}
	return nil, nil
}

// save only logs a failure, because a full disk must not stop the search for damage.
func (s *scrubber) save() {
	o := &s.manager.options
	if o.ScrubFile == "" {
		return
	}
	s.saved = time.Now()
	data, err := json.Marshal(s.scrubState)
	if err == nil {
		err = vfs.ReplaceFile(o.FS, o.ScrubFile, data)
	}
	if err != nil {
		o.Logger.Warn("position of the scrubber not saved", "file", o.ScrubFile, "error", err)
	}
}

// pacedFS opens files whose reads are throttled.
type pacedFS struct {
	vfs.FS
	ctx context.Context
}

func (p pacedFS) Open(name string) (vfs.File, error) {
	f, err := p.FS.Open(name)
	if err != nil {
		return nil, err
	}
	return &pacedFile{f, p.ctx}, nil
}

// pacedFile pauses after each read for scrubRest times its duration.
type pacedFile struct {
	vfs.File
	ctx context.Context
}

func (f *pacedFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.ctx.Err(); err != nil {
		return 0, err
	}
	begin := time.Now()
	n, err := f.File.ReadAt(p, off)
	wait.Sleep(f.ctx, max(scrubRest*time.Since(begin), scrubRestMin))
	return n, err
}
