package raftlog

// Runs: how peers recognize a data directory that is an older copy of itself.

import (
	"crypto/rand"
	"encoding/binary"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"nyala/internal/wait"
)

const (
	runsKey = "runs" // key in the identity group: this log's recent runs
	seenKey = "seen" // key in the identity group: the last known position of each peer

	runsKept  = 32               // a peer that missed more starts than this cannot detect a stale copy
	seenEvery = 10 * time.Second // interval for saving the peers' progress within their runs
)

// position is a point in the history of a data directory. The zero value means none.
type position struct {
	run      uint64 // counts the times that the log was opened
	token    uint64 // random for each run, so two copies of a directory differ after their first start
	sequence uint64 // sequence of a synced WAL write
}

func (e *encoder) position(p position) { e.u64(p.run); e.u64(p.token); e.u64(p.sequence) }
func (d *decoder) position() position {
	return position{run: d.u64(), token: d.u64(), sequence: d.u64()}
}

// history lists the last runs of a directory, oldest first, each with the position where it ended.
type history []position

func (e *encoder) history(h history) {
	e.u8(uint8(len(h)))
	for _, p := range h {
		e.position(p)
	}
}

func (d *decoder) history() (h history) {
	for range d.u8() {
		h = append(h, d.position())
	}
	return h
}

// lacks reports whether the directory has provably never been at a position.
func (h history) lacks(p position) bool {
	if p.run == 0 || len(h) == 0 || p.run < h[0].run {
		return false
	}
	return !slices.ContainsFunc(h, func(end position) bool {
		return end.run == p.run && end.token == p.token && end.sequence >= p.sequence
	})
}

// runs holds this log's history and the positions at which its peers were last seen.
//
// A rolled-back disk is internally consistent, so only a peer can detect that it has lost votes
// and entries. Each node therefore reports its position in handshakes and pings, and its peers
// store it. A node reports only synced writes, so a crash never takes it back before a reported
// position. A counter of starts alone would miss a snapshot of a running node, and a copy that is
// started often enough.
type runs struct {
	history  history       // set by Open; the last element is the current, open-ended run
	recorded atomic.Uint64 // sequence of a write that recorded this run in the WAL; 0 until then
	public   atomic.Bool   // Announce sets it
	changed  chan struct{} // capacity 1: a peer was seen in a new run
	mu       struct {
		sync.Mutex
		seen    map[raft.ServerID]position
		unsaved bool
	}
}

func (r *runs) current() position { return r.history[len(r.history)-1] }

// openRuns reads the stored runs, ends the last one, and adds this one in memory.
func (l *Log) openRuns() error {
	r := &l.runs
	values := l.wal.Group(identityGroup)
	r.changed = make(chan struct{}, 1)
	r.mu.seen = map[raft.ServerID]position{}
	var token [8]byte
	rand.Read(token[:]) // never fails
	this := position{run: 1, token: binary.LittleEndian.Uint64(token[:]) | 1, sequence: math.MaxUint64}
	if d := (&decoder{b: values.Value(runsKey)}); len(d.b) > 0 {
		r.history = d.history()
		if d.err != nil {
			return d.err
		}
	}
	if n := len(r.history); n > 0 {
		_, r.history[n-1].sequence = l.wal.Sequences()
		this.run = r.history[n-1].run + 1
	}
	r.history = append(r.history[max(0, len(r.history)+1-runsKept):], this)
	d := &decoder{b: values.Value(seenKey)}
	for len(d.b) > 0 && d.err == nil {
		id := raft.ServerID(d.string())
		r.mu.seen[id] = d.position()
	}
	return d.err
}

// BeginRun records this start in the WAL, and starts persisting the peers' positions. It does not
// wait for the disk. Call it once.
func (l *Log) BeginRun() {
	l.wg.Go(func() {
		var e encoder
		e.history(l.runs.history)
		if l.wal.Group(identityGroup).Set(runsKey, e.b) != nil {
			return // the log is closed, or has failed and is stopping the node
		}
		written, _ := l.wal.Sequences()
		l.runs.recorded.Store(written)
		l.wal.SyncSoon()
		l.pingAll()
		l.saveSeenLoop()
	})
}

// Announce lets the peers record this run. They then reject all other copies of the data directory,
// so call it only when this node is about to take part in its groups.
func (l *Log) Announce() {
	l.runs.public.Store(true)
	l.pingAll()
}

// position returns what this node reports to its peers. It excludes the last write, because
// corruption there is indistinguishable from a torn write (package wal).
func (l *Log) position() position {
	_, synced := l.wal.Sequences()
	if recorded := l.runs.recorded.Load(); !l.runs.public.Load() || recorded == 0 || synced < recorded {
		return position{}
	}
	p := l.runs.current()
	p.sequence = synced - 1
	return p
}

// note remembers a position that a peer has reported.
func (r *runs) note(id raft.ServerID, p position) {
	r.mu.Lock()
	old := r.mu.seen[id]
	if p.run > old.run || (p.run == old.run && p.token == old.token && p.sequence > old.sequence) {
		r.mu.seen[id] = p
		r.mu.unsaved = true
	}
	r.mu.Unlock()
	if p.run > old.run {
		wait.Signal(r.changed)
	}
}

func (r *runs) lastSeen(id raft.ServerID) position {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.seen[id]
}

// saveSeenLoop saves the peers' positions until the log is closed. A save advances this node's own
// position, which the peers then save. So progress within a run is saved only if the WAL has had
// other writes too. Otherwise an idle cluster would write forever.
func (l *Log) saveSeenLoop() {
	ticker := time.NewTicker(seenEvery)
	defer ticker.Stop()
	var saved uint64
	for {
		select {
		case <-l.runs.changed:
		case <-ticker.C:
			if written, _ := l.wal.Sequences(); written == saved {
				continue
			}
		case <-l.ctx.Done():
			return
		}
		if l.saveSeen() != nil {
			return // the log has failed and is stopping the node
		}
		saved, _ = l.wal.Sequences()
	}
}

func (l *Log) saveSeen() error {
	r := &l.runs
	r.mu.Lock()
	seen := maps.Clone(r.mu.seen)
	unsaved := r.mu.unsaved
	r.mu.unsaved = false
	r.mu.Unlock()
	if !unsaved {
		return nil
	}
	var e encoder
	for _, id := range slices.Sorted(maps.Keys(seen)) {
		if !l.gone(splitServerID(id)) {
			e.string(string(id))
			e.position(seen[id])
		}
	}
	return l.wal.Group(identityGroup).Set(seenKey, e.b)
}
