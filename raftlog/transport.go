package raftlog

// transport: sends the requests of one group to other nodes.

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	inboxMax         = 64      // requests queued for a group; a leader has at most pipelineDepth+1 in flight
	appendBytesMax   = 8 << 20 // per append message; MaxAppendEntries limits only the number of entries
	appendEntriesMax = 64
	streamBytesMax   = 256 << 20
)

var errGroupClosed = errors.New("raftlog: group is stopped")

// transport is the raft.Transport of one group, over the connections that all groups share.
//
// It also enforces this package's additional rules (receive.go), and tracks each follower's
// progress (progress.go).
type transport struct {
	log      *Log
	group    *Group
	self     raft.ServerID
	consumer chan raft.RPC
	inbox    chan *received
	prepared chan *installation
	closed   chan struct{}
	once     sync.Once
	mu       struct {
		sync.Mutex
		install *installation
		peers   map[raft.ServerID]*progress
	}
}

func newTransport(g *Group) *transport {
	t := &transport{log: g.log, group: g, self: g.log.self, consumer: make(chan raft.RPC), inbox: make(chan *received, inboxMax),
		prepared: make(chan *installation, 1), closed: make(chan struct{})}
	t.mu.peers = map[raft.ServerID]*progress{}
	return t
}

// close fails all current and future calls on the transport. The group calls it before shutting
// raft down, because raft waits for its goroutines, which may be blocked in the transport.
func (t *transport) close() { t.once.Do(func() { close(t.closed) }) }

func (t *transport) isClosed() bool {
	select {
	case <-t.closed:
		return true
	default:
		return false
	}
}

// Close does nothing. raft calls it at the end of a shutdown, long after close.
func (t *transport) Close() error { return nil }

func (t *transport) Consumer() <-chan raft.RPC                               { return t.consumer }
func (t *transport) LocalAddr() raft.ServerAddress                           { return raft.ServerAddress(t.self) }
func (t *transport) EncodePeer(_ raft.ServerID, a raft.ServerAddress) []byte { return []byte(a) }
func (t *transport) DecodePeer(b []byte) raft.ServerAddress                  { return raft.ServerAddress(b) }
func (t *transport) SetHeartbeatHandler(func(raft.RPC))                      {}

// outcome is the response to a request, or its error.
type outcome struct {
	m   *message
	err error
}

// call sends a request and waits up to limit for the response. Only the waiting goroutine writes
// resp, because raft reuses it after a timeout, when the response may still arrive.
func (t *transport) call(id raft.ServerID, m *message, urgent bool, limit time.Duration, resp any) error {
	p, err := t.peer(id, m)
	if err != nil {
		return err
	}
	ch := make(chan outcome, 1)
	number := p.send(m, urgent, func(m *message, err error) { ch <- outcome{m: m, err: err} })
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case o := <-ch:
		if o.err != nil {
			return o.err
		}
		return decodeAnswer(o.m.meta, id, resp)
	case <-timer.C:
		p.forget(number)
		return fmt.Errorf("raftlog: %s: no response within %v", id, limit)
	case <-t.closed:
		p.forget(number)
		return errGroupClosed
	}
}

// peer returns the peer for a server id, and addresses the message to its incarnation.
func (t *transport) peer(id raft.ServerID, m *message) (*peer, error) {
	if t.isClosed() {
		return nil, errGroupClosed
	}
	node, incarnation := splitServerID(id)
	m.to = incarnation
	return t.log.peer(node)
}

// AppendEntries sends entries in messages of at most appendBytesMax.
func (t *transport) AppendEntries(id raft.ServerID, _ raft.ServerAddress, q *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) error {
	done := make(chan error, 1)
	a, err := t.sendAppend(id, q, resp, nil, func(err error) { done <- err })
	if err == errSentinel {
		*resp = rejectSentinel(q)
		return nil
	}
	if err != nil {
		return err
	}
	timer := time.NewTimer(a.limit)
	defer timer.Stop()
	select {
	case err := <-done:
		return err
	case <-timer.C:
		a.abandon()
		return fmt.Errorf("raftlog: append to %s: no response within %v", id, a.limit)
	case <-t.closed:
		a.abandon()
		return errGroupClosed
	}
}

func (t *transport) RequestVote(id raft.ServerID, _ raft.ServerAddress, q *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	t.log.detector.version.Add(1) // raft has entered the election's term
	begin := time.Now()
	err := t.call(id, encodeVote(t.group.id, q), true, electTimeMax, resp) // a voter writes to disk before it responds
	if err == nil {
		t.log.noteVote(time.Since(begin))
	}
	return err
}

func (t *transport) TimeoutNow(id raft.ServerID, _ raft.ServerAddress, _ *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return t.call(id, encodeTimeoutNow(t.group.id), true, 2*t.log.o.Timings.Heartbeat, resp)
}

// InstallSnapshot sends the manifest. The follower responds once it has fetched its missing files,
// which may take up to Timings.Install. Heartbeats continue in the meantime.
func (t *transport) InstallSnapshot(id raft.ServerID, _ raft.ServerAddress, q *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader) error {
	stream, err := io.ReadAll(io.LimitReader(data, streamBytesMax+1))
	if err != nil {
		return fmt.Errorf("raftlog: manifest for %s: %w", id, err)
	}
	if len(stream) > streamBytesMax {
		return fmt.Errorf("raftlog: manifest for %s: more than %d bytes", id, streamBytesMax)
	}
	t.updateProgress(id, q.Term, func(p *progress) { p.installing++; p.attempted = time.Now() })
	err = t.call(id, encodeInstall(t.group.id, q, stream), false, t.log.o.Timings.Install, resp)
	t.updateProgress(id, q.Term, func(p *progress) {
		p.installing--
		if err == nil && resp.Success {
			p.matched(q.LastLogIndex, q.LastLogTerm)
			p.installed = time.Now()
		}
	})
	return err
}

