package raftlog

// Adapts raft's time limits to slow disks, and to groups that nobody writes.

import "time"

// idleAfter is how long nobody has written a group that counts as idle. Its followers wait twice as
// long for a leader that is silent, and hear of it half as often: most of what an idle tablet costs
// are its heartbeats. A leader whose process has ended is replaced as soon as ever.
const idleAfter = 10 * time.Second

// adaptTimeouts tells raft how long to wait for a leader, and a candidate for votes, unless the
// difference is small. The housekeeper calls it.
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
		g.log.logger.Warn("time limits not changed", "group", g.id, "leader", silence, "election", election, "err", err)
	}
}

// idle tells whether the group has the time limits of one that nobody writes.
func (g *Group) idle() bool {
	r := g.running()
	return r != nil && r.ReloadableConfig().HeartbeatTimeout > g.log.o.Timings.Heartbeat
}

// skipHeartbeatTimers has raft ask for the next heartbeats of an idle group at once. It does so
// whenever its time limit is lowered, if only by a nanosecond. adaptTimeouts sets the limit right
// again, also if this call has undone what it set just then. VerifyLeader would do the same, but may
// block, and may end a leadership.
func (g *Group) skipHeartbeatTimers() {
	if !g.idle() {
		return
	}
	r := g.running()
	c := r.ReloadableConfig()
	c.HeartbeatTimeout--
	_ = r.ReloadConfig(c) // refused if the group is no longer idle: then raft's timers shall run
}
