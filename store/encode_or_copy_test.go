package store

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/batch"
	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

// The leader encodes each flush, and the followers copy the files, except for the flushes that they
// check.
func TestFollowersCopyLeaderFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{FlushAge: time.Hour})
		defer g.close()
		const flushes = 64
		checks := [3]int{flushes, 0, 0}
		both := 0
		for i := range int64(flushes) {
			g.write(1, i, 2, i, 100+i, i)
			if err := g.managers[0].Flush(t.Context(), 3); err != nil {
				t.Fatal(err)
			}
			g.equal(int(i) + 1)
			n := 0
			for i, tb := range g.tablets[1:] {
				if tb.checks(g.tablets[0].Durable().Index) {
					checks[1+i]++
					n++
				}
			}
			both += n / 2
		}
		for i := range g.points {
			encoded, copied := int(g.points[i][FilesSynced].Load()), int(g.points[i][Copied].Load())
			if encoded != checks[i] || copied != flushes-checks[i] {
				t.Errorf("node %d encoded %d and copied %d of %d flushes, want %d encoded", i, encoded, copied, flushes, checks[i])
			}
		}
		if least := min(checks[1], checks[2]); least == 0 || max(checks[1], checks[2]) > flushes/4 || both > least {
			t.Errorf("of %d flushes the followers check %d, both of them %d", flushes, checks[1:], both)
		}
		if both == checks[1] && both == checks[2] {
			t.Errorf("both followers check the same %d flushes", both)
		}
	})
}

// A replica still gets the files if its peers are unreachable, send wrong bytes or hang.
func TestEncodesWhatCannotBeCopied(t *testing.T) {
	for name, fetch := range map[string]func(ctx context.Context) (io.ReadCloser, error){
		"no peer": func(context.Context) (io.ReadCloser, error) { return nil, errors.New("no route to host") },
		"hangs": func(ctx context.Context) (io.ReadCloser, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		},
		"other bytes": func(context.Context) (io.ReadCloser, error) {
			time.Sleep(100 * time.Millisecond)
			return io.NopCloser(strings.NewReader("rubbish")), nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newGroup(t, ManagerOptions{FlushAge: time.Hour})
				defer g.close()
				g.managers[2].options.Fetch = func(ctx context.Context, _ ID, _ string, _ int64) (io.ReadCloser,
					error) {
					return fetch(ctx)
				}
				g.write(1, 1, 2, 2)
				for g.checked() {
					g.write(1, 1)
				}
				if err := g.managers[0].Flush(t.Context(), 3); err != nil {
					t.Fatal(err)
				}
				g.write(2, 3) // deleted while node 2 waits
				time.Sleep(copyLimit + time.Second)
				g.equal(1)
				if n := g.points[2][CopyFailed].Load(); n != 1 || g.points[2][FilesSynced].Load() != 1 || g.points[1][Copied].Load() != 1 {
					t.Errorf("gave up copying %d times", n)
				}
				if names, err := g.managers[2].options.FS.List("d/3"); err != nil || len(names) != 3 {
					t.Errorf("left %v %v", names, err)
				}
			})
		})
	}
}

// Jobs that queued up during a copy timeout do not each wait again. Later jobs are copied.
func TestQueuedJobsSkipCopyAfterTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{FlushAge: time.Hour})
		defer g.close()
		var reached atomic.Bool
		fetch := g.managers[2].options.Fetch
		g.managers[2].options.Fetch = func(ctx context.Context, id ID, name string, off int64) (io.ReadCloser, error) {
			if !reached.Load() {
				return nil, errors.New("no such file")
			}
			return fetch(ctx, id, name, off)
		}
		flush := func(key int64) {
			g.write(key, 1)
			for g.checked() {
				g.write(key, 1)
			}
			if err := g.managers[0].Flush(t.Context(), 3); err != nil {
				t.Fatal(err)
			}
		}
		const flushes = 3
		for key := range int64(flushes) {
			flush(key)
		}
		time.Sleep(copyLimit + time.Second)
		if got, want := g.tablets[2].Status().Committed, g.tablets[0].Status().Committed; got != want {
			t.Fatalf("committed up to %d, want %d", got, want)
		}
		reached.Store(true)
		flush(flushes)
		g.equal(flushes + 1)
		if n := g.points[2][Copied].Load(); n != 1 {
			t.Errorf("copied %d flushes, want the last one", n)
		}
	})
}

// The followers wait while no Commit arrives. The next leader encodes and proposes.
func TestNextLeaderEncodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{FlushAge: time.Hour})
		defer g.close()
		g.write(1, 1)
		for g.checked() {
			g.write(1, 1)
		}
		freeze := freezeCommand{}.entry()
		hang := make(chan struct{})
		g.turn <- struct{}{}
		g.hang = hang
		e := Entry{Index: uint64(len(g.log) + 1), Term: 1, Data: freeze}
		batch.Stamp(freeze, 5)
		g.log = append(g.log, e)
		<-g.turn
		for _, tb := range g.tablets {
			tb.Apply([]Entry{e})
		}
		time.Sleep(time.Minute)
		if n := g.points[1][FilesSynced].Load(); n != 0 {
			t.Errorf("a follower encoded %d times", n)
		}
		g.turn <- struct{}{}
		g.leader, g.hang = 1, nil
		<-g.turn
		time.Sleep(2 * time.Second)
		g.equal(1)
		close(hang)
		g.equal(1)
	})
}

