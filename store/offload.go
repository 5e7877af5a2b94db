package store

// The Offload command, which replaces the files of rowsets with stubs once they are in cold storage.

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"nyala/store/batch"
	"nyala/store/internal/cold"
	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
)

// Offload lists rowsets whose files Tablet.Upload has copied to cold storage.
type Offload struct {
	Directory string     `json:"directory"`
	Files     []ColdFile `json:"files"`   // empty if the tablet has no local rowset
	RowSets   []byte     `json:"rowsets"` // their part of the command
}

// offloadCommand makes rowsets cold. It is valid only while the tablet is open, and no later than in the
// wake for which the catalog has permitted it. So whoever sees the tablet closed after that wake knows that
// no delayed command can refer to objects any more.
//
//	4  number of the last Open in which it is valid    4  length, directory
//	4  rowsets, each: as in a Commit, and then 8 size and 32 hash of its stub
type offloadCommand struct {
	wakes     uint32
	directory string
	rowsets   []offloaded
}

type offloaded struct {
	manifest.Added
	stub manifest.File
}

// Entry returns the command. Its outcome is Closed if the tablet is closed, and Superseded if the tablet
// was woken again, or if a rowset was replaced or is cold already.
func (o Offload) Entry(wakes uint32) []byte {
	b := manifest.AppendText(binary.LittleEndian.AppendUint32(nil, wakes), o.Directory)
	return command(batch.KindOffload, append(b, o.RowSets...))
}

func parseOffload(body []byte) (c offloadCommand, err error) {
	r := manifest.NewDecoder(body)
	c.wakes = r.Uint32()
	c.directory = string(r.Bytes())
	for range r.Count(manifest.AddedBytes + manifest.EncodedFileBytes) {
		c.rowsets = append(c.rowsets, offloaded{r.Added(), r.File()})
	}
	if c.directory == "" || len(c.rowsets) == 0 {
		r.Fail("%d rowsets in the directory %q", len(c.rowsets), c.directory)
	}
	return c, r.End("offload command")
}

func (c *offloadCommand) String() string {
	text := fmt.Sprintf(" until wake %d to %s", c.wakes, c.directory)
	for _, o := range c.rowsets {
		text += fmt.Sprintf(" rowset %s stub %d %.8s", o.Added, o.stub.Size, o.stub.Hash)
	}
	return text
}

// ErrFilesChanging means that the files of a tablet are about to be replaced, so they are not uploaded yet.
var ErrFilesChanging = errors.New("its files are being rewritten")

// Upload passes the files of the local rowsets to put, which must store and verify them. It changes nothing.
// A file that is damaged ends with an error instead of io.EOF.
func (t *Tablet) Upload(directory string, put func(ColdFile, io.Reader) error) (Offload, error) {
	t.mu.RLock()
	s := t.mu.state
	disks := s.holdRowSets(disk.IDs(disk.Warm(s.disks)))
	t.mu.RUnlock()
	defer disk.ReleaseAll(disks)
	switch {
	case s.failed != nil:
		return Offload{}, s.failed
	case len(s.waiting) > 0 || s.purging() || (len(disks) > 0 && !s.saved.DeletionFiles):
		return Offload{}, fmt.Errorf("store: tablet %d: %w", t.spec.ID, ErrFilesChanging)
	}
	o := Offload{Directory: directory, RowSets: binary.LittleEndian.AppendUint32(nil, uint32(len(disks)))}
	for _, d := range disks {
		for i, f := range coldFilesOf(d.Added, directory) {
			if err := t.uploadFile(d.Names()[i], d.Added.Files()[i], func(in io.Reader) error { return put(f, in) }); err != nil {
				return Offload{}, err
			}
			o.Files = append(o.Files, f)
		}
		stub, err := cold.EncodeStub(t.fs, path.Join(t.dir, manifest.BaseName(d.ID)))
		if err != nil {
			return Offload{}, fmt.Errorf("store: tablet %d: %w", t.spec.ID, err)
		}
		o.RowSets = manifest.AppendFile(manifest.AppendAdded(o.RowSets, d.Added), manifest.FileOf(stub))
	}
	return o, nil
}

