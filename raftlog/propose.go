package raftlog

// Local and forwarded proposals, and small calls between nodes.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/hashicorp/raft"

	"nyala/internal/wait"
)

const (
	// proposalsMax is the number of proposals that can queue for one group. Each sender has only a
	// few in flight, so a full queue means that the group is stuck.
	proposalsMax  = 256
	entryBytesMax = 64 << 20
)

// proposal is an entry that is being proposed to a group that this node leads.
type proposal struct {
	data     []byte
	state    atomic.Int32
	stamped  chan struct{}   // closed when the proposer no longer writes to data
	gathered <-chan struct{} // if not nil, it is not proposed before this is closed
	delay    time.Duration   // see Throttler
	joins    bool            // it may share an entry with others; see Joiner
	future   raft.ApplyFuture
	done     func(result []byte, err error) // called once, by Group.finish; must not block
}

const (
	proposalWaits     = 0
	proposalTaken     = 1 // the proposer has dequeued it, and raft decides its outcome
	proposalWithdrawn = 2 // it will never be proposed
)

// withdraw reports whether the proposal will never be proposed. Otherwise the proposer has taken it, and will
// close stamped. The caller, the proposer and a slow disk may each withdraw a proposal, also at the same time.
func (p *proposal) withdraw() bool {
	p.state.CompareAndSwap(proposalWaits, proposalWithdrawn)
	return p.state.Load() == proposalWithdrawn
}

// Propose replicates an entry, and returns the result of the leader's StateMachine.Apply. If
// another node leads the group, the entry is forwarded to it. Propose blocks until the entry is
// applied, ctx is done, or the entry can no longer be applied: see ErrUnavailable, ErrUnknown and
// ErrStopped.
//
// The group takes ownership of data, regardless of the result. After an error, the same slice may
// be proposed again. Propose copies it if the first attempt may still be in flight.
func (g *Group) Propose(ctx context.Context, data []byte) ([]byte, error) {
	if len(data) == 0 || len(data) > entryBytesMax {
		return nil, fmt.Errorf("raftlog: group %d: entry of %d bytes, want 1 to %d", g.id, len(data), entryBytesMax)
	}
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("raftlog: group %d: %w: %w", g.id, ErrUnavailable, err)
	}
	if node, ok := g.election.otherLeader(); ok {
		return g.forward(ctx, node, data)
	}
	if g.IsLeader() {
		return g.proposeHere(ctx, data)
	}
	node, known := g.Leader()
	if !known {
		node, known = g.election.likelyLeader()
	}
	if !known || node == g.log.o.Node {
		return nil, fmt.Errorf("raftlog: group %d: no known leader, an election may be in progress: %w", g.id, ErrUnavailable)
	}
	return g.forward(ctx, node, data)
}

func (g *Group) proposeHere(ctx context.Context, data []byte) ([]byte, error) {
	type outcome struct {
		result []byte
		err    error
	}
	ch := make(chan outcome, 1)
	p := &proposal{data: data, stamped: make(chan struct{})}
	p.done = func(result []byte, err error) { ch <- outcome{result: result, err: err} }
	if wait.MayDelay(ctx) {
		p.gathered = g.log.gather()
	}
	g.enqueue(p)
	select {
	case o := <-ch:
		return o.result, o.err
	case <-ctx.Done():
	}
	g.mu.Lock()
	delete(g.mu.open, p)
	g.mu.Unlock()
	if p.withdraw() {
		return nil, fmt.Errorf("raftlog: group %d: %w: %w", g.id, ErrUnavailable, ctx.Err())
	}
	<-p.stamped
	g.log.uncertain.add(data)
	return nil, fmt.Errorf("raftlog: group %d: %w: %w", g.id, ErrUnknown, ctx.Err())
}

