package raftlog

// Heartbeats between nodes. A group has none of its own.

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// leadership is a group that this node leads, and its term.
type leadership struct {
	group *Group
	term  uint64
}

// roster lists the groups that this node leads and that have a given server as a member.
//
// The server responds to the roster for each group: whether its replica runs, its term, and its
// commit index. From then on, a heartbeat only says that the roster is unchanged, its response says
// that the replicas are unchanged, and any message counts as contact for all the groups. A change on
// either side causes the roster to be sent again. So does a new connection.
//
// On the wire, a roster is a frame of heartbeats whose first one is for group 0.
type roster struct {
	next []leadership // collected by the detector's last visit
	sent *sentRoster
}

// sentRoster is one version of a roster.
type sentRoster struct {
	to     raft.ServerID
	groups []leadership
	known  atomic.Bool // the server has responded to it, and has reported no change since
}

const (
	// The term of the heartbeat for group 0.
	rosterFollows   = 0
	rosterUnchanged = 1

	// heartbeatIDs is the id of a frame's first heartbeat. It is no request's id.
	heartbeatIDs = 1 << 63
)

// sendHeartbeats sends a heartbeat to each follower, and returns the time until the next ones.
func (l *Log) sendHeartbeats(rosters map[raft.ServerID]*roster) time.Duration {
	pause := l.o.Timings.beat()
	for id, r := range rosters {
		if len(r.next) == 0 {
			delete(rosters, id) // if the empty roster is lost, the contact times out
		}
		if l.sendRoster(r.sent) {
			pause = l.o.Timings.beat() / 2
		}
	}
	return pause
}

// sendRoster sends a roster, or only that it is unchanged. It does not block. It reports whether the
// next heartbeat should follow early, because the connection is new.
func (l *Log) sendRoster(r *sentRoster) (early bool) {
	node, incarnation := splitServerID(r.to)
	p, err := l.peer(node)
	if err != nil {
		return false // the log is being closed
	}
	groups, form := r.groups, uint64(rosterFollows)
	early = p.contact.Load() == nil
	if r.known.Load() && !early {
		groups, form = nil, rosterUnchanged
	}
	e := encoder{b: make([]byte, 0, 4+24*(1+len(groups)))}
	e.u32(uint32(1 + len(groups)))
	e.u64s(heartbeatIDs, identityGroup, form)
	for i, led := range groups {
		e.u64s(heartbeatIDs+1+uint64(i), uint64(led.group.id), led.term)
	}
	p.send(&message{kind: kindHeartbeats, meta: e.b, to: incarnation}, true, func(m *message, err error) {
		heard := newContact()
		known := err == nil && r.readResponse(m, heard)
		if known && form == rosterFollows {
			p.contact.Store(heard)
		}
		r.known.Store(known)
	})
	return early
}

// readResponse records the state of each replica, and reports whether the server knows the roster.
func (r *sentRoster) readResponse(m *message, heard *contact) (known bool) {
	d := &decoder{b: m.meta}
	for range d.u32() {
		i := d.u64() - heartbeatIDs
		body := d.take(int(d.u16()))
		if d.err != nil || i > uint64(len(r.groups)) {
			return false
		}

		// Number 0 is the roster itself, and the others are its groups.
		var a raft.AppendEntriesResponse
		err := decodeAnswer(body, r.to, &a)
		running := err == nil && a.Success
		if i == 0 {
			known = running
			continue
		}

		led := r.groups[i-1]
		if a.Term > led.term {
			led.group.election.stepDown(a.Term, "a follower is in a later term")
		}
		led.group.tr.updateProgress(r.to, led.term, func(p *progress) {
			if running {
				p.contact = heard
			}
			if a.LastLog < p.commit {
				p.commit = a.LastLog
				p.unpark()
			}
		})
	}
	return known
}

// heartbeats responds to a frame of heartbeats, without waiting for raft or the disk.
func (c *inbound) heartbeats(m *message) error {
	d := &decoder{b: m.meta}
	version := c.log.detector.version.Load()
	heard := newContact()
	count := d.u32()
	var e encoder
	e.u32(count)
	for range count {
		id := d.u64()
		group := GroupID(d.u64())
		term := d.u64()
		if d.err != nil {
			return d.err
		}

		var meta []byte
		switch g := c.group(group); {
		case group == identityGroup:
			if term == rosterFollows {
				defer c.contact.expire() // of the groups that are no longer listed
				c.contact = heard
				c.version = version
			}
			meta = encodeAnswer(&raft.AppendEntriesResponse{Success: c.contact != nil && c.version == version}, nil)
		case g == nil || g.tr.isClosed():
			meta = encodeStatus(statusUnavailable, fmt.Sprintf("no group %d on node %s", group, c.log.o.Node))
		default:
			meta = encodeAnswer(g.heartbeat(c.from.node, term, heard), nil)
		}

		e.u64(id)
		e.u16(uint16(len(meta)))
		e.b = append(e.b, meta...)
	}

	c.put(&message{kind: kindBeatReply, id: m.id, meta: e.b})
	return d.finish()
}

// heartbeat records a leader. The response has the commit index in place of the last index.
func (g *Group) heartbeat(node string, term uint64, heard *contact) *raft.AppendEntriesResponse {
	r := g.running()
	current := r.CurrentTerm()
	if term < current {
		return &raft.AppendEntriesResponse{Term: current}
	}
	c := g.election.hear(node, term)
	if c == nil {
		return &raft.AppendEntriesResponse{Term: g.election.newest.Load().term}
	}
	c.contact.Store(heard)
	if term > current {
		g.election.stepDown(term, "there is a leader in a later term")
	}
	return &raft.AppendEntriesResponse{Term: term, Success: true, LastLog: r.CommitIndex()}
}