// appendCall is one AppendEntries call, sent as one or more messages. All of them must succeed, and
// the first failure is the result.
type appendCall struct {
	t    *transport
	id   raft.ServerID
	peer *peer
	q    *raft.AppendEntriesRequest
	resp *raft.AppendEntriesResponse
	done func(error) // called once, must not block

	// limit is the response timeout. It allows for a slow link, which must carry this request and
	// all earlier ones. A dead peer is detected by its connection instead.
	limit time.Duration
	mu    struct {
		sync.Mutex
		left     int
		finished bool
		numbers  []uint64
	}
}

// errSentinel means that an append was not sent because it contains the sentinel.
var errSentinel = errors.New("raftlog: an entry is no longer in the log")

// rejectSentinel builds a rejection, on the follower's behalf, of an append that contains the
// sentinel (rule 14).
//
// A follower that lacks the entry at F must receive that entry or the manifest. raft sends the
// manifest when it cannot read an entry, but it can always read the one at F, which is the sentinel
// if the log was emptied. Usually raft first looks up the term of the entry before F, and that
// fails. It skips the lookup if its own log started there, and the log may be emptied at that
// moment. So the rejection claims that the follower's log ends two entries before F, and raft fails
// to read the next one.
func rejectSentinel(q *raft.AppendEntriesRequest) raft.AppendEntriesResponse {
	return raft.AppendEntriesResponse{Term: q.Term, LastLog: max(q.PrevLogEntry, 1) - 1, NoRetryBackoff: true}
}

// sendAppend splits a request by size and sends it. done is called unless an error is returned.
func (t *transport) sendAppend(id raft.ServerID, q *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, abort <-chan struct{},
	done func(error)) (*appendCall, error) {
	if slices.ContainsFunc(q.Entries, isSentinel) && !t.log.o.test.without(14) {
		return nil, errSentinel
	}

	var m message
	peer, err := t.peer(id, &m)
	if err != nil {
		return nil, err
	}

	// Waiting for space applies backpressure to raft. It happens once for the entire request,
	// so the queue may exceed its bound by that much.
	if abort == nil {
		abort = t.closed
	}
	if !peer.reserve(abort, t.log.o.Timings.Append) {
		return nil, fmt.Errorf("%w: queue to %s stays full", errUnsent, id)
	}
	t.updateProgress(id, q.Term, func(p *progress) { p.attempted = time.Now() })

	parts := splitAppend(q)
	call := &appendCall{t: t, id: id, peer: peer, q: q, resp: resp, done: done}
	call.limit = t.log.o.Timings.Append + transmission(peer.backlog())
	for _, entry := range q.Entries {
		call.limit += transmission(len(entry.Data))
	}

	// The count is set before the first message is sent, because its response may arrive at once.
	// That is also why the lock is not held during send, which may call answered itself.
	call.mu.left = len(parts)
	for _, part := range parts {
		m := encodeAppend(t.group.id, t.commitOnArrival(id, part))
		_, m.to = splitServerID(id)
		number := peer.send(m, false, call.answered)
		call.mu.Lock()
		call.mu.numbers = append(call.mu.numbers, number)
		call.mu.Unlock()
	}
	return call, nil
}

// slowestBytesPerSecond is the slowest link over which large entries arrive in time.
const slowestBytesPerSecond = 1 << 20

func transmission(bytes int) time.Duration {
	return time.Duration(bytes) * time.Second / slowestBytesPerSecond
}

// splitAppend splits a request into messages of at most appendBytesMax, or of a single larger
// entry. Each is a complete request that continues after the last entry of the previous one.
func splitAppend(q *raft.AppendEntriesRequest) []*raft.AppendEntriesRequest {
	var parts []*raft.AppendEntriesRequest
	part := *q
	part.Entries = nil
	size := 0
	for _, l := range q.Entries {
		if size > 0 && size+len(l.Data) > appendBytesMax {
			done := part
			parts = append(parts, &done)
			last := part.Entries[len(part.Entries)-1]
			part.PrevLogEntry = last.Index
			part.PrevLogTerm = last.Term
			part.Entries = nil
			size = 0
		}
		part.Entries = append(part.Entries, l)
		size += len(l.Data)
	}
	return append(parts, &part)
}

func (a *appendCall) answered(m *message, err error) {
	var resp raft.AppendEntriesResponse
	if err == nil {
		err = decodeAnswer(m.meta, a.id, &resp)
	}
	a.mu.Lock()
	a.mu.left--
	last := a.mu.left == 0 || err != nil || !resp.Success
	if a.mu.finished || !last {
		a.mu.Unlock()
		return
	}
	a.mu.finished = true
	if err == nil {
		*a.resp = resp
	}
	a.mu.Unlock()
	if err == nil && resp.Success {
		index, term := a.q.PrevLogEntry, a.q.PrevLogTerm
		if n := len(a.q.Entries); n > 0 {
			index, term = a.q.Entries[n-1].Index, a.q.Entries[n-1].Term
		}
		a.t.updateProgress(a.id, a.q.Term, func(p *progress) {
			p.matched(index, term)
			p.commit = min(a.q.LeaderCommitIndex, index)
		})
		a.t.notifyCommit(a.id)
	}
	a.done(err)
}

// abandon stops waiting for a call. Its response is no longer written, and done is not called.
func (a *appendCall) abandon() {
	a.mu.Lock()
	a.mu.finished = true
	numbers := a.mu.numbers
	a.mu.Unlock()
	for _, n := range numbers {
		a.peer.forget(n)
	}
}