func (t *Tablet) uploadFile(name string, want manifest.File, put func(io.Reader) error) error {
	in, err := openFrom(t.fs, path.Join(t.dir, name), 0, want.Size)
	if err != nil {
		t.noteDamage(name, err)
		return err
	}
	defer in.Close()
	checked := &checkedReader{in: in, want: objectOfFile(want), hasher: rowset.NewHasher().Expect(want.Size)}
	if err = put(checked); checked.err != nil {
		t.noteDamage(name, checked.err)
		return fmt.Errorf("store: %s: %w", path.Join(t.dir, name), checked.err)
	}
	return err
}

// Verified returns a reader of the object's content that ends with an error if in has other bytes.
func (o Object) Verified(in io.Reader) io.Reader {
	return &checkedReader{in: in, want: o, hasher: rowset.NewHasher().Expect(o.Size)}
}

type checkedReader struct {
	in     io.Reader
	want   Object
	hasher *rowset.Hasher
	size   int64
	err    error // any other than io.EOF
}

// Read implements io.Reader.
func (r *checkedReader) Read(b []byte) (int, error) {
	n, err := r.in.Read(b)
	r.hasher.Write(b[:n])
	r.size += int64(n)
	if err == io.EOF {
		if got := objectOfFile(manifest.File{Size: r.size, Hash: r.hasher.Sum()}); got != r.want {
			err = fmt.Errorf("got %d bytes of hash %s, want %d of %s: %w", got.Size, got.Hash, r.want.Size, r.want.Hash, rowset.ErrCorrupt)
		}
	}
	if err != io.EOF {
		r.err = err
	}
	return n, err
}

// queueOffload queues an Offload for the tablet's goroutine.
func (s *state) queueOffload(body []byte, r Result) Result {
	if r.Index <= s.committed {
		return r // already executed before the restart
	}
	c, err := parseOffload(body)
	switch {
	case err != nil:
		r.Outcome = Malformed
	case s.Closed != 0:
		r.Outcome, r.Next = Closed, int64(s.Wakes)
	case s.Wakes > c.wakes || !s.areWarm(c.rowsets):
		r.Outcome = Superseded
	default:
		s.waiting = append(slices.Clip(s.waiting), waitingCommit{index: r.Index, offload: &c})
	}
	return r
}

// areWarm reports whether all these rowsets will have local files once the waiting commands are executed.
// It compares their hashes, because a recovery from quorum loss may reuse an id.
func (s *state) areWarm(rowsets []offloaded) bool {
	warm := map[uint64]manifest.Added{}
	deletionFiles := s.saved.DeletionFiles
	for _, d := range disk.Warm(s.disks) {
		warm[d.ID] = d.Added
	}
	for _, w := range s.waiting {
		for _, id := range w.inputs() {
			delete(warm, id)
		}
		for _, a := range w.outputs() {
			warm[a.ID] = a
		}
		deletionFiles = deletionFiles || w.deletionFiles
	}
	for _, o := range rowsets {
		if warm[o.ID] != o.Added {
			return false
		}
		delete(warm, o.ID) // reject a rowset that is listed twice
	}
	return deletionFiles // an older manifest lacks the summaries, and opening it would read the files
}

