package store

// Compaction debt, which speeds compactions up.

import (
	"fmt"
	"math"
	"sync"
)

// shape summarizes a tablet's rowsets. It is computed once for each manifest.
//
// Its debt is at most 0 while compaction can take its time. From 1 on, the node's compactions do not
// pause. If it still grows, the leader throttles the tablet's writes.
type shape struct {
	of                *manifest
	policy            policy
	height, small     int
	size, reclaimable int64
	aged              bool // a rowset has dead rows whose deadline is near

	picked sync.Once
	next   []uint64 // the result of policy.pick

	grouped sync.Once
	groups  []scannedGroup
}

const (
	heightCalm = 9  // the height with a debt of 0; heightMax has 1
	smallCalm  = 32 // the number of small files with a debt of 0; twice as many have 1

	agedDebt = 0.5 // about half of a core, because all files of a table may be due together
)

func (t *Tablet) shapeOf(s *state) *shape {
	p := t.policy(s.saved.horizon)
	sh := t.shape.Load()
	if sh == nil || sh.of != s.saved || sh.policy != p {
		sh = p.shapeOf(s.disks)
		sh.of = s.saved
		t.shape.Store(sh)
	}
	return sh
}

func (p policy) shapeOf(disks []*diskRowSet) *shape {
	live, _ := splitByLiveRows(disks)
	sh := &shape{policy: p, height: newKeySpace(live).height(), size: filesOf(disks).total()}
	for _, d := range disks {
		sh.reclaimable += d.reclaimable(p.horizon)
		sh.aged = sh.aged || d.hasAgedRows(p.horizon)
		if p.weight(d) < smallWeight && !d.isCold() {
			sh.small++
		}
	}
	return sh
}

func (s *shape) debt() float64 { return max(heightDebt(s.height), s.smallDebt(), s.deadDebt()) }

func heightDebt(height int) float64 { return float64(height-heightCalm) / (heightMax - heightCalm) }

func (s *shape) smallDebt() float64 { return tapered(float64(s.small-smallCalm) / smallCalm) }

// deadDebt is 0 at about deadShare, and 1 when half of the space can be reclaimed. A few dead
// kilobytes are urgent only because of their age.
func (s *shape) deadDebt() float64 {
	debt := 2*float64(s.reclaimable)/float64(s.size-s.reclaimable+s.policy.fileBytes/fanIn) - 1
	if s.aged {
		debt = max(debt, agedDebt)
	}
	if s.reclaimable < inputsMax*s.policy.fileBytes {
		return min(debt, 1)
	}
	return tapered(debt)
}

// tapered slows the growth above 1, for the kinds of debt that do not slow lookups.
func tapered(debt float64) float64 { return min(debt, 1+(debt-1)/8) }

// reviewDebt sets the pace of the node's compactions and of each tablet's writes. Writes are throttled
// only while that helps, so not while the tablet cannot be compacted.
func (m *Manager) reviewDebt() {
	most := 0.0
	for _, t := range m.openTablets() {
		s := t.stateNow()
		if len(s.disks) == 0 || !t.leads() || t.compactFault.Load() != nil || len(t.dueCompaction(&s)) == 0 {
			t.throttle.Store(nil)
			continue
		}
		debt := t.shapeOf(&s).debt()
		t.throttle.Store(t.throttle.Load().next(debt))
		most = max(most, debt)
		if t.shapeOf(&s).pickScanned(s.disks) != nil {
			most = max(most, scannedDebt)
		}
		if s.purging() {
			most = max(most, purgeDebt)
		}
	}
	m.debt.Store(math.Float64bits(most))
}

// behind returns the reason why compaction is behind, or "" if it is not.
func (t *Tablet) behind(s *state) string {
	sh := t.shapeOf(s)
	if sh.debt() < 1 || !t.manager.options.Merges() {
		return ""
	}
	what := fmt.Sprintf("%d files cover one key, %d are small, and dead rows take %d MiB", sh.height, sh.small, sh.reclaimable>>20)
	if fault := t.compactFault.Load(); fault != nil {
		return fmt.Sprintf("%s: %v", what, fault.error)
	}
	const overloaded = "%s: rows arrive faster than this node can compact them, so writes are %s: add cores or nodes"
	if t.isStalled(s) {
		return fmt.Sprintf(overloaded, what, "stalled")
	}
	if rate := t.throttle.Load().rate(); rate > 0 {
		return fmt.Sprintf(overloaded, what, fmt.Sprintf("slowed to %.1f MiB/s", rate/(1<<20)))
	}
	if disks := t.pick(s, false); disks != nil && !t.hasSpaceFor(disks, s.saved.horizon) {
		return what + ": not enough disk space for new files next to the old ones: free some, or add disks"
	}
	if sh.height > heightLimit {
		return what + ": they built up before an upgrade or during a fault, and slow reads and writes until they are compacted"
	}
	return ""
}
