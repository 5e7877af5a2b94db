package raftlog

// pipeline sends appends without waiting for the previous response.

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// pipelineDepth is the number of requests in flight to one follower: the next is in transit while
// the follower syncs the previous one. More would not help, because the follower's disk is the
// bottleneck.
const pipelineDepth = 2

// pipeline sends appends to a follower without waiting for each response.
//
// hashicorp/raft stops reading a pipeline's responses at the first rejection, and does not notify a
// sender that is blocked in AppendEntries. With raft's own transports, that sender blocks forever:
// the follower receives heartbeats but no more entries (upstream #611, #612). Here, nothing can
// block forever:
//
//   - A request waits for a free slot, or for broken. A slot is freed by a response, an error or a
//     timeout, and one of these always occurs.
//   - Any outcome but success closes broken, before or instead of delivering the response. A
//     blocked sender then gets an error, as does the next call. raft closes the pipeline, and
//     resends from the last acknowledged entry, one request at a time, until one succeeds.
//   - Responses are delivered without blocking. If the reader has exited, the pipeline breaks, but
//     no goroutine blocks.
//
// A follower may still lag when writes stop, because its disk was slow or it has just installed a
// manifest. raft's pipeline then sends only MaxAppendEntries per CommitTimeout, for minutes. So if
// no request follows a full one within pipelineIdle, raft is passed a synthetic rejection. It
// closes the pipeline, and sends the remaining entries back to back.
//
// Connection errors are not delivered as responses. The next AppendEntries returns them, at the
// latest after CommitTimeout. The pipeline of an idle group is parked (progress.go).
type pipeline struct {
	t       *transport
	id      raft.ServerID
	slots   chan struct{}
	answers chan raft.AppendFuture
	broken  chan struct{}
	once    sync.Once
	sent    atomic.Int64 // number of requests
}

// pipelineIdle is the time without a request after which a pipeline is idle.
const pipelineIdle = 50 * time.Millisecond

// answersMax is far more than can accumulate with a live reader, because at most pipelineDepth
// requests are in flight.
const answersMax = 128

// AppendEntriesPipeline returns a pipeline to a follower.
func (t *transport) AppendEntriesPipeline(id raft.ServerID, _ raft.ServerAddress) (raft.AppendPipeline, error) {
	if t.log.o.test.noPipeline {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	return &pipeline{t: t, id: id, slots: make(chan struct{}, pipelineDepth), answers: make(chan raft.AppendFuture, answersMax),
		broken: make(chan struct{})}, nil
}

func (p *pipeline) markBroken() { p.once.Do(func() { close(p.broken) }) }

// Consumer returns the channel of responses.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.answers }

// Close ends the pipeline. Later responses are dropped.
func (p *pipeline) Close() error {
	p.markBroken()
	return nil
}

// AppendEntries sends a request when a slot is free.
func (p *pipeline) AppendEntries(q *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if !p.park(q) {
		return nil, nil // raft does not use the future
	}
	select {
	case <-p.broken:
		return nil, raft.ErrPipelineShutdown
	case <-p.t.closed:
		return nil, raft.ErrPipelineShutdown
	case p.slots <- struct{}{}:
	}
	select {
	case <-p.broken:
		return nil, raft.ErrPipelineShutdown
	default:
	}
	p.sent.Add(1)
	f := &appendFuture{start: time.Now(), q: q, resp: resp, done: make(chan struct{})}
	call, err := p.t.sendAppend(p.id, q, resp, p.broken, func(err error) { p.finish(f, err) })
	if err != nil {
		p.markBroken()
		return nil, err
	}
	f.limit(call.limit, func() {
		call.abandon()
		p.finish(f, fmt.Errorf("raftlog: append to %s: no response within %v", p.id, call.limit))
	})
	return f, nil
}

// finish completes a request, once. It runs on a connection's reader, or on a timer.
func (p *pipeline) finish(f *appendFuture, err error) {
	if !f.finish(err) {
		return
	}
	if err == nil {
		select {
		case p.answers <- f:
		default:
			p.markBroken()
		}
		switch {
		case !f.resp.Success:
			p.markBroken()
		case len(f.q.Entries) >= p.t.log.appendMax():
			p.endIfIdle(f)
		}
	} else {
		p.markBroken()
	}
	<-p.slots
}

// endIfIdle is called when a full request has succeeded, because the follower may lack more
// entries. It ends the pipeline if no other request follows soon.
func (p *pipeline) endIfIdle(f *appendFuture) {
	sent := p.sent.Load()
	time.AfterFunc(pipelineIdle, func() {
		if p.sent.Load() != sent {
			return
		}
		rejected := &appendFuture{start: f.start, q: f.q, resp: &raft.AppendEntriesResponse{Term: f.q.Term}, done: make(chan struct{})}
		close(rejected.done)
		select {
		case p.answers <- rejected:
		default:
		}
		p.markBroken()
	})
}

// appendFuture is a request in flight.
type appendFuture struct {
	start time.Time
	q     *raft.AppendEntriesRequest
	resp  *raft.AppendEntriesResponse
	done  chan struct{}
	mu    struct {
		sync.Mutex
		finished bool
		timer    *time.Timer
	}
	err error // valid when done is closed
}

func (f *appendFuture) limit(d time.Duration, expired func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.mu.finished {
		f.mu.timer = time.AfterFunc(d, expired)
	}
}

func (f *appendFuture) finish(err error) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.finished {
		return false
	}
	f.mu.finished = true
	if f.mu.timer != nil {
		f.mu.timer.Stop()
	}
	f.err = err
	close(f.done)
	return true
}

func (f *appendFuture) Error() error {
	<-f.done
	return f.err
}
func (f *appendFuture) Start() time.Time                      { return f.start }
func (f *appendFuture) Request() *raft.AppendEntriesRequest   { return f.q }
func (f *appendFuture) Response() *raft.AppendEntriesResponse { return f.resp }
