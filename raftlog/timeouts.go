package raftlog

// Adapts raft's timeouts to slow disks and to idle groups.

import "time"

// idleAfter is how long a group must have no writes to count as idle. An idle group doubles its
// heartbeat timeout and interval, because heartbeats dominate the cost of an idle tablet. A leader
// whose process has exited is replaced as quickly as in an active group.
const idleAfter = 10 * time.Second

// adaptTimeouts updates raft's heartbeat and election timeouts, unless the change is small. The
// housekeeper calls it.
func (g *Group) adaptTimeouts(now time.Time) {
	r := g.running()
	if r == nil {
		return
	}
	if last := r.LastIndex(); last != g.watch.last || g.watch.quiet.IsZero() {
		g.watch.last, g.watch.quiet = last, now
	}
	silence := g.log.o.Timings.Heartbeat
	if now.Sub(g.watch.quiet) >= idleAfter {
		silence *= 2
	}
	c, election := r.ReloadableConfig(), max(g.log.electionTimeout(), silence)
	if election < c.ElectionTimeout && election > c.ElectionTimeout/2 && election > silence {
		election = c.ElectionTimeout
	}
	if silence == c.HeartbeatTimeout && election == c.ElectionTimeout {
		return
	}
	c.HeartbeatTimeout, c.ElectionTimeout = silence, election
	if err := r.ReloadConfig(c); err != nil {
		g.log.logger.Warn("changing the timeouts failed", "group", g.id, "leader", silence, "election", election, "err", err)
	}
}

// idle reports whether the group has the timeouts of an idle group.
func (g *Group) idle() bool {
	r := g.running()
	return r != nil && r.ReloadableConfig().HeartbeatTimeout > g.log.o.Timings.Heartbeat
}

// skipHeartbeatTimers makes raft send an idle group's next heartbeats immediately. raft does so
// whenever its timeout is lowered, even by a nanosecond. adaptTimeouts restores the timeout, also
// if this call overwrote a concurrent update. VerifyLeader would have the same effect, but may
// block, and may end the leadership.
func (g *Group) skipHeartbeatTimers() {
	if !g.idle() {
		return
	}
	r := g.running()
	c := r.ReloadableConfig()
	c.HeartbeatTimeout--
	_ = r.ReloadConfig(c) // fails if the group is no longer idle; raft's timers should run then
}