// executeOffload executes an Offload in the same order as executeCommit. It needs no request: the sweep of
// the directory deletes the files that the new manifest no longer lists.
func (t *Tablet) executeOffload(ctx context.Context, waiting waitingCommit, generation int) error {
	// A stub may have to come from another replica, so the directory's lock is not held while it is written. Its
	// temporary name has a user instead, which keeps a sweep from deleting it.
	for _, rowSet := range waiting.offload.rowsets {
		temp := manifest.StubName(rowSet.ID) + repairSuffix
		t.files.Lock()
		t.files.Use(temp)
		t.files.Unlock()
		defer t.files.Release(temp)
		if err := t.obtainStub(ctx, rowSet, path.Join(t.dir, temp)); err != nil {
			return err
		}
	}

	// A Restore may have replaced the state meanwhile, and this command with it.
	t.files.Lock()
	defer t.files.Unlock()
	s := t.stateNow()
	if s.generation != generation {
		return nil
	}

	// The stubs must be durable under their final names before a manifest lists them.
	t.manager.reached(Renaming)
	disks := slices.Clone(s.disks)
	for _, rowSet := range waiting.offload.rowsets {
		stub := path.Join(t.dir, manifest.StubName(rowSet.ID))
		if err := t.fs.Rename(stub+repairSuffix, stub); err != nil {
			return fmt.Errorf("store: rename a stub: %w", err)
		}
		i := slices.IndexFunc(disks, func(d *disk.RowSet) bool { return d.ID == rowSet.ID })
		listed := disks[i].Listing // the cold version shares the deletions that Apply keeps adding
		listed.Cold = &manifest.ColdCopy{Directory: waiting.offload.directory, Stub: rowSet.stub}
		opened, err := t.source.Open(listed, s.schema)
		if err != nil {
			return err
		}
		defer opened.Release()
		disks[i] = opened
	}
	if err := t.fs.SyncDir(t.dir); err != nil {
		return fmt.Errorf("store: rename a stub: %w", err)
	}
	t.manager.reached(DirectorySynced)

	// A delta cannot make a rowset cold. Closing the file makes the next record a full manifest.
	if err := t.manifest.Close(); err != nil {
		return fmt.Errorf("store: tablet %d: manifest: %w", t.spec.ID, err)
	}
	saved := *s.saved
	saved.Committed = waiting.index
	next, err := t.save(&saved, disks, t.newDeletionJob(waiting.index, saved.Timestamp))
	if err != nil {
		return err
	}

	// The new rowsets share the deletions of the old ones, so the swap has none to carry over.
	t.log.Info("rowsets offloaded", "index", waiting.index, "rowsets", len(waiting.offload.rowsets), "directory", waiting.offload.directory)
	return t.swapRowSets(next, nil, func() error { return nil })
}

// obtainStub writes a stub from the local files, or copies it from another replica if those are damaged.
func (t *Tablet) obtainStub(ctx context.Context, o offloaded, temp string) error {
	stub, cause := cold.EncodeStub(t.fs, path.Join(t.dir, manifest.BaseName(o.ID)))
	if cause == nil && manifest.FileOf(stub) == o.stub {
		own := func(_ context.Context, _ string, off int64) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(stub[off:])), nil
		}
		return download(ctx, t.fs, own, manifest.StubName(o.ID), o.stub, temp)
	}
	err := fmt.Errorf("store: tablet %d: there is no other replica to copy %s from", t.spec.ID, manifest.StubName(o.ID))
	if t.manager.options.Fetch != nil {
		ctx, cancel := context.WithTimeout(ctx, copyLimit)
		defer cancel()
		err = download(ctx, t.fs, t.manager.fetcher(t.spec.ID), manifest.StubName(o.ID), o.stub, temp)
	}
	if err == nil {
		return nil
	}
	for i, name := range o.Names() {
		if damage := verifyFile(t.fs, path.Join(t.dir, name), o.Files()[i]); damage != nil {
			t.noteDamage(name, damage)
		}
	}
	return errors.Join(cause, err)
}

// AwaitExecuted waits until this replica has applied the entry at index, and has executed it if it changes files.
func (t *Tablet) AwaitExecuted(ctx context.Context, index uint64) error {
	return t.awaitState(ctx, func(s *state) bool { return s.applied >= index && (len(s.waiting) == 0 || s.waiting[0].index > index) })
}
