package raftlog

// Sends the heartbeats of all groups to a peer in one frame.

import (
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// sendHeartbeat sends a heartbeat with the next frame, and waits for its answer.
//
// Waking up is most of what an idle node costs, and raft has a timer for each follower of each
// group. So raft is made to ask for the next heartbeat of an idle group at once. That one waits in
// the peer, whose one timer serves all groups, until half of the leader's lease is over.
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
		wait = max(wait, timings.Heartbeat/2-time.Since(t.progressOf(id, q.Term).beaten))
	}
	ch := make(chan outcome, 1)
	number := p.heartbeat(m, wait, idle, func(m *message, err error) { ch <- outcome{m, err} })
	limit := wait + 2*timings.Heartbeat
	if err := t.await(p, id, number, ch, limit, resp); err != nil {
		return err
	}
	if resp.Success {
		t.updateProgress(id, func(p *progress) { p.inTerm(q.Term); p.beaten = time.Now() })
		t.group.skipHeartbeatTimers()
	}
	return nil
}

// heartbeat queues a heartbeat for the next frame, which goes after wait. A group that is written may
// put the frame off, so that the others join it. An idle one does not.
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
		p.beats.Reset(wait) // this wakes nobody
	}
	p.mu.heartbeats = append(p.mu.heartbeats, m)
	p.mu.Unlock()
	return m.id
}

// tick puts the heartbeats that came since the last tick into one frame.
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
		r.done(nil, fmt.Errorf("%w: node %s has another incarnation", errUnsent, p.node))
	}
}

// beatReplies hands on the answers to a frame of heartbeats. The number of the message itself is
// that of the frame.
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
