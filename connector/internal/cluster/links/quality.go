package links

// The quality of a link that works: how many packets it loses, and how unevenly it delays them.

import (
	"time"

	"nyala/raftlog"
)

// Each ping interval gives a sample of a link's damage: the share of its packets that were sent again.
const (
	// damageMax bounds a sample, so that one outage of a few seconds cannot make a link lossy.
	damageMax = 0.25

	// A link becomes lossy at a mean damage of lossyDamage in lossyPings samples, which takes at least six
	// bad ones. It recovers below recoveredDamage in recoveredPings. The gap prevents flapping.
	lossyPings, lossyDamage         = 15, 0.10
	recoveredPings, recoveredDamage = 30, 0.03
	// shakyDamage in lossyPings is too little for a verdict, but shows which end of a lossy link is at fault.
	shakyDamage = 0.03

	// A sample also has damageMax if the ping's round trip has changed by jumpMin, and the kernel measures
	// at least jitterMin. A link that is evenly slow has no jumps, and an overloaded process causes jumps
	// without jitter. jitterMin exceeds the time for which TCP delays an acknowledgement.
	jumpMin, jitterMin = 150 * time.Millisecond, 50 * time.Millisecond
)

// quality follows this node's connections to one other node.
type quality struct {
	last    raftlog.PeerState // at the last sample
	samples []float64         // the last recoveredPings, oldest first
	record  record            // a link that keeps becoming lossy counts as such for longer each time
}

// observe takes a sample, unless the link is silent. Other verdicts cover that.
func (q *quality) observe(now time.Time, p raftlog.PeerState) {
	last := q.last
	if p.Losses != last.Losses || p.Sent < last.Sent { // the counters are those of a new connection, or have wrapped
		last = raftlog.PeerState{}
	}
	q.last = p
	if !p.Responds || p.Sent == last.Sent {
		return
	}
	damage := min(float64(p.Resent-last.Resent)/float64(p.Sent-last.Sent), damageMax)
	if last.RoundTrip > 0 && (p.RoundTrip-last.RoundTrip).Abs() >= jumpMin && p.Jitter >= jitterMin {
		damage = damageMax
	}
	q.samples = append(q.samples[max(0, len(q.samples)-recoveredPings+1):], damage)
	stillLossy := q.record.failing && q.mean(recoveredPings) >= recoveredDamage
	q.record.observe(now, stillLossy || q.mean(lossyPings) >= lossyDamage, false)
}

// mean returns the mean damage of the last samples. Missing ones count as 0.
func (q *quality) mean(samples int) float64 {
	var sum float64
	for _, damage := range q.samples[max(0, len(q.samples)-samples):] {
		sum += damage
	}
	return sum / float64(samples)
}

func (q *quality) lossy(now time.Time) bool { return q.record.failing || q.record.suspect(now) }

func (q *quality) shaky() bool { return q.mean(lossyPings) >= shakyDamage }
