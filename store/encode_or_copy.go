package store

// One replica encodes the files of a flush, and the others copy them. Divergent replicas are
// detected.

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"path"
	"time"

	"github.com/cespare/xxhash/v2"

	"nyala/internal/wait"
	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// The files of a flush are identical on every replica, and sorting, encoding and compressing rows
// costs several times as much as copying a file. So only the leader encodes after the Freeze. The
// others wait for the Commit, copy its files from any replica that has them, and verify their
// hashes. No replica depends on another for this: it encodes the files itself if it becomes the
// leader, or cannot copy them within copyLimit.
//
// A replica that only copies would not notice that its rows differ from the leader's. A Commit
// therefore carries checksums of the flush's inputs (sums). In addition, each replica encodes one
// flush in checkEvery itself. This detects what the checksums cannot: rows corrupted in memory, and
// a nondeterministic encoder.
const (
	checkEvery   = 16
	copyLimit    = 10 * time.Second
	copyBytesMin = 16 << 20              // per second; extends copyLimit
	copyPauseMin = 25 * time.Millisecond // after a failed fetch; the leader is about to rename the files
	copyPauseMax = time.Second
)

// copiesMax limits the number of flushes being copied at once, because each uses several MiB of
// buffers.
const copiesMax = 4

// checks reports whether this replica encodes a flush just to compare it with the leader's files.
// Each replica checks different flushes. Otherwise replicas that share a machine would all encode
// at once, and delay new rows.
func (t *Tablet) checks(freeze uint64) bool {
	b := binary.LittleEndian.AppendUint64([]byte(t.manager.options.Replica), uint64(t.spec.ID))
	return xxhash.Sum64(binary.LittleEndian.AppendUint64(b, freeze))%checkEvery == 0
}

// encodes reports whether this replica writes the files of f itself. While a rowset is being given
// up, it must notice any difference from the leader's.
func (t *Tablet) encodes(f *frozenRowSet) bool {
	return f.copyFailed || t.manager.options.Fetch == nil || t.leads() || t.checks(f.freeze) || len(t.stateNow().givenUp) > 0
}

// obtained locates the files of a Commit on this node.
type obtained struct {
	suffix string   // suffix of their temporary names
	rowOf  []uint32 // maps MemRowSet rows to file rows or noRow; if nil, rows are looked up by key
}

// obtain encodes or copies the files of a Commit, under temporary names. It records its progress in
// frozen, so that a retry does not repeat a step that has succeeded.
func (t *Tablet) obtain(ctx context.Context, frozen *frozenRowSet, commit *waitingCommit) (obtained, error) {
	if len(commit.added) == 0 {
		return obtained{}, nil
	}

	// Copying is cheaper, so it is tried first. Encoding is the fallback that needs no other
	// replica.
	if frozen.encoded == nil && !frozen.copied && !t.encodes(frozen) {
		frozen.copied = t.copyFiles(ctx, commit.index, commit.added[0], nil)
		if !frozen.copied && ctx.Err() != nil {
			return obtained{}, ctx.Err()
		}
		frozen.copyFailed = !frozen.copied
	}
	if frozen.encoded == nil && !frozen.copied {
		if err := t.encode(ctx, frozen); err != nil {
			return obtained{}, err
		}
	}

	// The manifest must list the leader's files, so the local ones serve only if they are
	// identical. Otherwise the leader's are needed after all, and their rows show whether this
	// replica has diverged.
	if !frozen.copied && len(frozen.encoded.added) == 1 && frozen.encoded.added[0] == commit.added[0] {
		return obtained{suffix: flushSuffix, rowOf: frozen.encoded.rowOf}, nil
	}
	if !frozen.copied {
		if err := t.fetchRowSet(ctx, t.manager.options.Fetch, commit.added[0]); err != nil {
			return obtained{}, err
		}
		frozen.copied = true
		if !t.sameRows(frozen, commit.added[0]) {
			t.differs(frozen.freeze, "files", fmt.Sprint(frozen.encoded.added), fmt.Sprint(commit.added))
			frozen.same = false
		}
	}

	rowOf, err := t.rowsOf(ctx, frozen, commit.added[0])
	return obtained{suffix: disk.FetchSuffix, rowOf: rowOf}, err
}

