package store

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// uncompacted is a leader whose debt is reviewed, and whose files are compacted, only by the test.
type uncompacted struct {
	*single
	keys int64
}

func newUncompacted(t *testing.T, fsys vfs.FS) *uncompacted {
	s := newSingle(t, fsys)
	s.manager.cancel()
	<-s.manager.done
	s.manager.mu.tablets[s.spec.ID] = s.Tablet
	return &uncompacted{single: s}
}

// grow adds files that overlap all others.
func (u *uncompacted) grow(files int) {
	for range files {
		u.keys++
		u.apply(pairs(batch.Upsert, u.keys, 0, 1000+u.keys, 0), 0)
		u.flush(0)
	}
}

// wantWrites checks that writes are "free", "slowed" or "stalled", and that the status has a text.
func (u *uncompacted) wantWrites(want, text string) {
	u.tb.Helper()
	u.manager.options.IsLeader = func(ID) bool { return true }
	u.manager.reviewDebt()
	u.manager.options.IsLeader = nil
	got := "free"
	if delay, err := u.Throttle(pairs(batch.Upsert, 1, 1)); err != nil {
		got = "stalled"
	} else if delay > 0 {
		got = "slowed"
	}
	if st := u.Status(); got != want || text == "" && st.Behind != "" || !strings.Contains(st.Behind, text) {
		u.tb.Errorf("at height %d: writes are %s with the status %q, want %s with %q", st.Height, got, st.Behind, want, text)
	}
	if delay, err := u.Throttle(AdvanceEntry(1)); delay != 0 || err != nil {
		u.tb.Errorf("an entry without rows got a delay of %s, and %v", delay, err)
	}
}

// Growing debt throttles writes, and the status says so. It does not if that cannot help.
func TestCompactionBehind(t *testing.T) {
	fsys := vfs.NewMem()
	u := newUncompacted(t, fsys)
	for range 17 {
		u.wantWrites("free", "")
		u.grow(1)
	}
	u.wantWrites("slowed", "17 files cover one key, 17 are small, and dead rows take 0 MiB: rows arrive faster")
	u.grow(2)
	u.wantWrites("stalled", "writes are stalled")
	fsys.SetTotal(1)
	u.wantWrites("free", "not enough disk space")
	fsys.SetTotal(1 << 40)
	u.wantWrites("stalled", "writes are stalled")
	u.setCompactFault(errors.New("broken disk"))
	u.wantWrites("free", "broken disk")
}

func TestInheritedDebtThrottlesOnlyItsGrowth(t *testing.T) {
	u := newUncompacted(t, vfs.NewMem())
	u.grow(40)
	u.wantWrites("free", "built up before an upgrade")
	if got := u.urgency(new(u.stateNow())); got >= debtSlow {
		t.Errorf("an urgency of %.1f would come before slowed tablets", got)
	}
	u.grow(8)
	u.wantWrites("slowed", "writes are slowed")
	u.grow(3)
	u.wantWrites("stalled", "writes are stalled")
	u.compactAll()
	u.grow(10)
	u.wantWrites("free", "")
	u.grow(8)
	u.wantWrites("stalled", "writes are stalled")
}

func TestPurgeYieldsToStalledWrites(t *testing.T) {
	u := newUncompacted(t, vfs.NewMem())
	u.grow(18)
	at := time.Now().Add(time.Hour).UnixMicro()
	u.apply(Erase{Keys: [][]byte{schema.AppendKeyInt(nil, 1, 8)}, AsOf: at, Purge: at}.Entry(), at)
	u.flush(at)
	u.wantWrites("slowed", "writes are slowed")
	purge, before := u.dueCompaction(new(u.stateNow())), u.urgency(new(u.stateNow()))
	u.grow(1)
	merge, after := u.dueCompaction(new(u.stateNow())), u.urgency(new(u.stateNow()))
	if len(purge) != 1 || len(merge) < mergeAtLeast || after <= before {
		t.Errorf("got %d inputs at an urgency of %g, and in the stall %d at %g", len(purge), before, len(merge), after)
	}
}

func TestLongestStallIsCompactedFirst(t *testing.T) {
	var urgencies []float64
	for reviews := range 2 {
		u := newUncompacted(t, vfs.NewMem())
		u.grow(19)
		for range reviews + 1 {
			u.wantWrites("stalled", "writes are stalled")
		}
		urgencies = append(urgencies, u.urgency(new(u.stateNow())))
	}
	if urgencies[1] <= urgencies[0] {
		t.Errorf("got the urgencies %v, want the second to be greater", urgencies)
	}
}

func TestManualCompactionYieldsToStalledWrites(t *testing.T) {
	u := newUncompacted(t, vfs.NewMem())
	u.grow(2)
	u.manager.options.Propose = func(_ context.Context, _ ID, entry []byte) ([]byte, error) {
		r := u.apply(entry, 0)
		if err := u.work(); err != nil {
			return nil, err
		}
		if len(u.mu.frozen) > 0 {
			u.apply(u.commitOf(u.mu.frozen[0]).entry(), 0)
			return r.Append(nil), u.work()
		}
		if u.keys == 2 { // flushes during the first step
			u.grow(18)
			u.wantWrites("stalled", "writes are stalled")
		}
		return r.Append(nil), nil
	}
	if _, err := u.manager.CompactAll(t.Context(), u.spec.ID); err != nil || u.keys == 2 {
		t.Fatalf("got %v after %d flushes", err, u.keys)
	}
	u.wantWrites("free", "")
}
