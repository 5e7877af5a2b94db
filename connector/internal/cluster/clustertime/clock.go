package clustertime

// Clock: the median wall-clock time of the nodes, and the timestamps that follow it.

import (
	"slices"
	"sync"
	"time"
)

// All times and spans in this package are microseconds.
const (
	second = int64(time.Second / time.Microsecond)
	minute = 60 * second

	// ownWithin is how far a node's own clock may be from the median and still be used directly.
	ownWithin = second
	// slack is how far a stored timestamp may be ahead before timestamps continue from it.
	slack = 2 * ownWithin
	// stepMax is the largest forward step that timestamps follow immediately.
	stepMax = 15 * minute
	// outageMax replaces stepMax at startup, when the step is the node's downtime.
	outageMax = 30 * 24 * 60 * minute
	// stepHeld is how long a larger step must last before timestamps follow it.
	stepHeld = 60 * minute
	// voteValid is how long a peer's reading counts.
	voteValid = 20 * second
)

// slowed returns how far timestamps that are ahead advance during span. The slowdown far exceeds
// any clock's drift, so nodes that observe each other cannot ratchet their timestamps up.
func slowed(span int64) int64 { return span - span/10 }

// Clock is a node's view of the cluster's time. It is safe for concurrent use.
type Clock struct {
	own   func() time.Time
	start time.Time // uptimes count from here, on the monotonic clock
	mu    struct {
		sync.Mutex
		votes  map[string]vote // by peer
		quorum bool            // enough nodes have voted; otherwise the time runs on the monotonic clock
		agreed bool            // there has been a quorum at some point

		wall int64 // Now minus the uptime
		base int64 // likewise for the time that timestamps follow; differs while a step is held

		held       bool  // a step of Now is not followed yet
		heldSince  int64 // uptime
		lead       int64 // the latest observed timestamp that was ahead; 0 if none
		leadAt     int64 // uptime at which it was observed
		apartSince int64 // uptime since which Timestamp minus Now has changed only gradually
	}
}

// vote is a peer's clock minus the local uptime. The peer read its clock at some point during a
// call, so only an interval is known.
type vote struct{ low, high, at int64 }

// New creates a node's Clock. own is the machine's clock.
func New(own func() time.Time) *Clock {
	c := &Clock{own: own, start: time.Now()}
	c.mu.votes = map[string]vote{}
	return c
}

// Resume sets the latest timestamp that the node has stored, 0 if there is none. Timestamps continue
// from it until there is a quorum. It is called before SetQuorum.
func (c *Clock) Resume(stored int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.base = stored
	if stored != 0 {
		c.mu.base -= c.uptime()
	}
}

// Own reads the machine's clock.
func (c *Clock) Own() time.Time { return c.own() }

// Now returns the wall-clock time by the median of the nodes' clocks, or by this node's own until a
// quorum has been compared.
func (c *Clock) Now() time.Time {
	now, _ := c.Read()
	return time.UnixMicro(now)
}

// Timestamp is the time for everything that is stored or compared with stored timestamps.
func (c *Clock) Timestamp() time.Time {
	_, timestamp := c.Read()
	return time.UnixMicro(timestamp)
}

// Read returns Now and Timestamp as of one moment.
func (c *Clock) Read() (now, timestamp int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.readLocked(c.uptime())
}

// Earliest returns a time that has certainly passed, or 0 before the clocks of a quorum were compared.
// It is not later than Now or Timestamp. Unlike those, it is not later than the median of the clocks
// either, even if this node's own is a little ahead. Of two clocks in the middle, the earlier counts.
func (c *Clock) Earliest() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	up := c.uptime()
	now, timestamp := c.readLocked(up)
	if !c.mu.agreed {
		return 0
	}
	clocks := []int64{c.own().UnixMicro()}
	for _, v := range c.mu.votes {
		clocks = append(clocks, v.low+up)
	}
	slices.Sort(clocks)
	return min(clocks[(len(clocks)-1)/2], now, timestamp)
}

// Agreed reports whether the clocks of a quorum were compared since the start.
func (c *Clock) Agreed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.agreed
}

// Vote records a peer's clock, read during a call that has just ended.
func (c *Clock) Vote(peer string, clock int64, took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	up := c.uptime()
	c.mu.votes[peer] = vote{clock - up, clock - up + took.Microseconds(), up}
}

// Voters discards old votes, and lists the peers whose votes count.
func (c *Clock) Voters() (peers []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for peer, v := range c.mu.votes {
		if c.uptime()-v.at > voteValid {
			delete(c.mu.votes, peer)
			c.mu.quorum = false // until the caller has counted the rest
		} else {
			peers = append(peers, peer)
		}
	}
	return peers
}

