package store

// One replica encodes the files of a flush, the others copy them; a replica that differs is
// noticed.

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"path"
	"time"

	"github.com/cespare/xxhash/v2"

	"nyala/internal/wait"
	"nyala/store/rowset"
)

// The files of a flush are the same on every replica, and to sort, encode and compress rows costs
// several times as much as to copy a file. So the leader encodes after the Freeze. The others wait
// for the Commit, copy the files that it names from any replica that has them, and check them
// against its hashes. No replica depends on another one for this: it encodes itself when it leads,
// and when it could not copy for copyLimit.
//
// A replica that only copies would not notice that its rows differ from the leader's. So a Commit
// has checksums of what its files were made from (sums). And each replica encodes one flush in
// checkEvery itself, which finds what the checksums cannot: rows that changed in memory, and an
// encoder that is not deterministic.
const (
	checkEvery   = 16
	copyLimit    = 10 * time.Second
	copyBytesMin = 16 << 20              // a second, beyond copyLimit
	copyPauseMin = 25 * time.Millisecond // after a refusal: the leader is about to give the files their names
	copyPauseMax = time.Second
)

// copiesMax bounds the flushes that are copied at once: each has buffers of some MiB.
const copiesMax = 4

// checks tells whether this replica encodes a flush only to compare it with the leader's files. The
// replicas choose different flushes. If they are on one machine, its processors would otherwise
// encode them all at once, and fresh rows would wait.
func (t *Tablet) checks(freeze uint64) bool {
	b := binary.LittleEndian.AppendUint64([]byte(t.manager.options.Replica), uint64(t.spec.ID))
	return xxhash.Sum64(binary.LittleEndian.AppendUint64(b, freeze))%checkEvery == 0
}

// encodes tells whether this replica makes the files of f itself.
func (t *Tablet) encodes(f *frozenRowSet) bool {
	return f.copyFailed || t.manager.options.Fetch == nil || t.leads() || t.checks(f.freeze)
}

// obtained says where the files of a Commit are on this node.
type obtained struct {
	suffix string   // of their temporary names
	rowOf  []uint32 // by row of the MemRowSet: its row in the file, or noRow; nil: to be looked up by key
}

// obtain encodes or copies the files that w names, under temporary names.
func (t *Tablet) obtain(ctx context.Context, f *frozenRowSet, w *waitingCommit) (o obtained, err error) {
	if len(w.added) == 0 {
		return o, nil
	}
	if f.encoded == nil && !f.copied && !t.encodes(f) {
		if f.copied = t.copyFiles(ctx, w.index, w.added[0], nil); !f.copied && ctx.Err() != nil {
			return o, ctx.Err()
		}
		f.copyFailed = !f.copied
	}
	if f.encoded == nil && !f.copied {
		if err := t.encode(ctx, f); err != nil {
			return o, err
		}
	}
	if !f.copied && len(f.encoded.added) == 1 && f.encoded.added[0] == w.added[0] {
		return obtained{flushSuffix, f.encoded.rowOf}, nil
	}
	if !f.copied {
		if err := t.fetchRowSet(ctx, t.manager.options.Fetch, w.added[0]); err != nil {
			return o, err
		}
		f.copied = true
		if !t.sameRows(f, w.added[0]) {
			t.differs(f.freeze, "files", fmt.Sprint(f.encoded.added), fmt.Sprint(w.added))
			f.same = false
		}
	}
	rowOf, err := t.rowsOf(ctx, f, w.added[0])
	return obtained{fetchSuffix, rowOf}, err
}