// enqueue passes a proposal to the proposer, without blocking.
func (g *Group) enqueue(p *proposal) {
	if sm, ok := g.sm.(Throttler); ok {
		delay, err := sm.Throttle(p.data)
		if err != nil {
			p.done(nil, fmt.Errorf("raftlog: group %d: %w: %w", g.id, err, ErrUnavailable))
			return
		}
		p.delay = delay
	}

	// A throttled proposal is not joined, because it would delay those before it.
	if sm, ok := g.sm.(Joiner); ok {
		p.joins = p.delay == 0 && sm.MayJoin(p.data)
	}

	// The proposal is queued and registered under one lock, so a stop cannot miss it.
	_, elsewhere := g.election.otherLeader()
	g.mu.Lock()
	stopping := g.mu.stopping
	full := false
	if !stopping && !elsewhere {
		select {
		case g.proposals <- p:
			g.mu.open[p] = true
		default:
			full = true
		}
	}
	g.mu.Unlock()

	// The callback runs without the lock.
	switch {
	case elsewhere:
		p.done(nil, fmt.Errorf("raftlog: group %d: another node is the leader: %w", g.id, ErrUnavailable))
	case stopping:
		p.done(nil, fmt.Errorf("raftlog: group %d: %w", g.id, ErrStopped))
	case full:
		p.done(nil, fmt.Errorf("raftlog: group %d: %d proposals are already queued: %w", g.id, proposalsMax, ErrUnavailable))
	}
}

// finish delivers the result of an enqueued proposal, unless it already has one.
func (g *Group) finish(p *proposal, result []byte, err error) {
	g.mu.Lock()
	open := g.mu.open[p]
	delete(g.mu.open, p)
	g.mu.Unlock()
	if open {
		p.done(result, err)
	}
}

// propose runs in a goroutine of the group, the proposer. A single goroutine timestamps entries and
// passes them to raft, so that the timestamps are in log order.
func (g *Group) propose() {
	defer close(g.futures)
	for {
		select {
		case p := <-g.proposals:
			for p != nil {
				var together []*proposal
				together, p = g.collect(p)
				g.proposeEntry(g.take(together))
			}
		case <-g.stopping:
			for {
				select {
				case p := <-g.proposals:
					g.finish(p, nil, fmt.Errorf("raftlog: group %d: %w", g.id, ErrStopped))
				default:
					return
				}
			}
		}
	}
}

// take returns those of the proposals that are neither withdrawn nor fail. raft decides their outcome.
func (g *Group) take(together []*proposal) []*proposal {
	// All waiting comes before any proposal is taken. Until then its caller can withdraw it, and
	// knows for certain that it was not applied.
	for _, p := range together {
		g.throttle(p)
		if err := g.prefetch(p); err != nil {
			p.withdraw()
			g.finish(p, nil, fmt.Errorf("raftlog: group %d: %w: %w", g.id, err, ErrUnavailable))
		}
	}
	return slices.DeleteFunc(together, func(p *proposal) bool { return !p.state.CompareAndSwap(proposalWaits, proposalTaken) })
}

// proposeEntry passes proposals that were taken to raft, as one entry. Those who failed to withdraw a
// proposal wait for its stamped, so every path closes that.
func (g *Group) proposeEntry(together []*proposal) {
	if len(together) == 0 {
		return
	}

	r := g.running()
	why := ""
	if r.State() != raft.Leader {
		why = "not the leader"
	} else if g.transferring.Load() {
		why = "leadership is being transferred"
	}
	if why != "" {
		for _, p := range together {
			close(p.stamped)
			g.finish(p, nil, fmt.Errorf("raftlog: group %d: %s: %w", g.id, why, ErrUnavailable))
		}
		return
	}

	g.stamped.Add(1) // first, so that a read either waits for this entry or has raised its timestamp
	for _, p := range together {
		// Stamp writes in place, and an earlier attempt with this buffer may still be stored or sent.
		if g.log.uncertain.has(p.data) {
			p.data = bytes.Clone(p.data)
		}
		g.sm.Stamp(p.data)
	}
	entry := g.entryOf(together)
	for _, p := range together {
		close(p.stamped)
	}

	future := r.Apply(entry, 0)
	for _, p := range together {
		p.future = future
	}
	g.futures <- together
}

// Throttler is a StateMachine that slows its group's proposals while it cannot keep up with them.
type Throttler interface {
	// Throttle returns how long the leader waits before it proposes an entry. With an error, the proposal
	// fails with ErrUnavailable, so that it does not block those after it.
	Throttle(entry []byte) (time.Duration, error)
}

