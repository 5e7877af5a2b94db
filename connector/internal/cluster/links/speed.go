package links

// The speed of a node's disk, compared with those of the others.

import (
	"slices"
	"time"
)

// Each ping interval in which the log has written gives a sample: raftlog.Log.SampleDisk.
const (
	// A sample is slow from slowFrom on, if it is also slowerBy times what a majority of the nodes needs. So
	// equally slow disks have no slow sample, and neither do disks that differ by what no request would notice.
	slowFrom, slowerBy = 100 * time.Millisecond, 8

	// A disk becomes slow with slowSamples of the last speedSamples. It recovers when fewer than recoveredSamples
	// reach half of the limit. The gaps prevent flapping.
	speedSamples, slowSamples, recoveredSamples = 15, 12, 3

	// A row has the median of reportedSamples. They are much fewer than slowSamples, so that the nodes know
	// of each other in time if all disks slow down together.
	reportedSamples = 5
	// A row has a power of two from writeMillisMin on, because each change of a row is sent to all nodes.
	writeMillisMin = 8
)

// speed follows the disk of this node's log.
type speed struct {
	samples []time.Duration // the last speedSamples, oldest first
	record  record          // a disk that keeps becoming slow counts as such for longer each time
}

func (s *speed) add(sample time.Duration) {
	s.samples = append(s.samples[max(0, len(s.samples)-speedSamples+1):], sample)
}

// recent returns the time of a write, or 0 if there has been none.
func (s *speed) recent() time.Duration {
	if len(s.samples) == 0 {
		return 0
	}
	last := slices.Sorted(slices.Values(s.samples[max(0, len(s.samples)-reportedSamples):]))
	return last[len(last)/2]
}

// writeMillis returns row.WriteMillis.
func (s *speed) writeMillis() int64 {
	if len(s.samples) == 0 {
		return 0
	}
	millis := int64(writeMillisMin)
	for millis < s.recent().Milliseconds() {
		millis *= 2
	}
	return millis
}

// judge reports whether the disk is slow, compared with the rows.
func (s *speed) judge(now time.Time, rows matrix) bool {
	slow := false
	if limit, known := rows.slowLimit(); known {
		from := func(least time.Duration) int {
			return len(filter(s.samples, func(sample time.Duration) bool { return sample >= least }))
		}
		slow = from(limit) >= slowSamples || (s.record.failing && from(limit/2) >= recoveredSamples)
	}
	s.record.observe(now, slow, false)
	return slow || s.record.suspect(now)
}

// usualWrite returns the time within which a majority of the nodes write, if that many have reported one.
func (m matrix) usualWrite() (took time.Duration, known bool) {
	var millis []int64
	for _, r := range m {
		if r.WriteMillis > 0 {
			millis = append(millis, r.WriteMillis)
		}
	}
	if !m.isMajority(len(millis)) {
		return 0, false
	}
	slices.Sort(millis)
	return time.Duration(millis[len(m)/2]) * time.Millisecond, true
}

func (m matrix) slowLimit() (limit time.Duration, known bool) {
	usual, known := m.usualWrite()
	return max(slowFrom, slowerBy*usual), known
}

// doubtsDisks reports whether some disk is slow, or seems to be. Idle nodes must then write too. Otherwise
// the old samples of the others could convict it, and its own would never acquit it.
func (m matrix) doubtsDisks() bool {
	limit, known := m.slowLimit()
	for _, r := range m {
		if r.SlowDisk || (known && r.WriteMillis >= limit.Milliseconds()) {
			return true
		}
	}
	return false
}
