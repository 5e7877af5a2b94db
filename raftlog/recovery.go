package raftlog

// Groups that start from an existing state: after permanent quorum loss, or from a seed.

import (
	"encoding/binary"
	"fmt"

	"github.com/hashicorp/raft"

	"nyala/raftlog/wal"
)

// keyRecovered is the stable value that holds the number of the group's last local recovery.
const keyRecovered = "Recovered"

// Recovery makes this node's replica the only member of a group. Entries that the others
// acknowledged and this replica never received are lost. All of its own entries take effect,
// including those that never reached a quorum.
//
// It must be executed on only one replica, and the lost replicas must never run again
// (Options.Gone). The other surviving replicas start from scratch and rejoin.
type Recovery struct {
	// Number identifies the recovery, and is not 0. A node executes each recovery only once,
	// because the group may have gained members since.
	Number uint64
	// Entries are commands that precede all future proposals. They are not stamped.
	Entries [][]byte
}

// StartAlone is StartGroup for the last surviving replica of a group.
func (l *Log) StartAlone(id GroupID, sm StateMachine, r Recovery) (*Group, error) {
	return l.startGroup(id, sm, nil, &r)
}

// Recovered returns the number of the last recovery of a group that this node has executed, or 0.
func (l *Log) Recovered(id GroupID) uint64 {
	v := l.wal.Group(uint64(id)).Value(keyRecovered)
	if len(v) != 8 {
		return 0
	}
	return binary.LittleEndian.Uint64(v)
}

// Last returns the index and term of this replica's last entry, from its log or its manifest. The
// replica with the highest term, and then index, has the most committed entries.
func (g *Group) Last() (index, term uint64) {
	d := g.sm.Durable()
	if e, ok := g.store.lastEntry(); ok && e.index > d.Index {
		return e.index, e.term
	}
	return d.Index, d.Term
}

// forceSingleMember atomically appends the entries of a recovery, followed by the new membership. A
// crash before the number is written causes them to be appended twice. That is harmless, because no
// member has joined in between.
func (s *logStore) forceSingleMember(r *Recovery) error {
	if s.g.log.Recovered(s.g.id) == r.Number {
		return nil
	}

	durable := s.g.sm.Durable()
	next := max(s.wal.Next(), durable.Index+1)
	if next == 1 {
		return fmt.Errorf("raftlog: group %d: no state is left on node %s", s.g.id, s.g.log.o.Node)
	}

	// The new entries get a term of their own, so that they differ from any that this replica's
	// last leader wrote at the same indexes. The term is stored first, because no entry may be
	// newer than it.
	term, err := s.GetUint64([]byte(keyTerm))
	if err != nil && err != errNotFound {
		return err
	}
	term = max(term, durable.Term) + 1
	if err := s.wal.Set(keyTerm, binary.LittleEndian.AppendUint64(nil, term)); err != nil {
		return fmt.Errorf("raftlog: group %d: recovery: %w", s.g.id, err)
	}

	var records []wal.Record
	add := func(kind raft.LogType, data []byte) {
		records = append(records, wal.Record{Index: next + uint64(len(records)), Term: term, Kind: uint8(kind), Data: data})
	}
	for _, entry := range r.Entries {
		add(raft.LogCommand, entry)
	}
	self := Member{Node: s.g.log.o.Node, Incarnation: s.g.log.o.Incarnation, Voter: true}
	add(raft.LogConfiguration, raft.EncodeConfiguration(configuration([]Member{self})))
	if err := s.wal.Append(records); err != nil {
		return fmt.Errorf("raftlog: group %d: recovery: %w", s.g.id, err)
	}

	// The number comes last. Otherwise a crash could leave a recovery that counts as executed, but
	// whose entries are missing.
	if err := s.wal.Set(keyRecovered, binary.LittleEndian.AppendUint64(nil, r.Number)); err != nil {
		return fmt.Errorf("raftlog: group %d: recovery: %w", s.g.id, err)
	}
	s.g.log.logger.Warn("group continues with only this replica", "group", s.g.id, "index", next-1, "term", term)
	return nil
}

// Seed creates the log of a new group as if it had been truncated after index, unless the log exists.
// It returns what the state machine must report as durable. All members must pass the same
// arguments, and have the same state.
func (l *Log) Seed(id GroupID, index uint64, members []Member) (Durable, error) {
	d := Durable{Index: index, Term: 1, Members: raft.EncodeConfiguration(configuration(members)), MembersIndex: 1}
	log := l.wal.Group(uint64(id))
	if log.Next() != 0 {
		return d, nil
	}
	err := log.Set(keyTerm, binary.LittleEndian.AppendUint64(nil, d.Term))
	if err == nil {
		err = log.Reset(index + 1)
	}
	if err != nil {
		return d, fmt.Errorf("raftlog: group %d: seed: %w", id, err)
	}
	return d, nil
}