// A replica that applied different entries than the leader reports how it differs when it copies
// files.
func TestDivergenceIsDetected(t *testing.T) {
	for what, other := range map[string]func(s *single){
		"entries": func(s *single) { s.apply(pairs(batch.Upsert, 1, 1, 2, 99), 100) },
		"deletions": func(s *single) {
			s.apply(pairs(batch.Upsert, 1, 1, 2, 2), 100)
			s.mu.mem.Deletions.Set(1, 100)
		},
		"ledger and time": func(s *single) {
			s.apply(pairs(batch.Upsert, 1, 1, 2, 2), 100)
			s.mu.horizon++ // a difference that no row shows
		},
	} {
		good, bad := newSingle(t, vfs.NewMem()), newSingle(t, vfs.NewMem())
		bad.manager.options.Fetch = func(_ context.Context, _ ID, name string, off int64) (io.ReadCloser, error) {
			return good.OpenFile(name, off)
		}
		good.apply(pairs(batch.Upsert, 1, 1, 2, 2), 100)
		other(bad)
		for flush := range 2 {
			both := func(data []byte) {
				good.apply(bytes.Clone(data), 0)
				bad.apply(bytes.Clone(data), 0)
			}
			for both(pairs(batch.Upsert, 3, int64(flush))); bad.checks(good.mu.applied + 1); {
				both(pairs(batch.Upsert, 3, int64(flush)))
			}
			both(freezeCommand{after: good.mu.lastFreeze}.entry())
			if err := errors.Join(good.work(), bad.work()); err != nil {
				t.Fatal(err)
			}
			if bad.mu.frozen[0].encoded != nil {
				t.Fatal("both encode")
			}
			both(good.commitOf(good.mu.frozen[0]).entry())
			if err := errors.Join(good.work(), bad.work()); err != nil {
				t.Fatal(err)
			}
		}
		err := bad.Status().Differs
		if err == nil || !strings.Contains(err.Error(), ": "+what+" differ from the leader's") ||
			!strings.Contains(err.Error(), "tablet 3: flush ") || good.Status().Differs != nil {
			t.Errorf("%s: got %v, the leader %v", what, err, good.Status().Differs)
		}
		good.apply(AdvanceEntry(0), 0)
		good.flush(0)
		d, body, _ := good.Manifest()
		if err := errors.Join(bad.Prepare(t.Context(), body, peerOf(good)), bad.Restore(d, body)); err != nil {
			t.Fatal(err)
		}
		if err := bad.Status().Differs; err != nil {
			t.Errorf("after a restore: %v", err)
		}
	}
}

// If an entry has two rows with one key, both have the same insert time, and the first is deleted
// at that time. When the rows of a copied file are looked up by key and insert time, that deletion
// must not hit the second row.
func TestCopyKeepsLastOfEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{FlushAge: time.Hour})
		defer g.close()
		rows := []int64{7, 1, 7, 2}
		for k := range int64(4 * lookupsPerSort) { // few deletions, so that the rows are not sorted
			rows = append(rows, 100+k, k)
		}
		for g.write(rows...); g.checked(); {
			g.write(200, 1)
		}
		if err := g.managers[0].Flush(t.Context(), 3); err != nil {
			t.Fatal(err)
		}
		g.equal(1)
		if g.points[1][Copied].Load() != 1 {
			t.Fatal("nothing was copied")
		}
		if alive := int64(len(rows)/2 - 1); g.tablets[1].Status().Rows < alive {
			t.Errorf("%d rows where the file was copied, want %d", g.tablets[1].Status().Rows, alive)
		}
	})
}

// The temporary files of a flush are deleted if the replica ends up with other files.
func TestUnusedTemporaryFilesAreDeleted(t *testing.T) {
	for name, finish := range map[string]func(t *testing.T, leader, follower *single, commit []byte){
		"a manifest is installed": func(t *testing.T, leader, follower *single, _ []byte) {
			d, body, err := leader.Manifest()
			if err := errors.Join(err, follower.Prepare(t.Context(), body, peerOf(leader)), follower.Restore(d, body)); err != nil {
				t.Fatal(err)
			}
		},
		"the leader's files differ": func(_ *testing.T, leader, follower *single, commit []byte) {
			follower.manager.options.Fetch = func(_ context.Context, _ ID, name string, off int64) (io.ReadCloser, error) {
				return leader.OpenFile(name, off)
			}
			follower.apply(commit, 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			mem := vfs.NewMem()
			leader, follower := newSingle(t, vfs.NewMem()), newSingle(t, mem)
			work := func(s *single) {
				t.Helper()
				if err := errors.Join(s.work(), s.work()); err != nil {
					t.Fatal(err)
				}
			}
			for i, s := range []*single{leader, follower} {
				s.apply(pairs(batch.Upsert, 1, int64(i)), 100)
				s.apply(freezeCommand{}.entry(), 0)
				work(s)
			}
			want := func(names ...string) {
				t.Helper()
				if got, err := mem.List("d/3"); err != nil || !slices.Equal(got, names) {
					t.Fatalf("got the files %v, %v, want %v", got, err, names)
				}
			}
			want(manifest.BaseName(2)+".flush.keys", manifest.BaseName(2)+".flush.parquet", manifest.FileName)
			commit := leader.commitOf(leader.mu.frozen[0]).entry()
			leader.apply(bytes.Clone(commit), 0)
			work(leader)
			finish(t, leader, follower, commit)
			work(follower)
			want(manifest.KeysName(2), manifest.ParquetName(2), manifest.FileName)
			follower.want(0, "1=0 ")
		})
	}
}