// sameRows tells whether the files that were encoded here have the rows of those that were copied.
// During an upgrade the leader may be of another release, which compresses to other bytes.
func (t *Tablet) sameRows(f *frozenRowSet, a added) bool {
	if len(f.encoded.added) != 1 {
		return false
	}
	same, err := rowset.SameRows(t.fs, path.Join(t.dir, baseName(f.freeze)+flushSuffix), path.Join(t.dir, baseName(a.id)+fetchSuffix))
	if err != nil {
		t.log.Warn("files of a flush could not be compared with the leader's", "job", f.freeze, "error", err)
	} else if same {
		t.log.Info("files have the leader's rows, and were written by another release", "job", f.freeze)
	}
	return same
}

// copyFiles copies the files of a new DiskRowSet from a replica that has them, and tells whether
// they are here, complete and synced. If not, it leaves none. The entry at index names them.
//
// Once it has waited in vain, it does not try for the jobs that queued up behind. Their leader may
// be gone with its files. Then all replicas would wait for each other, copyLimit for each job.
func (t *Tablet) copyFiles(ctx context.Context, index uint64, a added, step func()) bool {
	if index <= t.noCopiesTo {
		return false
	}
	begin := time.Now()
	t.manager.reached(Copying)
	ctx, cancel := context.WithTimeout(ctx, copyLimit+time.Duration(a.fileBytes())*time.Second/copyBytesMin)
	defer cancel()
	select {
	case t.manager.copies <- struct{}{}:
		defer func() { <-t.manager.copies }()
	case <-ctx.Done():
		t.manager.reached(CopyFailed)
		return false
	}
	pauses := wait.Doubling(copyPauseMin, copyPauseMax)
	fetch := func(ctx context.Context, id ID, name string, off int64) (io.ReadCloser, error) {
		in, err := t.manager.options.Fetch(ctx, id, name, off)
		if err != nil && !isCompacted(err) {
			wait.Sleep(ctx, pauses.NextBackOff())
		}
		if err == nil && step != nil {
			in = pacedReader{in, step}
		}
		return in, err
	}
	for {
		err := t.fetchRowSet(ctx, fetch, a)
		if err == nil {
			break
		}
		if ctx.Err() != nil || isCompacted(err) {
			t.log.Warn("files not copied, they are made here", "job", a.id, "took", time.Since(begin), "error", err)
			t.manager.reached(CopyFailed)
			t.removeCopies(a)
			if ctx.Err() != nil {
				t.noCopiesTo = t.stateNow().applied
			}
			return false
		}
		wait.Sleep(ctx, pauses.NextBackOff()) // also when this node's disk fails
	}
	t.log.Info("files copied", "job", a.id, "rows", a.rows, "bytes", a.fileBytes(), "took", time.Since(begin))
	t.manager.reached(Copied)
	return true
}

// removeCopies deletes files that were not copied completely.
func (t *Tablet) removeCopies(a added) {
	for i := range a.names() {
		name := tempName(a.id, fetchSuffix, i)
		if _, err := t.fs.Stat(path.Join(t.dir, name)); err == nil {
			t.remove(name)
		}
	}
}

type tabletFetcher = func(ctx context.Context, id ID, name string, off int64) (io.ReadCloser, error)

func (t *Tablet) fetchRowSet(ctx context.Context, from tabletFetcher, a added) error {
	if from == nil {
		return fmt.Errorf("store: tablet %d: the files of flush %d are not on this node, and there is no other replica to copy them from", t.spec.ID, a.id)
	}
	fetch := func(ctx context.Context, name string, off int64) (io.ReadCloser, error) {
		return from(ctx, t.spec.ID, name, off)
	}
	for i, name := range a.names() {
		if err := download(ctx, t.fs, fetch, name, a.files()[i], path.Join(t.dir, tempName(a.id, fetchSuffix, i))); err != nil {
			return err
		}
		t.manager.reached(FlushFileCopied)
	}
	return nil
}

// Rows are sorted if more than one in lookupsPerSort has died: that is cheaper than so many
// lookups.
const lookupsPerSort = 16

