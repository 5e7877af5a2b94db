package raftlog

// Housekeeping: one goroutine cuts the logs of all groups and monitors their followers. A purge
// removes all that was written.

import (
	"time"

	"github.com/hashicorp/raft"

	"nyala/internal/wait"
)

// watch is the housekeeper's state for one group.
type watch struct {
	held   time.Time // since when a lagging follower has blocked a truncation; zero if none does
	lag    uint64    // how many entries it lacked at that time
	behind map[raft.ServerID]behind
}

// behind is a lagging follower.
type behind struct {
	match uint64    // highest index known to be replicated to it
	since time.Time // when match last changed, or the follower started to lag
}

// housekeep runs in a goroutine of the log, the housekeeper. Log.Close waits for it.
func (l *Log) housekeep() {
	ticker := time.NewTicker(l.o.Timings.Watchdog / 5)
	defer ticker.Stop()
	var retry <-chan time.Time // nil unless a truncation is pending
	for {
		select {
		case <-ticker.C:
			for _, g := range l.sortedGroups() {
				g.watchFollowers(time.Now())
			}
			continue
		case <-l.truncateWanted:
		case <-retry:
		case <-l.ctx.Done():
			return
		}
		retry = nil
		for _, g := range l.sortedGroups() {
			if g.truncate.Load() {
				g.truncateLog(time.Now())
			}
			if retry == nil && g.truncate.Load() {
				retry = time.After(l.o.Timings.Heartbeat)
			}
		}
	}
}

func (l *Log) wakeHousekeeper() {
	wait.Signal(l.truncateWanted)
}

// truncateLog handles a request from Cut. It removes the entries below the durable index, and the
// entry at that index if it is the last. It keeps the entries after a manifest that is being sent
// (rule 5), and those that a live follower lacks, which are far cheaper to send than a manifest.
// hold.go limits both.
func (g *Group) truncateLog(now time.Time) {
	g.truncate.Store(false)
	d := g.sm.Durable() // before the pins are read: a later pin's manifest is at least this new
	index := g.retained(now, d.Index)
	if index == d.Index {
		g.watch.held = time.Time{}
	}
	g.dropCostlyPins(d.Index)
	index, pinned := g.snaps.pinned(index)
	err := g.store.truncateBelow(index)
	if err == nil && index == d.Index && !pinned {
		err = g.store.empty(d)
	}
	if err != nil {
		g.log.logger.Warn("log truncation failed", "group", g.id, "index", index, "err", err)
	}
	if index < d.Index || pinned {
		g.truncate.Store(true)
	}
}

// retained lowers index to the last entry that all live followers have, as long as their lag
// shrinks in every Timings.Retain. With a fixed limit, a follower could not replay what was written
// during a long copy, and would need one copy after another.
func (g *Group) retained(now time.Time, index uint64) uint64 {
	r := g.running()
	if r == nil || r.State() != raft.Leader {
		return index
	}

	// A follower that is silent, or that would hold too much of the log, gets a manifest instead.
	keepFrom, installed := index, time.Time{}
	for _, member := range g.Members() {
		if member.id() == g.log.self {
			continue
		}
		progress := g.tr.progressOf(member.id(), r.CurrentTerm())
		if progress.match < keepFrom && now.Sub(progress.heard()) < 4*g.log.o.Timings.Heartbeat && g.mayHold(progress.match, index) {
			keepFrom, installed = progress.match, progress.installed
		}
	}
	if keepFrom == index {
		return index
	}

	// A new period begins with the first hold, after the follower has installed a manifest, and if
	// its lag has shrunk during the last period. Otherwise, it loses its hold when the period ends.
	watch := &g.watch
	lag := max(r.LastIndex(), keepFrom) - keepFrom
	switch expired := now.Sub(watch.held) > g.log.o.Timings.Retain; {
	case watch.held.IsZero(), installed.After(watch.held), expired && lag < watch.lag:
		watch.held, watch.lag = now, lag
	case expired:
		return index
	}

	if full := uint64(g.log.appendMax()); lag >= full {
		// After endIfIdle, raft sends the requests again whose responses it has not read.
		keepFrom -= min(keepFrom, (pipelineDepth+1)*full)
	}
	return keepFrom
}

// watchFollowers is a watchdog for unknown replication bugs. This node gives up leadership if a
// follower responds to heartbeats but was sent no entries for Timings.Watchdog, or made no progress
// for six times as long.
func (g *Group) watchFollowers(now time.Time) {
	r := g.running()
	if r == nil || r.State() != raft.Leader {
		g.watch.behind = nil
		return
	}
	if g.watch.behind == nil {
		g.watch.behind = map[raft.ServerID]behind{}
	}
	limit := g.log.o.Timings.Watchdog
	last := r.LastIndex()
	term := r.CurrentTerm()
	for _, m := range g.Members() {
		id := m.id()
		if id == g.log.self {
			continue
		}
		p := g.tr.progressOf(id, term)
		b, known := g.watch.behind[id]
		if !known || p.match >= last || p.match != b.match || p.installing > 0 || now.Sub(p.heard()) > 2*g.log.o.Timings.Heartbeat {
			g.watch.behind[id] = behind{match: p.match, since: now}
			continue
		}
		idle := now.Sub(later(later(p.attempted, p.since), b.since))
		if idle > limit || now.Sub(b.since) > 6*limit {
			g.election.giveUp(m, p.match, last)
		}
	}
}

// Retire marks the log's files for removal. Later entries are written to new files. The caller then
// truncates the logs that RetiredEntries lists, and calls RemoveRetired until it succeeds.
func (l *Log) Retire() error { return l.wal.Retire(identityGroup) }

// RetireBytes returns the free space that Retire needs.
func (l *Log) RetireBytes() int64 { return l.wal.RetireBytes() }

// RetiredEntries returns, by group, the index of the last entry that keeps a retired file in use.
func (l *Log) RetiredEntries() map[uint64]uint64 { return l.wal.RetiredEntries() }

// RemoveRetired frees the retired files, in several steps. It returns nil once all are deleted.
func (l *Log) RemoveRetired() error { return l.wal.RemoveRetired(identityGroup) }
