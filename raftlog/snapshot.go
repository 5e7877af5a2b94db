package raftlog

// snapshotStore: raft's snapshot store, whose only snapshot is the manifest.

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	manifestID    = "manifest"
	streamVersion = 1
)

// appendStream prefixes a manifest with the metadata that raft needs. A snapshot is sent as one
// stream, and the membership must arrive byte for byte as in its log entry.
func appendStream(d Durable, manifest []byte) []byte {
	var e encoder
	e.u32(streamVersion)
	e.u64(d.Index)
	e.u64(d.Term)
	e.u64(d.MembersIndex)
	e.bytes(d.Members)
	e.b = append(e.b, manifest...)
	return e.b
}

func parseStream(b []byte) (Durable, []byte, error) {
	d := &decoder{b: b}
	if v := d.u32(); v != streamVersion {
		return Durable{}, nil, fmt.Errorf("raftlog: manifest stream: version %d, want %d", v, streamVersion)
	}
	out := Durable{Index: d.u64(), Term: d.u64(), MembersIndex: d.u64(), Members: d.bytes()}
	return out, d.b, d.err
}

// snapshotStore is a raft.SnapshotStore whose only snapshot is the state machine's manifest.
type snapshotStore struct {
	g  *Group
	mu struct {
		sync.Mutex
		staged map[string]*sink // received manifests that raft has not installed yet
		next   int
		pins   map[*pin]bool
	}
}

// pin keeps the log from a manifest's index on while the manifest is being sent, and a little
// longer, because the follower resumes with the entry after it (rule 5). It must not keep older
// entries: raft retries a follower that is down so often that there is nearly always a pin.
type pin struct {
	index uint64    // of the manifest, or a lower bound until that is read
	term  uint64    // of the manifest; 0 until that is read
	until time.Time // zero while the manifest is open
}

func newSnapshotStore(g *Group) *snapshotStore {
	s := &snapshotStore{g: g}
	s.mu.staged = map[string]*sink{}
	s.mu.pins = map[*pin]bool{}
	return s
}

func snapshotMeta(id string, d Durable, size int) (*raft.SnapshotMeta, error) {
	c, err := decodeConfiguration(d.Members)
	if err != nil {
		return nil, fmt.Errorf("raftlog: members as of index %d: %w", d.Index, err)
	}
	return &raft.SnapshotMeta{Version: 1, ID: id, Index: d.Index, Term: d.Term, Configuration: c, ConfigurationIndex: d.MembersIndex,
		Size: int64(size)}, nil
}

// List returns the manifest, or nothing if nothing is durable yet. At startup, this is raft's only
// source for its last applied index, last snapshot and membership (rule 7).
func (s *snapshotStore) List() ([]*raft.SnapshotMeta, error) {
	d := s.g.sm.Durable()
	if d.Index == 0 {
		return nil, nil
	}
	m, err := snapshotMeta(manifestID, d, 0)
	if err != nil {
		return nil, err
	}
	return []*raft.SnapshotMeta{m}, nil
}

// Open opens the manifest for sending, or a received one for installing.
func (s *snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if id != manifestID {
		return s.openStaged(id)
	}
	p := &pin{index: s.g.sm.Durable().Index}
	s.mu.Lock()
	s.mu.pins[p] = true // pin before reading the manifest, so that its index is not truncated in between
	s.mu.Unlock()
	d, manifest, err := s.g.sm.Manifest()
	if err == nil && d.Index == 0 {
		err = errors.New("nothing is durable yet")
	}
	var m *raft.SnapshotMeta
	stream := appendStream(d, manifest)
	if err == nil {
		m, err = snapshotMeta(manifestID, d, len(stream))
	}
	if err != nil {
		s.unpin(p)
		return nil, nil, fmt.Errorf("raftlog: group %d: manifest: %w", s.g.id, err)
	}
	s.mu.Lock()
	p.index, p.term = d.Index, d.Term
	s.mu.Unlock()
	s.g.log.counters.sent.Add(1)
	return m, &manifestReader{Reader: bytes.NewReader(stream), s: s, p: p}, nil
}

type manifestReader struct {
	*bytes.Reader
	s *snapshotStore
	p *pin
}

// Close lets the pin expire after Timings.PinGrace. The housekeeper then removes it.
func (r *manifestReader) Close() error {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	if r.p.until.IsZero() {
		r.p.until = time.Now().Add(r.s.g.log.o.Timings.PinGrace)
	}
	return nil
}

func (s *snapshotStore) unpin(p *pin) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.pins, p)
}

func (s *snapshotStore) unpinUpTo(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.mu.pins, func(p *pin, _ bool) bool { return p.index <= index })
}

// pinned lowers index to that of the oldest pin, and reports whether there is any. It drops expired
// pins.
func (s *snapshotStore) pinned(index uint64) (uint64, bool) {
	if s.g.log.o.test.without(5) {
		return index, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for p := range s.mu.pins {
		if !p.until.IsZero() && now.After(p.until) {
			delete(s.mu.pins, p)
		} else {
			index = min(index, p.index)
		}
	}
	return index, len(s.mu.pins) > 0
}

// pinnedTerm returns the term of a pinned manifest with this index, or 0. The first append after a
// copy needs it, and the log lacks that entry if it was empty when the copy began.
func (s *snapshotStore) pinnedTerm(index uint64) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p := range s.mu.pins {
		if p.index == index && p.term != 0 {
			return p.term
		}
	}
	return 0
}

// Create receives a manifest from a leader. It rejects one below the durable index (rule 3).
func (s *snapshotStore) Create(_ raft.SnapshotVersion, index, _ uint64, _ raft.Configuration, _ uint64,
	_ raft.Transport) (raft.SnapshotSink, error) {
	if d := s.g.sm.Durable(); index < d.Index && !s.g.log.o.test.without(3) {
		return nil, fmt.Errorf("raftlog: group %d: received a manifest of index %d, want at least the durable index %d",
			s.g.id, index, d.Index)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.next++
	return &sink{s: s, id: fmt.Sprintf("received-%d", s.mu.next)}, nil
}

// sink keeps a received manifest in memory. Close only stages it; it becomes durable when raft
// installs it (rule 9).
type sink struct {
	bytes.Buffer
	s  *snapshotStore
	id string
}

func (k *sink) ID() string    { return k.id }
func (k *sink) Cancel() error { return nil }
func (k *sink) Close() error {
	k.s.mu.Lock()
	defer k.s.mu.Unlock()
	clear(k.s.mu.staged) // raft has abandoned any that it did not install
	k.s.mu.staged[k.id] = k
	return nil
}

func (s *snapshotStore) openStaged(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	k := s.mu.staged[id]
	delete(s.mu.staged, id)
	s.mu.Unlock()
	if k == nil {
		return nil, nil, fmt.Errorf("raftlog: group %d: manifest %q was not received", s.g.id, id)
	}
	d, _, err := parseStream(k.Bytes())
	if err != nil {
		return nil, nil, err
	}
	m, err := snapshotMeta(id, d, k.Len())
	if err != nil {
		return nil, nil, err
	}
	return m, io.NopCloser(bytes.NewReader(k.Bytes())), nil
}
