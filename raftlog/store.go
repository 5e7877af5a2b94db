package raftlog

// logStore: raft's log store and stable store, backed by the WAL and the manifest.

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"nyala/raftlog/wal"
)

// errNotFound is returned for a stable value that was never set. raft compares its text.
var errNotFound = errors.New("not found")

const (
	keyTerm     = "CurrentTerm" // raft's names
	keyVoteTerm = "LastVoteTerm"
)

// logStore implements raft's LogStore and StableStore over one group's part of the WAL, combined
// with the manifest. F is the durable index, and term(F) its term.
//
//   - The entry at F always exists. If the log no longer has it, or has one from another term, the
//     index and term come from the manifest (rule 1, the sentinel). The entries at or below F are
//     consistent with F, or deleted; recover and dropInstalled ensure that.
//   - A missing entry is raft.ErrLogNotFound itself, because raft compares with == (rule 6).
//   - It does not implement IsMonotonic, because raft would then delete the entire log after an
//     install, including the entries above F.
//   - WAL errors on which raft would panic are not returned to it; see Group.halt.
type logStore struct {
	g    *Group
	wal  *wal.GroupLog
	scan atomic.Uint64 // next index of raft's startup scan for membership changes; 0 after the scan
	mu   struct {
		sync.Mutex
		// truncate is the first entry that the next append replaces, or 0. raft deletes conflicting
		// entries and then appends others. If only the append failed, raft would believe that the
		// deleted entries still exist, and reject all appends until a restart. So both steps happen
		// together.
		truncate uint64
		// stale is the last entry of a log that an install dropped, if it had the manifest's index
		// but a different term. raft caches that term until the next entry is stored (rule 13).
		stale entryID
	}
}

// sentinelMark identifies the sentinel. No real entry has it.
var sentinelMark = []byte("sentinel")

func isSentinel(l *raft.Log) bool {
	return len(l.Extensions) > 0 && &l.Extensions[0] == &sentinelMark[0]
}

// entryID identifies a log entry.
type entryID struct{ index, term uint64 }

func newLogStore(g *Group, w *wal.GroupLog) *logStore { return &logStore{g: g, wal: w} }

// recover reconciles the log with the manifest at startup. A crash may have interrupted an install
// between its two steps, or undone a truncation of the log.
func (s *logStore) recover() error {
	durable := s.g.sm.Durable()
	first, last := s.wal.First(), s.wal.Last()

	// An empty log still records which index comes next, and that must follow the manifest.
	if last == 0 {
		next := s.wal.Next()
		if next > durable.Index+1 { // this replica would vote as if it had less than it acknowledged
			return s.manifestTooOld(next, durable)
		}
		if next != 0 && next != durable.Index+1 {
			return s.wal.Reset(durable.Index + 1)
		}
		return nil
	}

	if first > durable.Index+1 { // rule 7: NewRaft would panic
		return s.manifestTooOld(first, durable)
	}
	if durable.Index == 0 {
		return nil
	}

	// The manifest replaces the entire log, which an interrupted install did not get to drop.
	if last < durable.Index {
		return s.wal.Reset(durable.Index + 1)
	}

	// An entry at F from another term shows that the entries up to it belong to a history that an
	// installed manifest has replaced.
	record, err := s.wal.Get(durable.Index)
	switch {
	case err == wal.ErrNotFound:
		return nil // the log starts just after F
	case err != nil:
		return fmt.Errorf("raftlog: group %d: entry %d: %w", s.g.id, durable.Index, err)
	case record.Term != durable.Term:
		return s.wal.CutBelow(durable.Index + 1)
	}
	return nil
}

func (s *logStore) manifestTooOld(first uint64, d Durable) error {
	return fmt.Errorf("raftlog: group %d: log begins at %d, want at most %d: the manifest ends at %d; it was lost, or is an older copy",
		s.g.id, first, d.Index+1, d.Index)
}