// SetQuorum sets whether this node and the Voters are enough to decide the time.
func (c *Clock) SetQuorum(enough bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.quorum = enough
	c.readLocked(c.uptime())
}

// Observe makes timestamps continue from one that the cluster has used, if that is ahead.
func (c *Clock) Observe(used int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	up := c.uptime()
	if _, timestamp := c.readLocked(up); used > timestamp+slack {
		if now := c.mu.wall + up; timestamp <= now+slack || used > timestamp+minute {
			c.mu.apartSince = up
		}
		c.mu.lead, c.mu.leadAt = used, up
	}
}

// TimestampAt converts a wall-clock time to the cluster's timestamp at that time. ok is false if
// timestamps are far ahead, and this node has not observed them since that time.
func (c *Clock) TimestampAt(t int64) (timestamp int64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	up := c.uptime()
	now, timestamp := c.readLocked(up)
	age, watched := now-t, up-c.mu.apartSince
	switch {
	case timestamp < now-slack:
		return min(t, timestamp-min(age, watched)), true
	case timestamp <= now+slack || t > now+slack: // a future time can only be a timestamp
		return t, true
	case age > watched:
		return t, timestamp <= now+stepMax
	}
	return timestamp - slowed(age), true
}

// TimeOf converts a recent timestamp to the wall-clock time at which the cluster had it.
func (c *Clock) TimeOf(t int64) int64 {
	now, timestamp := c.Read()

	// Until the clocks are agreed, timestamps continue from the stored one. They are then behind by
	// the node's downtime, which says nothing about the time at which the cluster had t.
	isDowntime := timestamp < now && !c.Agreed()
	if isDowntime || max(timestamp-now, now-timestamp) <= slack {
		return t
	}
	return min(t+now-timestamp, now)
}

// Before returns a wall-clock time that precedes everything that the cluster has stamped after t.
// Unlike TimeOf, it is a bound, and t may be old: timestamps that are behind now need not have been
// behind then, and those that are ahead were further ahead.
//
// A lead that has ended, or that the node's downtime hides, is unknown here. The result is then
// too late by that lead, but never later than t.
func (c *Clock) Before(t int64) int64 {
	now, timestamp := c.Read()
	if timestamp > now+slack {
		span := timestamp - t
		t = min(t, now-span-span/9) // the inverse of slowed
	}
	return min(t, now) - slack // the node that stamped t may have been ahead of the others
}

func (c *Clock) uptime() int64 { return time.Since(c.start).Microseconds() }

func (c *Clock) readLocked(up int64) (now, timestamp int64) {
	m, own := &c.mu, c.own().UnixMicro()-up
	if m.quorum {
		m.wall = c.medianLocked(own)
		c.followLocked(up)
		m.agreed = true
	} else if !m.agreed {
		m.wall = own
	}
	return m.wall + up, c.timestampLocked(up)
}

func (c *Clock) timestampLocked(up int64) int64 {
	m := &c.mu
	if m.lead == 0 {
		return m.base + up
	}
	return max(m.base+up, m.lead+slowed(up-m.leadAt))
}

// medianLocked returns the median of the clocks, minus the uptime. For an even count it picks the
// middle clock that is nearer to the previous time.
func (c *Clock) medianLocked(own int64) int64 {
	var buffer [16]int64
	all := append(buffer[:0], own)
	for _, v := range c.mu.votes {
		all = append(all, min(max(own, v.low), v.high))
	}
	slices.Sort(all)
	median, upper, before := all[(len(all)-1)/2], all[len(all)/2], c.mu.wall
	if !c.mu.agreed {
		before = c.mu.base
	}
	if upper-before < before-median {
		median = upper
	}
	if max(own-median, median-own) <= ownWithin {
		return own
	}
	return median
}

// followLocked moves the base of timestamps to the wall-clock time, unless that step must be held.
func (c *Clock) followLocked(up int64) {
	m, limit := &c.mu, stepMax
	if !m.agreed {
		limit = outageMax
	}
	first := !m.agreed && m.base == 0
	if step := m.wall + up - c.timestampLocked(up); step > limit && !first && !m.held {
		m.held, m.heldSince, m.apartSince = true, up, up
		return
	} else if m.held && step > stepMax && up-m.heldSince < stepHeld {
		return
	}
	if m.base-m.wall > stepMax { // the clocks went back, or the stored timestamps are ahead
		m.lead, m.leadAt, m.apartSince = c.timestampLocked(up), up, up
	}
	m.base, m.held = m.wall, false
}