// sameRows reports whether the locally encoded files contain the same rows as the copied ones.
// During an upgrade, the leader may run another release whose compression produces different bytes.
func (t *Tablet) sameRows(f *frozenRowSet, a manifest.Added) bool {
	if len(f.encoded.added) != 1 {
		return false
	}
	own := path.Join(t.dir, manifest.BaseName(f.freeze)+flushSuffix)
	copied := path.Join(t.dir, manifest.BaseName(a.ID)+disk.FetchSuffix)
	same, err := rowset.SameRows(t.fs, own, copied)
	if err != nil {
		t.log.Warn("files of a flush could not be compared with the leader's", "job", f.freeze, "error", err)
	} else if same {
		t.log.Info("files have the leader's rows, and were written by another release", "job", f.freeze)
	}
	return same
}

// copyFiles copies the files of the DiskRowSet that the entry at index adds. It reports whether
// they are complete and synced.
//
// After one timeout, it does not try to copy for the jobs that are already queued. Their leader may
// have been lost with its files, and all replicas would then wait for each other for copyLimit per
// job.
func (t *Tablet) copyFiles(ctx context.Context, index uint64, a manifest.Added, step func()) bool {
	if index <= t.noCopiesTo {
		return false
	}

	// The timeout includes the wait for a slot, because the flush is delayed either way.
	begin := time.Now()
	t.manager.reached(Copying)
	ctx, cancel := context.WithTimeout(ctx, copyLimit+time.Duration(a.FileBytes())*time.Second/copyBytesMin)
	defer cancel()
	if acquire(ctx, t.manager.copies) != nil {
		t.manager.reached(CopyFailed)
		return false
	}
	defer func() { <-t.manager.copies }()

	// A download repeats a failed fetch at once, but the leader may not have renamed its files yet.
	// So the pause is a part of the fetch.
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

	// Waiting cannot bring back files that were compacted away. Any other failure is retried until
	// the timeout.
	for {
		err := t.fetchRowSet(ctx, fetch, a)
		if err == nil {
			break
		}
		if ctx.Err() != nil || isCompacted(err) {
			t.log.Warn("files not copied, encoding them locally", "job", manifest.LogIndexOf(a.ID), "took", time.Since(begin), "error", err)
			t.manager.reached(CopyFailed)
			if ctx.Err() != nil {
				t.noCopiesTo = t.stateNow().applied
			}
			return false
		}
		wait.Sleep(ctx, pauses.NextBackOff()) // also back off if the local disk fails
	}

	t.log.Info("files copied", "job", manifest.LogIndexOf(a.ID), "rows", a.Rows, "bytes", a.FileBytes(), "took", time.Since(begin))
	t.manager.reached(Copied)
	return true
}

type tabletFetcher = func(ctx context.Context, id ID, name string, off int64) (io.ReadCloser, error)

func (t *Tablet) fetchRowSet(ctx context.Context, from tabletFetcher, a manifest.Added) error {
	if from == nil {
		return fmt.Errorf("store: tablet %d: the files of flush %d are not on this node, and there is no other replica to copy them from",
			t.spec.ID, a.ID)
	}
	fetch := func(ctx context.Context, name string, off int64) (io.ReadCloser, error) {
		return from(ctx, t.spec.ID, name, off)
	}
	for i, name := range a.Names() {
		temp := path.Join(t.dir, manifest.BaseName(a.ID)+disk.FetchSuffix+path.Ext(name))
		if err := download(ctx, t.outputFS(), fetch, name, a.Files()[i], temp); err != nil {
			return err
		}
		t.manager.reached(FlushFileCopied)
	}
	return nil
}

// If more than one row in lookupsPerSort is dead, sorting the rows is cheaper than looking up the
// dead ones.
const lookupsPerSort = 16

// rowsOf maps each row of f to its row in a copied file. Sorting the rows locally yields the same
// numbers as encoding, but is worthwhile only if many rows are dead. Otherwise it returns nil, and
// rows are looked up by key.
func (t *Tablet) rowsOf(ctx context.Context, f *frozenRowSet, a manifest.Added) ([]uint32, error) {
	if !f.same || f.Deletions.Count()*lookupsPerSort < int64(f.Rows) {
		return nil, nil
	}
	w, err := t.manager.takeWorker(ctx)
	if err != nil {
		return nil, err
	}
	defer t.manager.returnWorker(w)
	f.NeedKeys(t.withTurn)
	rows, rowOf := w.gather(f.schema, f)
	if uint64(len(rows.Refs)) != a.Rows {
		return nil, nil
	}
	return rowOf, nil
}