// bootstrap writes the initial membership as the first entry, unless the group has any state. A
// term without a log does not count as state, because a crash between the two writes here leaves
// one.
func (s *logStore) bootstrap(members []Member) error {
	if s.wal.Next() != 0 || s.g.sm.Durable().Index != 0 || s.wal.Value(keyVoteTerm) != nil {
		return nil
	}
	if term, err := s.GetUint64([]byte(keyTerm)); err == nil && term > 1 {
		return nil
	}
	c := configuration(members)
	if !slices.ContainsFunc(members, func(m Member) bool { return m.Voter }) {
		return fmt.Errorf("raftlog: group %d: bootstrap with %d members, want at least one voter", s.g.id, len(members))
	}
	if err := s.wal.Set(keyTerm, binary.LittleEndian.AppendUint64(nil, 1)); err != nil {
		return fmt.Errorf("raftlog: group %d: bootstrap: %w", s.g.id, err)
	}
	s.g.log.reached(BootstrapTerm)
	err := s.wal.Append([]wal.Record{{Index: 1, Term: 1, Kind: uint8(raft.LogConfiguration), Data: raft.EncodeConfiguration(c)}})
	if err != nil {
		return fmt.Errorf("raftlog: group %d: bootstrap: %w", s.g.id, err)
	}
	return nil
}

// FirstIndex reports an empty log. raft would use it only to read the first entry every ten seconds,
// for a metric.
func (s *logStore) FirstIndex() (uint64, error) { return 0, nil }

func (s *logStore) LastIndex() (uint64, error) { return s.wal.Last(), nil }

// beginScan is called before NewRaft, which reads all entries after the manifest to find membership
// changes. For other entries it needs only the kind, so GetLog returns only that. Reading their
// data, which can be gigabytes, took a third of the startup time.
func (s *logStore) beginScan() { s.scan.Store(s.g.sm.Durable().Index + 1) }

// endScan is called after NewRaft. GetLog returns complete entries again.
func (s *logStore) endScan() { s.scan.Store(0) }

// scanned serves a command to the startup scan without reading it. The last entry is always read,
// because raft needs its term before the scan.
func (s *logStore) scanned(index uint64, l *raft.Log) bool {
	if index != s.scan.Load() || index >= s.wal.Last() {
		return false
	}
	s.scan.Store(index + 1)
	if kind, ok := s.wal.Kind(index); !ok || raft.LogType(kind) != raft.LogCommand {
		return false
	}
	*l = raft.Log{Index: index, Type: raft.LogCommand}
	return true
}

// GetLog reads an entry.
func (s *logStore) GetLog(index uint64, l *raft.Log) error {
	if s.scan.Load() != 0 && s.scanned(index, l) {
		return nil
	}

	// The durable index is read after the log. If the entry was truncated just now, the index that
	// allowed this is then seen too.
	record, err := s.wal.Get(index)
	durable := s.g.sm.Durable()
	lacksDurable := index == durable.Index && index != 0 && (err == wal.ErrNotFound || (err == nil && record.Term != durable.Term))
	if lacksDurable && !s.g.log.o.test.without(1) {
		*l = raft.Log{Index: durable.Index, Term: durable.Term, Type: raft.LogNoop, Extensions: sentinelMark}
		return nil
	}

	if err == wal.ErrNotFound {
		// A follower that installs an older manifest resumes after its index, so raft needs the
		// term at that index too (rule 5).
		if term := s.g.snaps.pinnedTerm(index); term != 0 && !s.g.log.o.test.without(1) && !s.g.log.o.test.without(5) {
			*l = raft.Log{Index: index, Term: term, Type: raft.LogNoop, Extensions: sentinelMark}
			return nil
		}
		if s.g.log.o.test.without(6) {
			return fmt.Errorf("raftlog: group %d: %w", s.g.id, raft.ErrLogNotFound)
		}
		return raft.ErrLogNotFound
	}

	if err != nil {
		s.g.halt(fmt.Errorf("raftlog: group %d: entry %d: %w", s.g.id, index, err))
		// raft may be about to apply the entry, and panics without one. This placeholder has no effect,
		// because a failed group sends, stores and applies no more entries (rule 18).
		*l = raft.Log{Index: index, Type: raft.LogNoop}
		return nil
	}

	*l = raft.Log{Index: record.Index, Term: record.Term, Type: raft.LogType(record.Kind), Data: record.Data, Extensions: record.Extensions,
		AppendedAt: fromUnixNano(record.AppendedAt)}
	return nil
}

