package system

// Commands whose proposer takes the result from its own replica.

import (
	"context"
	"crypto/rand"

	"nyala/connector/catalog"
	"nyala/raftlog"
)

// CommitUrgent is Commit for a command that a client waits for. One of three voters applies such a
// command a round trip before the leader's response arrives (raftlog.Expediter), and returns then.
func (s *Group) CommitUrgent(ctx context.Context, c catalog.Command) (*catalog.Snapshot, error) {
	if s.Leads() {
		return s.Commit(ctx, c)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	attempt, applied := rand.Text(), make(chan []byte, 1)
	s.attempts.Store(attempt, func(result []byte) {
		applied <- result
		cancel()
	})
	defer s.attempts.Delete(attempt)
	view, err := s.Commit(ctx, catalog.Fenced{Attempt: attempt, Command: c})
	select {
	case out := <-applied:
		result, err := catalog.ParseResult(out)
		if err != nil {
			return nil, err
		}
		return s.Catalog.Snapshot(), result.Err()
	default:
		return view, err
	}
}

var _ raftlog.Expediter = catalogMachine{}

// Urgent implements raftlog.Expediter.
func (catalogMachine) Urgent(entry []byte) bool { return catalog.AttemptOf(entry) != "" }

// deliver passes the result of an entry to the CommitUrgent that waits for it, if there is one.
func (m catalogMachine) deliver(entry, result []byte) {
	if done, ok := m.attempts.LoadAndDelete(catalog.AttemptOf(entry)); ok {
		done.(func([]byte))(result)
	}
}
