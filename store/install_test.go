package store

import (
	"cmp"
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

func peerOf(s *single) Fetcher {
	return func(_ context.Context, name string, off int64) (io.ReadCloser, error) { return s.OpenFile(name, off) }
}

// A Restore repairs a failed replica, even if one of its files has the same name as the others' but
// different content. A scan that started earlier continues.
func TestInstallRepairsFailedReplica(t *testing.T) {
	mem := vfs.NewMem()
	good, bad := newSingle(t, vfs.NewMem()), newSingle(t, mem)
	good.apply(pairs(batch.Upsert, 1, 1, 2, 2), 100)
	bad.apply(pairs(batch.Upsert, 1, 1, 2, 99, 3, 3), 100) // differs from the log
	good.flush(0)
	bad.flush(0)
	good.apply(pairs(batch.Upsert, 1, 5), 200)
	good.flush(0)
	scan, err := bad.Scan(ScanOptions{})
	if err != nil {
		t.Fatal(err)
	}
	damaged := pairs(batch.Upsert, 7, 7)
	damaged[batch.HeaderSize+9] ^= 1
	if r := bad.apply(damaged, 0); r.Outcome != Failed {
		t.Fatalf("got %+v", r)
	}
	d, body, err := good.Manifest()
	if err != nil {
		t.Fatal(err)
	}
	if err := bad.Restore(d, body); err == nil {
		t.Fatal("restored without the files")
	}
	short := func(ctx context.Context, name string, off int64) (io.ReadCloser, error) {
		return nil, errors.New("no peer")
	}
	if err := bad.Prepare(t.Context(), body, short); err == nil {
		t.Fatal("prepared without a peer")
	}
	if err := bad.Prepare(t.Context(), body, peerOf(good)); err != nil {
		t.Fatal(err)
	}
	if err := bad.Restore(d, body); err != nil {
		t.Fatal(err)
	}
	if b, err := scan.Next(); err != nil || b.Rows != 3 {
		t.Fatal(b, err)
	}
	if err := scan.Close(); err != nil {
		t.Fatal(err)
	}
	for _, s := range []*single{bad, newSingle(t, mem)} {
		s.want(100, "1=1 2=2 ")
		s.want(0, "1=5 2=2 ")
	}
	if bad.Err() != nil || bad.Status().Hash != good.Status().Hash {
		t.Fatal("not the same", bad.Err())
	}
	if p := Check(mem, "d"); len(p) != 0 {
		t.Fatal(p)
	}
	if r := bad.apply(pairs(batch.Upsert, 8, 8), 300); r.Outcome != Applied {
		t.Fatalf("got %+v", r)
	}
}

// Restore rejects a manifest of another tablet, or one that differs from what Raft announced.
func TestInstallRejectsWrongManifest(t *testing.T) {
	s := newSingle(t, vfs.NewMem())
	m := emptyManifest(Spec{ID: 4, Schema: pairSchema()})
	if err := s.Restore(Durable{}, m.AppendTo(nil)); err == nil {
		t.Error("another tablet's manifest")
	}
	m = emptyManifest(s.Spec())
	m.Durable = manifest.Durable{Index: 9, Term: 1}
	if err := s.Restore(Durable{Index: 8, Term: 1}, m.AppendTo(nil)); err == nil {
		t.Error("a manifest of another index")
	}
	if err := s.Restore(Durable{Index: 9, Term: 1}, m.AppendTo(nil)[:20]); err == nil {
		t.Error("a cut manifest")
	}
	if err := s.Restore(Durable{Index: 9, Term: 1}, m.AppendTo(nil)); err != nil || s.Durable().Index != 9 {
		t.Error(err)
	}
	if _, err := s.OpenFile("manifest", 0); err == nil {
		t.Error("gave out a file that is none of its rowsets")
	}
}

// A manifest with a later index may predate this replica's last compaction. The inputs then return,
// and so does the output when the log repeats the compaction. A scan that pinned them when they
// became obsolete must not delete them.
func TestInstallUndoesCompaction(t *testing.T) {
	mem := vfs.NewMem()
	leader, ahead := newSingle(t, vfs.NewMem()), newSingle(t, mem)
	for k := range int64(2) {
		for _, s := range []*single{leader, ahead} {
			s.apply(pairs(batch.Upsert, k, k), Timestamp(100+k))
			s.flush(0)
		}
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	scan := func() *Scanner {
		s, err := ahead.Scan(ScanOptions{})
		must(err)
		return s
	}
	end := func(s *Scanner) {
		t.Helper()
		must(s.Close())
		if p := Check(mem, "d"); len(p) != 0 {
			t.Fatal(p)
		}
	}
	c, err := ahead.compact(t.Context(), ahead.mu.disks, &compactor{})
	must(err)
	ofSources := scan()
	ahead.apply(c.entry(), 0)
	must(ahead.work())
	ofMerged := scan()

	_, err = leader.saveIdle()
	must(err)
	d, body, err := leader.Manifest()
	must(err)
	must(ahead.Prepare(t.Context(), body, peerOf(leader)))
	must(ahead.Restore(d, body))
	end(ofSources)

	ahead.apply(c.entry(), 0)
	must(ahead.work())
	end(ofMerged)
	if names, _ := mem.List(ahead.dir); len(names) != 3 {
		t.Fatalf("got %v, want the manifest and the files of one rowset", names)
	}
	newSingle(t, mem).want(0, "0=0 1=1 ")
}

func TestCopyPassesTheSendersDamagedFile(t *testing.T) {
	sender, other, to := withDeadRow(t), withDeadRow(t), newSingle(t, vfs.NewMem())
	corrupt(t, sender.Tablet, manifest.DeletionsSuffix)
	to.manager.options.Fetch = func(_ context.Context, _ ID, name string, off int64) (io.ReadCloser, error) {
		return other.OpenFile(name, off)
	}
	d, body, _ := sender.Manifest()
	fetch := func(_ context.Context, name string, off int64) (io.ReadCloser, error) {
		return sender.OpenFile(name, off)
	}
	if err := cmp.Or(to.Prepare(t.Context(), body, fetch), to.Restore(d, body)); err != nil {
		t.Fatal(err)
	}
	to.want(0, "1=2 2=1 ")
}

// Neither replica accumulates files while a copy keeps starting over.
func TestAbandonedCopiesKeepFewFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := withDeadRow(t), newSingle(t, vfs.NewMem())
		lasting := manifest.ParquetName(from.mu.disks[0].ID)
		fetch := func(_ context.Context, name string, off int64) (io.ReadCloser, error) {
			return from.OpenFile(name, off)
		}
		from.apply(pairs(batch.Upsert, 9, 9), 0)
		from.flush(0)
		for range 20 {
			_, body, _ := from.Manifest()
			retried := download(t.Context(), vfs.NewMem(), fetch, lasting, from.durableFiles()[lasting], "retried")
			c, err := from.compact(t.Context(), from.mu.disks[1:], &compactor{})
			if err := cmp.Or(retried, err, to.Prepare(t.Context(), body, fetch)); err != nil {
				t.Fatal(err)
			}
			from.apply(c.entry(), 0)
			if err := cmp.Or(from.work(), to.work()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(disk.CopyLease * 2 / 3)
		}
		for _, s := range []*single{from, to} {
			if names, _ := s.fs.List(s.dir); len(names) > 8+2*2 { // two copies at once keep their leases
				t.Errorf("got the files %v", names)
			}
		}
	})
}

func TestSlowerOfTwoCopiesKeepsItsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := withDeadRow(t)
		_, body, _ := from.Manifest()
		from.compactAll()
		for _, pause := range []time.Duration{0, disk.CopyLease * 2 / 3} {
			to := newSingle(t, vfs.NewMem())
			err := to.Prepare(t.Context(), body, func(_ context.Context, name string, off int64) (io.ReadCloser, error) {
				time.Sleep(pause)
				from.sweep()
				return from.OpenFile(name, off)
			})
			if err != nil {
				t.Fatalf("with pauses of %s: %v", pause, err)
			}
		}
	})
}
