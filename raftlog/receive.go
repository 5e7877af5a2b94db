package raftlog

// Passes inbound requests to raft, and adjusts them to this package's rules.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// received is a request for a group.
type received struct {
	rpc   any
	from  hello
	body  [][]byte
	reply func(meta []byte) // called once, does not block
	event event             // for a raft.TimeoutNowRequest: why this replica should campaign
}

func (r *received) sender() raft.ServerID { return serverID(r.from.node, r.from.incarnation) }

func (r *received) fail(s status, text string) { r.reply(encodeStatus(s, text)) }

// receive queues a request for the pump. It does not block.
func (t *transport) receive(r *received) {
	setSender(r.rpc, r.sender())
	if t.isClosed() {
		r.fail(statusUnavailable, errGroupClosed.Error())
		return
	}
	switch q := r.rpc.(type) {
	case *raft.TimeoutNowRequest:
		t.group.election.probeDisk(r)
		return
	case *raft.AppendEntriesRequest: // a new leader's first append precedes its roster
		if c := t.group.election.hear(r.from.node, q.Term); c != nil {
			c.contact.Load().renew()
		}
	}
	t.queue(r)
}

func (t *transport) queue(r *received) {
	select {
	case t.inbox <- r:
	default:
		r.fail(statusUnavailable, fmt.Sprintf("group %d has %d requests queued", t.group.id, inboxMax))
	}
	if t.isClosed() {
		t.rejectPending() // the pump may already have exited
	}
}

// pump is the goroutine that passes requests to raft, one at a time, each after the previous
// response. What it observes, such as the durable and applied indexes, therefore still holds when
// raft acts. Only requests change these, except that the durable index may rise, which is safe.
// Group.stop waits for it.
func (t *transport) pump() {
	for {
		select {
		case r := <-t.inbox:
			t.deliver(r)
		case i := <-t.prepared:
			t.finishInstall(i)
		case <-t.closed:
			t.rejectPending()
			return
		}
	}
}

// rejectPending fails the requests that are still queued when the group stops. Otherwise the sender
// of a manifest would wait for a long timeout.
func (t *transport) rejectPending() {
	t.mu.Lock()
	i := t.mu.install
	t.mu.install = nil
	t.mu.Unlock()
	if i != nil {
		i.r.fail(statusUnavailable, errGroupClosed.Error())
	}
	for {
		select {
		case r := <-t.inbox:
			r.fail(statusUnavailable, errGroupClosed.Error())
		default:
			return
		}
	}
}

func (t *transport) deliver(r *received) {
	switch q := r.rpc.(type) {
	case *raft.AppendEntriesRequest:
		r.reply(encodeAnswer(t.passAppend(q)))
	case *raft.InstallSnapshotRequest:
		t.startInstall(r, q)
	case *raft.RequestVoteRequest, *raft.RequestPreVoteRequest:
		r.reply(encodeAnswer(t.group.election.answerVote(q, r.from.node)))
	case *raft.TimeoutNowRequest:
		r.reply(encodeAnswer(t.passCampaign(q, r.event)))
	case *stepDown:
		t.passStepDown(q)
		r.reply(nil)
	case *repeated:
		t.repeat(q)
		r.reply(nil)
	default:
		r.reply(encodeAnswer(t.pass(r.rpc, nil)))
	}
}

// pass sends a request to raft and waits for the response.
func (t *transport) pass(q any, data io.Reader) (any, error) {
	answer := make(chan raft.RPCResponse, 1)
	r := t.group.running()
	term := r.CurrentTerm()
	select {
	case t.consumer <- raft.RPC{Command: q, Reader: data, RespChan: answer}:
	case <-t.closed:
		return nil, errGroupClosed
	}
	select {
	case a := <-answer:
		if r.CurrentTerm() != term { // raft has no observation for that
			t.log.detector.version.Add(1)
		}
		return a.Response, a.Error
	case <-t.closed:
		return nil, errGroupClosed
	}
}

// passAppend is pass for an append.
func (t *transport) passAppend(q *raft.AppendEntriesRequest) (any, error) {
	sent := *q
	t.awaitMemory(q)
	t.shiftAppend(q)
	t.hideCommits(q)
	answer, err := t.pass(q, nil)
	if a, ok := answer.(*raft.AppendEntriesResponse); ok && err == nil && a.Success {
		t.group.arrival.took(&sent)
	}
	return answer, err
}