func (g *Group) throttle(p *proposal) {
	if p.delay > 0 && p.state.Load() == proposalWaits {
		select {
		case <-time.After(p.delay):
		case <-g.stopping:
		}
	}
}

// Prefetcher is a StateMachine whose Apply may have to wait for something that can fail for long.
type Prefetcher interface {
	// Prefetch obtains that before the leader proposes an entry. Later proposals wait for it, so it must have a
	// deadline. With an error, the proposal fails with ErrUnavailable.
	Prefetch(entry []byte) error
}

func (g *Group) prefetch(p *proposal) error {
	if sm, ok := g.sm.(Prefetcher); ok && p.state.Load() == proposalWaits && g.IsLeader() {
		return sm.Prefetch(p.data)
	}
	return nil
}

// complete runs in a goroutine of the group, the completer. It waits for the results of proposals
// in log order. raft responds to every proposal while it runs; see stop.
func (g *Group) complete() {
	for together := range g.futures {
		future := together[0].future
		err := future.Error()
		if err == nil {
			err, _ = future.Response().(error) // the entry is committed, but this replica has failed
		}
		g.completeReads(err)

		switch {
		case err == nil:
			result, _ := future.Response().([]byte)
			for i, result := range g.resultsOf(result, len(together)) {
				g.finish(together[i], result, nil)
			}
		case errors.Is(err, raft.ErrNotLeader):
			for _, p := range together {
				g.finish(p, nil, fmt.Errorf("raftlog: group %d: %w: %w", g.id, ErrUnavailable, err))
			}
		default:
			for _, p := range together {
				g.log.uncertain.add(p.data)
				g.finish(p, nil, fmt.Errorf("raftlog: group %d: %w: %w", g.id, ErrUnknown, err))
			}
		}
	}
}

// forward sends a proposal to the leader's node and waits for the response.
func (g *Group) forward(ctx context.Context, node string, data []byte) ([]byte, error) {
	return g.log.ProposeAt(ctx, node, g.id, data)
}

// ProposeAt is Propose for a node without a replica of the group. node must be the group's leader.
func (l *Log) ProposeAt(ctx context.Context, node string, id GroupID, data []byte) ([]byte, error) {
	// A leader that has lost power never responds, and its connection takes long to time out. So
	// the wait ends as soon as the node counts as lost.
	if err := l.lostLeader(id, node); err != nil {
		return nil, fmt.Errorf("raftlog: group %d: forward to %s: %w: %w", id, node, ErrUnavailable, err)
	}
	watched, cancel := wait.Unless(ctx, l.o.Timings.recheck(), func() error { return l.lostLeader(id, node) })
	defer cancel()

	var meta encoder
	meta.u64(uint64(id))
	request := &message{kind: kindPropose, meta: meta.b, parts: [][]byte{data}}
	if wait.MayDelay(ctx) {
		request.kind = kindGather
	}
	response, err := l.request(watched, node, request)
	if err != nil {
		if ctx.Err() == nil && errors.Is(err, context.Canceled) { // the caller must not take it for its own cancellation
			outcome := ErrUnavailable
			if errors.Is(err, ErrUnknown) {
				outcome = ErrUnknown
			}
			err = fmt.Errorf("%w: %w", outcome, context.Cause(watched))
		}
		if errors.Is(err, ErrUnknown) {
			l.uncertain.add(data)
		}
		return nil, fmt.Errorf("raftlog: group %d: forward to %s: %w", id, node, err)
	}

	if l.LastLeader(id) != node {
		l.leaders.Store(id, node)
	}
	return response.rest, nil
}

// LastLeader returns the node that last accepted a proposal from this one, or "". It is the best guess
// of a node without a replica.
func (l *Log) LastLeader(id GroupID) string {
	last, _ := l.leaders.Load(id)
	node, _ := last.(string)
	return node
}

// HasEntries reports whether this node's log holds any entry of a group. A term or a vote does not
// count: a replica that has only those has acknowledged nothing.
func (l *Log) HasEntries(id GroupID) bool { return l.wal.Group(uint64(id)).Last() > 0 }

