package store

// The tablet's goroutine: encodes or copies flushes, commits them, proposes Freezes and Commits.

import (
	"context"
	"fmt"
	"math/bits"
	"time"

	"nyala/internal/wait"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Failed work is tried again after a pause that doubles from retryMin to retryMax. There is no last
// attempt: the disk may be full for hours, and the log keeps what is not in files yet.
const (
	retryMin = 100 * time.Millisecond
	retryMax = 30 * time.Second
)

// proposeTimeout ends the wait for a leader that cannot commit. The tablet proposes again later.
const proposeTimeout = 10 * time.Second

// run is the tablet's goroutine. It encodes frozen MemRowSets, or copies the files that the leader
// has encoded, and carries out Commits in log order. Where this replica leads, it proposes Freezes
// and Commits. Manager.CloseTablet waits for it.
func (t *Tablet) run(ctx context.Context) {
	defer close(t.done)
	defer t.attempted(WorkFlush, nil)
	defer t.attempted(WorkCompact, nil)
	pauses := wait.Doubling(retryMin, retryMax)
	for ctx.Err() == nil {
		more, err := t.step(ctx)
		t.setFault(err)
		t.attempted(WorkFlush, err)
		if err == nil {
			if pauses.Reset(); more {
				continue
			}
			select {
			case <-t.kick:
			case <-ctx.Done():
			}
			continue
		}
		pause := pauses.NextBackOff()
		if ctx.Err() == nil {
			t.log.Warn("tablet work failed", "error", err, "again", pause)
		}
		wait.Sleep(ctx, pause)
	}
}

func (t *Tablet) setFault(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.fault = err
}

// step does one piece of work. more says that there may be another one.
func (t *Tablet) step(ctx context.Context) (more bool, err error) {
	s := t.stateNow()
	if s.failed != nil {
		return false, nil
	}
	if len(s.damagedFiles) > 0 && t.repairOne(ctx) {
		return true, nil
	}
	if len(s.waiting) > 0 {
		return true, t.carryOut(ctx, s.waiting[0], s.generation)
	}
	for _, f := range s.frozen {
		if f.encoded == nil && t.encodes(f) {
			return true, t.encode(ctx, f)
		}
		if f.encoded != nil && s.pending[0] == f.freeze && t.leads() {
			t.manager.reached(CommitProposing)
			return false, t.proposeOwn(ctx, t.commitOf(f).entry())
		}
	}
	if d := t.unlisted(&s); d != nil {
		return true, t.list(&s, d)
	}
	if d, size := t.missed(&s); d != nil {
		return true, t.loadKeys(d, size)
	}
	now := time.Now()
	if err := t.whenIdle(ctx, &s, now); err != nil {
		return false, err
	}
	if s.writes == 0 || s.lastFreeze != t.age.freeze || t.age.since.IsZero() {
		t.age.since, t.age.freeze = now, s.lastFreeze
	}
	if s.writes == 0 {
		return false, nil
	}
	forced := t.force.Swap(false)
	if len(s.frozen) > 0 || !forced && !(t.leads() && t.full(&s, now.Sub(t.age.since))) {
		return false, nil
	}
	return false, t.proposeOwn(ctx, t.freezeEntry(&s))
}

// full tells whether the MemRowSet should be flushed for its size or its age.
func (t *Tablet) full(s *state, age time.Duration) bool {
	return age >= t.manager.options.FlushAge || s.mem.full() || s.closed != 0
}

// nextFlush is the size at which the MemRowSet that follows m is full. Tablets that begin to fill
// at the same moment, and fill equally fast, would all be encoded at the same moment, again and
// again, while fresh rows wait for a processor. So the first MemRowSet after a start, or after a
// flush by age, is full at a size of the tablet's own. The later ones are full at FlushBytes and
// keep that distance. All replicas find the same sizes, whoever leads next.
func (t *Tablet) nextFlush(m *memRowSet) int64 {
	most := t.manager.options.FlushBytes
	if m.full() || t.manager.budget.pressed() { // those that are flushed for memory come one after the other anyway
		return most
	}
	return firstFlush(t.spec.ID, most)
}

// firstFlush spreads tablets evenly between an eighth of FlushBytes and all of it. Their ids mostly
// follow each other, so it takes multiples of the golden ratio (Knuth, The Art of Computer
// Programming, 6.4).
func firstFlush(id ID, most int64) int64 {
	share, _ := bits.Mul64(uint64(most-most/8), uint64(id)*0x9E3779B97F4A7C15)
	return most/8 + int64(share)
}

func (t *Tablet) leads() bool {
	o := &t.manager.options
	return o.IsLeader != nil && o.IsLeader(t.spec.ID)
}

// freezeEntry is a Freeze of the state s.
func (t *Tablet) freezeEntry(s *state) []byte {
	return freezeCommand{horizon: t.horizonNow(), after: s.lastFreeze}.entry()
}

// horizonNow is the time up to which the history of the tablet may end now.
func (t *Tablet) horizonNow() Timestamp {
	o := &t.manager.options
	horizon := o.Now().Add(-max(t.spec.History, schema.HistoryMin)).UnixMicro()
	if held := o.Held(); held != 0 {
		return min(horizon, held)
	}
	return horizon
}

// proposeOwn proposes for the tablet's goroutine, which has other work. It gives the proposal up as
// soon as there is a Commit to carry out, or a Restore has changed the state. Otherwise an old
// leader would wait for its proposal while its successor's Commit waits for it.
func (t *Tablet) proposeOwn(ctx context.Context, entry []byte) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	t.overtaken.Store(&cancel)
	defer t.overtaken.Store(nil)
	t.mu.RLock()
	generation, waiting := t.mu.generation, len(t.mu.waiting)
	t.mu.RUnlock()
	if waiting > 0 {
		return nil
	}
	_, err := t.propose(ctx, entry)
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.mu.generation != generation || len(t.mu.waiting) > 0 {
		return nil
	}
	return err
}

// overtake ends the proposal that proposeOwn waits for.
func (t *Tablet) overtake() {
	if cancel := t.overtaken.Load(); cancel != nil {
		(*cancel)()
	}
}

func (t *Tablet) propose(ctx context.Context, entry []byte) (Result, error) {
	if t.manager.options.Propose == nil {
		return Result{}, fmt.Errorf("store: tablet %d: nothing can be proposed: the store was opened without a log", t.spec.ID)
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	out, err := t.manager.options.Propose(ctx, t.spec.ID, entry)
	if err != nil {
		return Result{}, fmt.Errorf("store: propose %s: %w", batch.Kind(entry[4]), err)
	}
	r, err := ParseResult(out)
	if err == nil {
		err = r.Err()
	}
	return r, err
}