// shiftAppend rewrites an append so that raft handles it correctly for this log.
//
// Rule 2. Everything up to the durable index F is committed, so any leader whose term raft accepts
// has it. The part of the request at or below F needs no consistency check, and could not be
// checked, because the local log may start at F. So the request is shifted to start at F. Otherwise
// raft would reject it, the leader would backtrack, and it would finally send a manifest older than
// the local applied index.
//
// Rule 4. The commit index is capped at the last entry that this request proves to match. Otherwise
// raft commits up to its own last index, which may be a stale entry from another term.
//
// Rule 13. raft caches the index and term of its last entry, and an install does not update them.
// If that entry was a stale one at F itself, raft compares against the cached term instead of the
// one from GetLog, and would reject everything after F forever. So a request with the correct term
// for F is rewritten to carry the cached term. Votes use the same cache: until the next entry
// arrives, this replica's log looks as old as its stale entry. Committed entries are still safe,
// because a quorum without this replica has the entry at F, or the one that committed it.
func (t *transport) shiftAppend(q *raft.AppendEntriesRequest) {
	if d := t.group.sm.Durable(); q.PrevLogEntry < d.Index && !t.log.o.test.without(2) {
		k := 0
		for k < len(q.Entries) && q.Entries[k].Index <= d.Index {
			k++
		}
		q.Entries = q.Entries[k:]
		q.PrevLogEntry = d.Index
		q.PrevLogTerm = d.Term
		t.log.counters.shifted.Add(1)
	}
	if d := t.group.sm.Durable(); q.PrevLogEntry == d.Index && q.PrevLogTerm == d.Term {
		if term, differs := t.group.store.cachedTerm(d.Index); differs {
			q.PrevLogTerm = term
		}
	}
	if !t.log.o.test.without(4) {
		q.LeaderCommitIndex = min(q.LeaderCommitIndex, q.PrevLogEntry+uint64(len(q.Entries)))
	}
}

// installation is a manifest that is being installed. A separate goroutine first fetches the files,
// while the group keeps running. The manifest is then passed to raft.
type installation struct {
	q      *raft.InstallSnapshotRequest
	stream []byte
	r      *received // the latest request for it, which receives the response
	err    error     // the result of prepare
}

// shortCircuit returns the response to an install that must not reach raft, or nil. Rule 3: raft
// does not compare a manifest's index with its applied index, and would roll back.
func (t *transport) shortCircuit(q *raft.InstallSnapshotRequest) *raft.InstallSnapshotResponse {
	r := t.group.running()
	if term := r.CurrentTerm(); q.Term < term {
		return &raft.InstallSnapshotResponse{Term: term}
	}
	if q.LastLogIndex <= r.AppliedIndex() && !t.log.o.test.without(3) {
		return &raft.InstallSnapshotResponse{Term: q.Term, Success: true}
	}
	return nil
}

func (t *transport) startInstall(r *received, q *raft.InstallSnapshotRequest) {
	if done := t.shortCircuit(q); done != nil {
		r.reply(encodeAnswer(done, nil))
		return
	}
	t.mu.Lock()
	under := t.mu.install
	if under == nil {
		under = &installation{q: q, stream: r.body[0], r: r}
		t.mu.install = under
		t.mu.Unlock()
		t.log.reached(ManifestReceived)
		t.group.wg.Go(func() { t.prepare(under) })
		return
	}
	if under.q.LastLogIndex != q.LastLogIndex || under.q.LastLogTerm != q.LastLogTerm {
		t.mu.Unlock()
		r.fail(statusUnavailable, fmt.Sprintf("group %d is fetching the files of index %d", t.group.id, under.q.LastLogIndex))
		return
	}
	// The leader has retried, or there is a new one. The fetch in progress serves this request too.
	old := under.r
	under.r, under.q = r, q
	t.mu.Unlock()
	old.fail(statusUnavailable, "superseded by another request for the same manifest")
}

// prepare fetches the files that a manifest needs. It is cancelled only when the group stops. If
// the leader times out, the files are then ready for its retry or for the next leader.
func (t *transport) prepare(i *installation) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	t.group.wg.Go(func() {
		select {
		case <-t.closed:
			cancel()
		case <-ctx.Done():
		}
	})
	t.mu.Lock()
	from := i.r.from.node // i.r changes when the request is repeated
	t.mu.Unlock()
	_, manifest, err := parseStream(i.stream)
	if err == nil {
		err = t.group.sm.Prepare(ctx, manifest, func(ctx context.Context, name string, off int64) (io.ReadCloser, error) {
			return t.log.Fetch(ctx, from, t.group.id, name, off)
		})
	}
	i.err = err
	select {
	case t.prepared <- i:
	case <-t.closed:
	}
}

// finishInstall passes a prepared manifest to raft. The pump calls it.
func (t *transport) finishInstall(i *installation) {
	t.mu.Lock()
	t.mu.install = nil
	r, q := i.r, i.q
	t.mu.Unlock()
	if i.err != nil {
		t.log.logger.Warn("preparing a manifest failed", "group", t.group.id, "index", q.LastLogIndex, "from", r.from.node, "err", i.err)
		r.fail(statusError, i.err.Error())
		return
	}
	if done := t.shortCircuit(q); done != nil {
		r.reply(encodeAnswer(done, nil))
		return
	}
	t.log.reached(ManifestPrepared)
	resp, err := t.pass(q, bytes.NewReader(i.stream))
	if errors.Is(err, errGroupClosed) {
		r.fail(statusUnavailable, err.Error())
		return
	}
	t.log.counters.installed.Add(1)
	r.reply(encodeAnswer(resp, err))
}