// answer is another node's response to a request.
type answer struct {
	rest  []byte // the bytes after the status
	parts [][]byte
}

// request sends a request to a node and waits for the response. It returns ErrUnavailable if the
// request was not executed, ErrUnknown if it may have been, or the other node's error.
func (l *Log) request(ctx context.Context, node string, m *message) (*answer, error) {
	p, err := l.peer(node)
	if err != nil {
		return nil, err
	}
	if !p.reserve(ctx.Done(), time.Hour) { // ctx ends the wait earlier
		return nil, fmt.Errorf("%w: queue to %s is full", ErrUnavailable, node)
	}
	ch := make(chan outcome, 1)
	number := p.send(m, false, func(m *message, err error) { ch <- outcome{m: m, err: err} })
	select {
	case o := <-ch:
		return parseAnswer(o)
	case <-ctx.Done():
		if p.forget(number) {
			return nil, fmt.Errorf("%w: %w", ErrUnknown, ctx.Err())
		}
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, ctx.Err())
	}
}

func parseAnswer(o outcome) (*answer, error) {
	var remote *remoteError
	if o.err == nil {
		var d *decoder
		if d, o.err = decodeStatus(o.m.meta); o.err == nil {
			return &answer{rest: d.b, parts: o.m.parts}, nil
		}
	}
	switch {
	case errors.Is(o.err, errUnsent), errors.As(o.err, &remote) && remote.status == statusUnavailable:
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, o.err)
	case errors.As(o.err, &remote) && remote.status == statusError:
		return nil, o.err
	default:
		return nil, fmt.Errorf("%w: %w", ErrUnknown, o.err)
	}
}

// Call sends a small request to another node's Options.Requests, and returns the response. A remote
// error keeps its text, and the result of its method ErrorCode() string if it has one. ErrUnavailable
// means that the call was not served.
func (l *Log) Call(ctx context.Context, node string, method uint8, body []byte) ([]byte, error) {
	if l.ctx.Err() != nil {
		return nil, ErrStopped
	}
	limit := callLimit
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline))
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if node == l.o.Node {
		return l.callHere(ctx, method, body)
	}
	var e encoder
	e.u8(method)
	e.u64(uint64(limit))
	a, err := l.request(ctx, node, &message{kind: kindCall, meta: e.b, parts: [][]byte{body}})
	if err != nil {
		return nil, fmt.Errorf("raftlog: call %d of %s: %w", method, node, err)
	}
	if len(a.parts) == 0 {
		return nil, nil
	}
	return a.parts[0], nil
}

// callLimit bounds a call whose context has no deadline.
const callLimit = time.Minute

func (l *Log) callHere(ctx context.Context, method uint8, body []byte) ([]byte, error) {
	if l.o.Requests == nil {
		return nil, fmt.Errorf("raftlog: call %d of %s: %w", method, l.o.Node, ErrUnavailable)
	}
	return l.o.Requests(ctx, l.o.Node, method, body)
}

// uncertain records the buffers of recent entries whose outcome is unknown. raft, the WAL's cache
// or a connection may still read them, so an entry that is proposed again is copied instead of
// being stamped in place. uncertain stores addresses rather than pointers, so that the buffers can
// be freed. A reused address only causes a needless copy.
type uncertain struct {
	mu struct {
		sync.Mutex
		ring [1024]uintptr
		next int
		set  map[uintptr]int
	}
}

func (u *uncertain) add(data []byte) {
	a := uintptr(unsafe.Pointer(unsafe.SliceData(data)))
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.mu.set == nil {
		u.mu.set = map[uintptr]int{}
	}
	slot := &u.mu.ring[u.mu.next%len(u.mu.ring)]
	u.mu.set[*slot]--
	if u.mu.set[*slot] <= 0 {
		delete(u.mu.set, *slot)
	}
	*slot = a
	u.mu.set[a]++
	u.mu.next++
}

func (u *uncertain) has(data []byte) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.mu.set[uintptr(unsafe.Pointer(unsafe.SliceData(data)))] > 0
}