// lastEntry identifies the last entry of the log. It returns false if the log is empty, or if that entry is
// unreadable. The group then fails, because it would claim a shorter log in elections than raft knows it to have.
func (s *logStore) lastEntry() (entryID, bool) {
	index := s.wal.Last()
	r, err := s.wal.Get(index)
	if err != nil && err != wal.ErrNotFound {
		s.g.halt(fmt.Errorf("raftlog: group %d: entry %d: %w", s.g.id, index, err))
	}
	return entryID{index: r.Index, term: r.Term}, err == nil
}

// StoreLog appends an entry.
func (s *logStore) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs appends entries and returns when they are durable.
func (s *logStore) StoreLogs(logs []*raft.Log) error {
	// Rule 18. raft takes the placeholder of an unreadable entry for a conflict. This append would then
	// truncate entries that the replica has acknowledged.
	if failed := s.g.Err(); failed != nil {
		return failed
	}

	if f := s.g.log.o.test.storeLogs; f != nil {
		if err := f(s.g.id); err != nil {
			s.setTruncate(0)
			return err
		}
	}
	if err := s.prepare(logs[0].Index); err != nil {
		return err
	}
	records := make([]wal.Record, len(logs))
	for i, l := range logs {
		records[i] = wal.Record{Index: l.Index, Term: l.Term, Kind: uint8(l.Type), Data: l.Data, Extensions: l.Extensions,
			AppendedAt: unixNano(l.AppendedAt)}
	}
	if err := s.wal.Append(records); err != nil {
		return fmt.Errorf("raftlog: group %d: %w", s.g.id, err)
	}
	s.setStale(entryID{}) // raft now caches the last of these entries
	s.g.tr.unparkAll()
	return nil
}

func (s *logStore) setStale(e entryID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.stale = e
}

// cachedTerm returns raft's cached term for the entry at index, if it differs from the entry's real
// term (rule 13).
func (s *logStore) cachedTerm(index uint64) (term uint64, differs bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.stale.term, index != 0 && s.mu.stale.index == index && !s.g.log.o.test.without(13)
}

func (s *logStore) setTruncate(index uint64) (old uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, s.mu.truncate = s.mu.truncate, index
	return old
}

// prepare makes the log end just before index first, which is about to be appended.
func (s *logStore) prepare(first uint64) error {
	if from := s.setTruncate(0); from != 0 {
		if first != from {
			return fmt.Errorf("raftlog: group %d: append entry %d, want %d, where the log was truncated", s.g.id, first, from)
		}
		if err := s.wal.TruncateAfter(from - 1); err != nil {
			return fmt.Errorf("raftlog: group %d: %w", s.g.id, err)
		}
	}
	next := s.wal.Next()
	if next == 0 || next == first {
		return nil
	}
	// Rule 7: only the first entry after an installed manifest may leave a gap.
	if d := s.g.sm.Durable(); first != d.Index+1 || next > first {
		return fmt.Errorf("raftlog: group %d: append entry %d, want %d (durable index %d)", s.g.id, first, next, d.Index)
	}
	if err := s.wal.Reset(first); err != nil {
		return fmt.Errorf("raftlog: group %d: %w", s.g.id, err)
	}
	return nil
}

