package raftlog

// Batches the heartbeats of all groups to a peer into one frame.

import (
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// sendHeartbeat sends a heartbeat with the next frame, and waits for the response.
//
// Wakeups dominate the cost of an idle node, and raft has a timer per follower and group. So raft
// is prompted to send an idle group's next heartbeat immediately. That heartbeat then waits in the
// peer, whose single timer serves all groups, until half of the leader's lease has passed.
func (t *transport) sendHeartbeat(id raft.ServerID, q *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	var e encoder
	e.u64(uint64(t.group.id))
	e.u64(q.Term)
	m := &message{meta: e.b}
	p, err := t.peer(id, m)
	if err != nil {
		return err
	}
	timings, idle := t.log.o.Timings, t.group.idle()
	wait := timings.tick()
	if idle {
		wait = max(wait, timings.Heartbeat/2-time.Since(t.progressOf(id, q.Term).heartbeatAt))
	}
	ch := make(chan outcome, 1)
	number := p.heartbeat(m, wait, idle, func(m *message, err error) { ch <- outcome{m, err} })
	limit := wait + 2*timings.Heartbeat
	if err := t.await(p, id, number, ch, limit, resp); err != nil {
		return err
	}
	if resp.Success {
		t.updateProgress(id, func(p *progress) { p.inTerm(q.Term); p.heartbeatAt = time.Now() })
		t.group.skipHeartbeatTimers()
	}
	return nil
}

// heartbeat queues a heartbeat for the next frame, which is sent after wait. An active group may
// postpone the frame, so that others join it. An idle group may not.
func (p *peer) heartbeat(m *message, wait time.Duration, idle bool, done func(*message, error)) uint64 {
	p.mu.Lock()
	if p.mu.down || p.log.ctx.Err() != nil {
		p.mu.Unlock()
		done(nil, fmt.Errorf("%w: no connection to %s", errUnsent, p.node))
		return 0
	}
	p.linkLocked()
	p.mu.next++
	m.id = p.mu.next
	p.mu.pending[m.id] = &request{done: done}
	if due := time.Now().Add(wait); !idle || len(p.mu.heartbeats) == 0 || due.Before(p.mu.due) {
		p.mu.due = due
		p.beats.Reset(wait) // this wakes no goroutine
	}
	p.mu.heartbeats = append(p.mu.heartbeats, m)
	p.mu.Unlock()
	return m.id
}

// tick sends the heartbeats queued since the last tick in one frame.
func (p *peer) tick() {
	var failed []*request
	p.mu.Lock()
	var e encoder
	var count uint32
	e.u32(0)
	for _, h := range p.mu.heartbeats {
		r := p.mu.pending[h.id]
		if r == nil {
			continue
		}
		if h.to != p.mu.incarnation {
			delete(p.mu.pending, h.id)
			failed = append(failed, r)
			continue
		}
		r.sent = true
		e.u64(h.id)
		e.b = append(e.b, h.meta...)
		count++
	}
	p.mu.heartbeats = p.mu.heartbeats[:0]
	if count > 0 && p.mu.link != nil {
		var n encoder
		n.u32(count)
		copy(e.b, n.b)
		p.mu.next++
		m := &message{kind: kindHeartbeats, id: p.mu.next, meta: e.b}
		if p.mu.link.put(m, true) == nil {
			p.mu.pending[m.id] = &request{done: func(*message, error) {}} // take looks it up
		}
	}
	p.mu.Unlock()
	for _, r := range failed {
		r.done(nil, fmt.Errorf("%w: node %s has a different incarnation", errUnsent, p.node))
	}
}

// beatReplies dispatches the responses to a frame of heartbeats. The message's own id is that of
// the frame.
func (p *peer) beatReplies(m *message) error {
	p.answer(m.id, m)
	d := &decoder{b: m.meta}
	for range d.u32() {
		id := d.u64()
		body := d.take(int(d.u16()))
		if d.err != nil {
			return d.err
		}
		p.answer(id, &message{kind: kindReply, id: id, meta: body})
	}
	return d.finish()
}
