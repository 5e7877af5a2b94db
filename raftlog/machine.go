package raftlog

// machine adapts a StateMachine to raft's FSM.

import (
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"nyala/offsets/assert"
)

// machine is the raft.BatchingFSM in front of a StateMachine.
type machine struct {
	g       *Group
	applied atomic.Uint64 // last index passed to the state machine; written only by raft's FSM goroutine
	members atomic.Pointer[membership]
}

// ApplyBatch passes committed entries to the state machine. raft calls it on its FSM goroutine, in
// log order. raft omits no-ops and barriers, and includes membership changes because this is a
// batching FSM (rule 8). Each result is the state machine's, or the error of a failed group.
func (m *machine) ApplyBatch(logs []*raft.Log) []any {
	// Rule 18. raft continues until it is shut down, and may have read a no-op in place of an unreadable entry.
	// The state machine could make a state durable that lacks this entry.
	if failed := m.g.Err(); failed != nil {
		return slices.Repeat([]any{failed}, len(logs))
	}

	entries := make([]Entry, len(logs))
	for i, l := range logs {
		assert.That(l.Index > m.applied.Load(), "raftlog: group %d: entry %d applied at %d", m.g.id, l.Index, m.applied.Load())
		kind := Command
		if l.Type == raft.LogConfiguration {
			kind = Membership
		}
		entries[i] = Entry{Index: l.Index, Term: l.Term, Kind: kind, Data: l.Data}
	}
	results := m.g.sm.Apply(entries)
	m.g.log.reached(Applied)
	assert.That(len(results) == len(entries), "raftlog: group %d: %d results for %d entries", m.g.id, len(results), len(entries))
	if len(entries) > 0 {
		m.applied.Store(entries[len(entries)-1].Index)
	}
	for _, e := range entries {
		if e.Kind == Membership {
			m.members.Store(&membership{data: e.Data, index: e.Index})
		}
	}
	out := make([]any, len(results))
	for i, r := range results {
		out[i] = r
	}
	return out
}

// Apply only satisfies the interface: raft never calls it on a batching FSM.
func (m *machine) Apply(l *raft.Log) any { return m.ApplyBatch([]*raft.Log{l})[0] }

// Snapshot always fails. raft would label the manifest with its last applied index and truncate
// the log there, but the state machine's durable index is lower.
func (m *machine) Snapshot() (raft.FSMSnapshot, error) { return nil, raft.ErrNothingNewToSnapshot }

// Restore installs a received manifest as the state, and drops the entries that it replaces.
func (m *machine) Restore(r io.ReadCloser) error {
	stream, err := io.ReadAll(r)
	if err != nil {
		return fmt.Errorf("raftlog: group %d: installed manifest: %w", m.g.id, err)
	}
	d, manifest, err := parseStream(stream)
	if err != nil {
		return err
	}
	if d.Index < m.applied.Load() && !m.g.log.o.test.without(3) {
		return fmt.Errorf("raftlog: group %d: manifest of index %d, want at least the applied index %d", m.g.id, d.Index, m.applied.Load())
	}
	if err := m.g.sm.Restore(d, manifest); err != nil {
		return fmt.Errorf("raftlog: group %d: restore to %d: %w", m.g.id, d.Index, err)
	}
	m.beginAt(d)
	m.g.log.logger.Info("manifest installed", "group", m.g.id, "index", d.Index, "term", d.Term)
	m.g.log.reached(ManifestRestored)
	if err := m.g.store.dropInstalled(d); err != nil {
		return err
	}
	m.g.log.reached(ManifestInstalled)
	return nil
}

// membership is a committed configuration and its index.
type membership struct {
	data    []byte
	index   uint64
	decoded atomic.Pointer[[]Member] // set by the first Committed, which is polled
}

// beginAt sets the applied position to d.
func (m *machine) beginAt(d Durable) {
	m.applied.Store(d.Index)
	if d.MembersIndex > 0 {
		m.members.Store(&membership{data: d.Members, index: d.MembersIndex})
	}
}

// Passed skips the committed no-ops and barriers that directly follow index, and returns the index
// and term of the last one. It returns index if there is none. A state machine that is durable up
// to index is also durable up to the returned entry. Unless it reports that, each new leader's
// first entry stays in the log until the next write.
func (g *Group) Passed(index uint64) (last, term uint64) {
	r := g.running()
	if r == nil {
		return index, 0
	}
	d := g.sm.Durable() // entries skipped earlier may no longer be in the log
	last = index
	if last < d.Index {
		last, term = d.Index, d.Term
	}
	first := last
	for end := r.AppliedIndex(); last < end; last++ {
		if kind, ok := g.store.wal.Kind(last + 1); !ok || !silent(kind) {
			break
		}
	}
	if last == first {
		return last, term
	}
	e, err := g.store.wal.Get(last)
	if err != nil { // truncated in the meantime, or corrupt, which raft will detect
		return index, 0
	}
	return last, e.Term
}

// Committed returns the latest locally committed membership and the index of its entry, or 0 if
// there is none yet.
func (g *Group) Committed() ([]Member, uint64) {
	m := g.machine.members.Load()
	if m == nil {
		return nil, 0
	}
	if m.decoded.Load() == nil {
		members, err := DecodeMembers(m.data)
		assert.That(err == nil, "raftlog: group %d: members at %d: %v", g.id, m.index, err)
		m.decoded.Store(&members)
	}
	return slices.Clone(*m.decoded.Load()), m.index
}