// DeleteRange truncates the end of the log, together with the next append. raft never needs to
// delete a prefix.
func (s *logStore) DeleteRange(from, to uint64) error {
	if last := s.wal.Last(); to < last {
		return fmt.Errorf("raftlog: group %d: remove entries %d to %d, want up to the last one, %d", s.g.id, from, to, last)
	}
	if d := s.g.sm.Durable(); from <= d.Index {
		return fmt.Errorf("raftlog: group %d: remove entries from %d on, want only above the durable index %d", s.g.id, from, d.Index)
	}
	s.setTruncate(from)
	s.g.shortenReplay(from - 1)
	return nil
}

// dropInstalled removes the entries that an installed manifest replaces, and keeps those above it
// (rule 1).
func (s *logStore) dropInstalled(d Durable) error {
	if s.g.log.o.test.without(1) {
		return nil
	}
	last := s.wal.Last()
	if last == d.Index {
		if e, ok := s.lastEntry(); ok && e.term != d.Term {
			s.setStale(e)
		}
	}
	var err error
	if last <= d.Index {
		s.g.shortenReplay(d.Index)
		err = s.wal.Reset(d.Index + 1)
	} else {
		err = s.wal.CutBelow(d.Index + 1)
	}
	if err != nil {
		s.g.halt(fmt.Errorf("raftlog: group %d: drop entries up to %d: %w", s.g.id, d.Index, err))
	}
	return err
}

// silent reports whether entries of this kind are hidden from the state machine.
func silent(kind uint8) bool {
	return raft.LogType(kind) == raft.LogNoop || raft.LogType(kind) == raft.LogBarrier
}

// empty removes all entries if none is above F. Otherwise an idle group would pin a WAL segment
// forever. A group's very first entry stays until there is a second, because raft cannot backtrack
// before it; see rejectSentinel.
func (s *logStore) empty(d Durable) error {
	if last := s.wal.Last(); last != d.Index || last <= 1 || s.g.log.o.test.without(1) {
		return nil
	}
	return s.truncate(d.Index + 1)
}

// truncateBelow removes the entries below index, which is at most F. It keeps the entry at F
// itself.
func (s *logStore) truncateBelow(index uint64) error {
	if first, last := s.wal.First(), s.wal.Last(); first == 0 || first >= index || last < index {
		return nil
	}
	return s.truncate(index)
}

func (s *logStore) truncate(index uint64) error {
	if err := s.wal.CutBelow(index); err != nil {
		return fmt.Errorf("raftlog: group %d: %w", s.g.id, err)
	}
	s.g.log.reached(LogCut)
	return nil
}

// Set stores a stable value.
func (s *logStore) Set(key, value []byte) error {
	if string(key) == keyTerm && bytes.Equal(s.wal.Value(keyTerm), value) {
		return nil // a leader that steps down stores its term again
	}
	if err := s.wal.Set(string(key), value); err != nil {
		err = fmt.Errorf("raftlog: group %d: %w", s.g.id, err)
		if string(key) == keyTerm {
			s.g.halt(err)
			return nil // raft panics on an error here, and is being stopped
		}
		return err
	}
	return nil
}

// Get returns a stable value.
func (s *logStore) Get(key []byte) ([]byte, error) {
	if v := s.wal.Value(string(key)); v != nil {
		return v, nil
	}
	return nil, errNotFound
}

// SetUint64 stores a stable number.
func (s *logStore) SetUint64(key []byte, value uint64) error {
	return s.Set(key, binary.LittleEndian.AppendUint64(nil, value))
}

// GetUint64 returns a stable number.
func (s *logStore) GetUint64(key []byte) (uint64, error) {
	v, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	if len(v) != 8 {
		return 0, fmt.Errorf("raftlog: group %d: value %s has %d bytes, want 8", s.g.id, key, len(v))
	}
	return binary.LittleEndian.Uint64(v), nil
}