// rowsOf says which row of a copied file each row of f is. To sort the rows here gives the same
// numbers as encoding, but pays only if many rows have died. If not, it returns nil, and the rows
// are found by their keys.
func (t *Tablet) rowsOf(ctx context.Context, f *frozenRowSet, a added) ([]uint32, error) {
	if !f.same || f.deaths.count.Load()*lookupsPerSort < int64(f.rows) {
		return nil, nil
	}
	w, err := t.manager.takeWorker(ctx)
	if err != nil {
		return nil, err
	}
	defer t.manager.returnWorker(w)
	rows, rowOf := w.gather(f.schema, f)
	if uint64(len(rows.Refs)) != a.rows {
		return nil, nil
	}
	return rowOf, nil
}

// sums are checksums of what the files of a flush were made from. Two replicas that have applied
// the same log have the same.
type sums struct {
	entries uint64 // of the checksums, places and births of the batches in the MemRowSet
	deaths  uint64 // of when its rows died, up to the Freeze
	before  uint64 // of the tablet as of the Freeze, without its rows
}

// sumsOf computes the checksums for the Commit of f, but not before.
func (t *Tablet) sumsOf(f *frozenRowSet) sums {
	var buf [24]byte
	le := binary.LittleEndian
	h := xxhash.New()
	for _, b := range f.batches {
		le.PutUint32(buf[:], b.first)
		le.PutUint32(buf[4:], b.sum)
		le.PutUint64(buf[8:], uint64(b.birth))
		le.PutUint64(buf[16:], uint64(b.rows.Rows))
		h.Write(buf[:])
	}
	s := sums{entries: h.Sum64()}
	h.Reset()
	f.deaths.each(f.rows, f.manifest.timestamp, func(row uint32, at Timestamp) {
		le.PutUint32(buf[:], row)
		le.PutUint64(buf[4:], uint64(at))
		h.Write(buf[:12])
	})
	s.deaths = h.Sum64()
	return s
}

// frozenMark is the upper half of sums.before where the lower half is a checksum of the tablet as
// of the Freeze.
const frozenMark = 0x5a46_6e41

// frozenSum is a checksum of ledger, time, horizon, members and columns as of the Freeze.
func frozenSum(f *frozenRowSet) uint64 {
	return frozenMark<<32 | xxhash.Sum64(f.manifest.appendTo(nil, nil))>>32
}

// commitOf is the Commit of the files that this replica has encoded, if it is the next one.
func (t *Tablet) commitOf(f *frozenRowSet) commitCommand {
	s := t.sumsOf(f)
	s.before = frozenSum(f)
	return commitCommand{freeze: f.freeze, sums: s, added: f.encoded.added}
}

// compare compares the checksums of a Commit with those of this replica.
func (t *Tablet) compare(f *frozenRowSet, w *waitingCommit) {
	if f.compared {
		return
	}
	f.compared = true
	got, want := t.sumsOf(f), w.sums
	if got.before = frozenSum(f); want.before>>32 != frozenMark {
		got.before = want.before // a Commit of data format 1 has a sum that cannot be recomputed
	}
	f.same = got.entries == want.entries && got.deaths == want.deaths
	for _, s := range []struct {
		what      string
		got, want uint64
	}{{"entries", got.entries, want.entries}, {"deaths", got.deaths, want.deaths}, {"ledger and time", got.before, want.before}} {
		if s.got != s.want {
			t.differs(w.freeze, s.what, fmt.Sprintf("%016x", s.got), fmt.Sprintf("%016x", s.want))
		}
	}
}

// differs notes that this replica differs from the leader. The replica takes the leader's files and
// goes on. Its status shows the difference until it is restored or opened again.
func (t *Tablet) differs(job uint64, what, got, want string) {
	t.log.Error("replica differs from the leader", "job", job, "what", what, "got", got, "want", want)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.differs == nil {
		t.mu.differs = fmt.Errorf("store: tablet %d: flush %d: %s differ from the leader's: got %s, want %s", t.spec.ID, job, what, got, want)
	}
}
