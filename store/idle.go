package store

// An idle tablet writes its manifest without a flush, so that the log can let go of it.

import (
	"context"
	"slices"
	"time"
)

// A tablet with nothing in memory has all of its rows on disk, up to the last entry. Only its
// manifest ends earlier: after a flush, the log still has the Freeze and the Commit. They would
// keep a whole segment of the node's log for as long as nobody writes, and one more flush would
// leave two more entries. So the tablet writes its manifest as of the last entry.
//
// Each replica does so by itself, at a time of its own, and proposes nothing. The others need not
// know: a manifest is the state at some entry, whoever writes it. Three things must not depend on
// where it ends, because they are compared between replicas: which Freeze is the newest
// (manifest.freeze), the checksum in a Commit (sums.before), and what the log still brings.
const (
	idleQuiet = time.Minute      // without any entry, at least
	idleMost  = 20 * time.Minute // in spite of entries, which bring no rows: reads leave some
)

// idle says when the tablet is to look whether its manifest can follow the log.
type idle struct {
	applied uint64    // the last entry when the tablet looked at its age
	quiet   time.Time // since when that is the last one
	looked  time.Time // when it looked whether it is idle
}

// due tells whether it is time to look, given the last entry applied, and how long to wait for
// another one.
func (i *idle) due(applied uint64, wait time.Duration, now time.Time) bool {
	if i.looked.IsZero() {
		i.looked = now
	}
	if applied != i.applied || i.quiet.IsZero() {
		i.applied, i.quiet = applied, now
	}
	if now.Sub(i.quiet) < wait && now.Sub(i.looked) < idleMost {
		return false
	}
	i.quiet, i.looked = now, now
	return true
}

// whenIdle writes the manifest as of the last entry, if the tablet has been idle. The leader also
// ends the history of many dead rows, so that a compaction can leave them out.
func (t *Tablet) whenIdle(ctx context.Context, s *state, now time.Time) error {
	last := s.applied
	if s.closed > s.durable.Index {
		last = s.closed // the entries of reads must not keep a closed tablet from sleeping
	}
	if !t.idle.due(last, t.quietFor(s), now) || !t.manager.options.Merges() {
		return nil
	}
	saved, err := t.saveIdle()
	if saved && t.manager.options.Durable != nil {
		t.manager.options.Durable(t.spec.ID)
	}
	if err != nil || !t.leads() || !s.onDisk() || !t.hasPastDeaths(s) {
		return err
	}
	return t.proposeOwn(ctx, t.freezeEntry(s))
}

// hasPastDeaths tells whether a DiskRowSet should be written again for its dead rows, but only a
// Freeze can say that no reader may ask for them any more.
func (t *Tablet) hasPastDeaths(s *state) bool {
	horizon := t.horizonNow()
	return slices.ContainsFunc(s.disks, func(d *diskRowSet) bool { return d.deadAt(horizon) && !d.deadAt(s.saved.horizon) })
}

// saveIdle makes the tablet durable up to the last entry, and to those behind it that no tablet is
// given, such as a new leader's first. It does nothing if there are rows in memory, or a flush is
// under way.
func (t *Tablet) saveIdle() (saved bool, err error) {
	t.mu.RLock()
	last, term := t.mu.applied, t.mu.term
	t.mu.RUnlock()
	applied := last
	if passed := t.manager.options.Passed; passed != nil {
		if i, of := passed(t.spec.ID, applied); i > applied {
			last, term = i, of
		}
	}
	t.lockDisk()
	defer t.unlockDisk()
	t.lockTurn()
	t.mu.RLock() // damage is noted without the turn
	s := t.mu.state
	t.mu.RUnlock()
	if s.applied != applied || last <= s.durable.Index || !s.onDisk() {
		t.unlockTurn()
		return false, nil
	}
	m := t.manifestOf(&s, s.last)
	t.unlockTurn()
	m.durable.Index, m.durable.Term, m.committed = last, term, s.committed
	if err := t.manifest.add(&m, s.disks); err != nil {
		return false, err
	}
	t.lockTurn()
	defer t.unlockTurn()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.durable, t.mu.saved = m.durable, &m
	if t.mu.lastFreeze == s.lastFreeze {
		t.mu.writes -= s.writes
	}
	t.notifyLocked()
	return true, nil
}

// savedIdle tells whether the manifest is of an idle tablet, here or where it was copied from. Then all
// nodes know such manifests, whatever this node's catalog has heard.
func (s *state) savedIdle() bool { return s.saved.freeze != s.saved.durable.Index }

// onDisk tells whether the files have all rows of s, and no flush is under way. s may be a copy: so it
// counts batches, and not the rows of a MemRowSet that Apply goes on with.
func (s *state) onDisk() bool {
	return s.failed == nil && len(s.batches) == 0 && len(s.frozen)+len(s.pending)+len(s.waiting) == 0
}