// sums are checksums of the inputs of a flush. They are equal on replicas that have applied the
// same log.
type sums struct {
	entries   uint64 // covers the checksums, positions and insert times of the MemRowSet's batches, and merged values
	deletions uint64 // covers its rows' delete times, up to the Freeze
	before    uint64 // of the tablet as of the Freeze, without its rows
}

// checksums computes the checksums for the Commit of f, except for sums.before.
func (f *frozenRowSet) checksums() sums {
	var buf [24]byte
	le := binary.LittleEndian
	h := xxhash.New()
	for _, b := range f.Batches {
		le.PutUint32(buf[:], b.First)
		le.PutUint32(buf[4:], b.Sum)
		le.PutUint64(buf[8:], uint64(b.InsertTime))
		le.PutUint64(buf[16:], uint64(b.Rows.Rows))
		h.Write(buf[:])
		if b.Merged {
			sumValues(h, f.schema, b.Rows)
		}
	}
	s := sums{entries: h.Sum64()}
	h.Reset()
	f.Deletions.Each(f.Rows, f.manifest.Timestamp, func(row uint32, at Timestamp) {
		le.PutUint32(buf[:], row)
		le.PutUint64(buf[4:], uint64(at))
		h.Write(buf[:12])
	})
	s.deletions = h.Sum64()
	return s
}

// sumValues adds the values of rows to a checksum. It omits dropped columns and fields, because a
// replica that read the stored row from memory has more of those than one that read it from a file.
func sumValues(h *xxhash.Digest, s *schema.Schema, rows *batch.Batch) {
	var items, value []byte
	for i := range s.Columns {
		column := &s.Columns[i]
		values := rows.Find(i, column.ID)
		if values == nil {
			continue
		}
		if values.Sparse.IsSpilled() {
			values = values.Dense()
		}
		h.Write(values.Valid)
		if !column.Type.Nested() && (values.Nulls == 0 || values.Type.Layout() == schema.Bytes) {
			h.Write(values.Stored().Values) // these do not depend on whether the column is sparse
			continue
		}
		items = items[:0]
		for row := range values.NotNull() {
			v := values.Value(row)
			if column.Type.Nested() {
				value = column.AppendCell(value[:0], v.Bytes, nil)
			} else {
				value = schema.AppendLeaf(value[:0], values.Type, v)
			}
			items = schema.AppendItem(items, value)
		}
		h.Write(items)
	}
}

// frozenMark in the upper half of sums.before means that the lower half is a checksum of the tablet
// as of the Freeze.
const frozenMark = 0x5a46_6e41

// frozenSum returns a checksum of the ledger, timestamp, horizon, membership and schema as of the
// Freeze.
func frozenSum(f *frozenRowSet) uint64 {
	return frozenMark<<32 | xxhash.Sum64(f.manifest.AppendTo(nil))>>32
}

// commitOf returns the Commit for the files that this replica has encoded. f must be the next flush
// to commit.
func (t *Tablet) commitOf(f *frozenRowSet) commitCommand {
	s := f.checksums()
	s.before = frozenSum(f)
	return commitCommand{freeze: f.freeze, sums: s, added: f.encoded.added, deletionFiles: true}
}

// compare compares the checksums of a Commit with those of this replica.
func (t *Tablet) compare(f *frozenRowSet, w *waitingCommit) error {
	if f.compared {
		return nil
	}
	got, want := f.checksums(), w.sums
	if err := f.spill.Load().Err(); err != nil { // the checksums are wrong
		return err
	}

	f.compared = true
	got.before = frozenSum(f)
	if want.before>>32 != frozenMark {
		got.before = want.before // a Commit of data format 1 has a sum that cannot be recomputed
	}
	f.same = got.entries == want.entries && got.deletions == want.deletions
	for _, s := range []struct {
		what      string
		got, want uint64
	}{{"entries", got.entries, want.entries}, {"deletions", got.deletions, want.deletions}, {"ledger and time", got.before, want.before}} {
		if s.got != s.want {
			t.differs(w.freeze, s.what, fmt.Sprintf("%016x", s.got), fmt.Sprintf("%016x", s.want))
		}
	}
	return nil
}

// differs records that this replica has diverged from the leader. The replica continues with the
// leader's files. Its status shows the difference until it installs a manifest or is reopened.
func (t *Tablet) differs(job uint64, what, got, want string) {
	t.log.Error("replica differs from the leader", "job", job, "what", what, "got", got, "want", want)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.differs == nil {
		t.mu.differs = fmt.Errorf("store: tablet %d: flush %d: %s differ from the leader's: got %s, want %s",
			t.spec.ID, job, what, got, want)
	}
}
