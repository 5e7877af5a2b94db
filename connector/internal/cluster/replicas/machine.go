package replicas

// Adapts a tablet to raftlog.StateMachine.

import (
	"context"
	"sync/atomic"

	"nyala/raftlog"
	"nyala/store"
	"nyala/store/batch"
)

// Packages store and raftlog do not import each other. These adapters connect them, and only
// translate entries and durable states.

// tabletMachine is a tablet as raftlog's state machine.
type tabletMachine struct {
	*store.Tablet
	applied *atomic.Int64 // counts the bytes of entries
}

var (
	_ raftlog.Throttler  = tabletMachine{}
	_ raftlog.Prefetcher = tabletMachine{}
	_ raftlog.Joiner     = tabletMachine{}
)

// Apply implements raftlog.StateMachine.
func (m tabletMachine) Apply(entries []raftlog.Entry) [][]byte {
	for _, e := range entries {
		m.applied.Add(int64(len(e.Data)))
	}
	out := make([]store.Entry, len(entries))
	for i, e := range entries {
		out[i] = store.Entry{Index: e.Index, Term: e.Term, Membership: e.Kind == raftlog.Membership, Data: e.Data}
	}
	return m.Tablet.Apply(out)
}

// Awaited tells raftlog whether the node that forwarded an entry should learn of its commit at once.
// For rows that would cost two more messages, and a read requests it when needed.
func (tabletMachine) Awaited(entry []byte) bool { return !batch.IsWrite(entry) }

// Join implements raftlog.Joiner.
func (tabletMachine) Join(entries [][]byte) []byte { return batch.Join(entries) }

// Split implements raftlog.Joiner.
func (tabletMachine) Split(result []byte, count int) [][]byte {
	return store.SplitResult(result, count)
}

// Durable implements raftlog.StateMachine.
func (m tabletMachine) Durable() raftlog.Durable { return raftlog.Durable(m.Tablet.Durable()) }

// Manifest implements raftlog.StateMachine.
func (m tabletMachine) Manifest() (raftlog.Durable, []byte, error) {
	d, b, err := m.Tablet.Manifest()
	return raftlog.Durable(d), b, err
}

// Prepare implements raftlog.StateMachine.
func (m tabletMachine) Prepare(ctx context.Context, manifest []byte, fetch raftlog.Fetcher) error {
	return m.Tablet.Prepare(ctx, manifest, store.Fetcher(fetch))
}

// Restore implements raftlog.StateMachine.
func (m tabletMachine) Restore(d raftlog.Durable, manifest []byte) error {
	return m.Tablet.Restore(store.Durable(d), manifest)
}
