package store

// Compaction debt, which measures how far the compactions of a tablet are behind.
//
// A tablet can be behind in three ways: too many files cover one key, too many files are small, or
// dead rows take too much space. Each is mapped to one scale, and the greatest is the tablet's debt:
//
//	debt  effect                                    height  small files  dead share of the space
//	0     compactions start to speed up             9       32           1/3
//	1     they no longer pause (compact_pace.go)    14      64           1/2
//	1.5   writes are slowed (throttle.go)           17      192          3/4

import (
	"fmt"
	"math"
	"sync"

	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
)

// shape summarizes a tablet's rowsets. It is computed once for each manifest.
type shape struct {
	of          *manifest.Manifest
	policy      policy
	height      int   // the most files with live rows that cover one key
	small       int   // the number of local files below smallWeight
	size        int64 // the bytes of all files
	reclaimable int64 // the part of size that rewriting them would free
	aged        bool  // a rowset has dead rows whose deadline is near

	picked sync.Once
	next   []uint64 // the result of policy.pick

	grouped sync.Once
	groups  []scannedGroup
}

const (
	// heightCalm is the greatest height without debt. Files are merged only from heightDue on, so even
	// a tablet that keeps up reaches that height, and one more if a flush ends during the compaction.
	heightCalm = 9

	// smallCalm is the greatest number of small files without debt. They too are normal, because
	// they are combined only once there are fanIn of similar size.
	smallCalm = 32

	// agedDebt is the least debt while dead rows are near their deadline. It gives compactions about
	// half of a core, because all files of a table may be due together.
	agedDebt = 0.5
)

// shapeOf returns the shape of a state. It is cached until the manifest or the policy changes.
func (t *Tablet) shapeOf(s *state) *shape {
	p := t.policy(s.saved.Horizon)
	sh := t.shape.Load()
	if sh == nil || sh.of != s.saved || sh.policy != p {
		sh = p.shapeOf(s.disks)
		sh.of = s.saved
		t.shape.Store(sh)
	}
	return sh
}

func (p policy) shapeOf(disks []*disk.RowSet) *shape {
	live, _ := splitByLiveRows(disks)
	sh := &shape{policy: p, height: newKeySpace(live).height(), size: disk.TotalBytes(disks)}
	for _, d := range disks {
		sh.reclaimable += d.Reclaimable(p.horizon)
		sh.aged = sh.aged || hasAgedRows(d, p.horizon)
		if p.weight(d) < smallWeight && !d.IsCold() {
			sh.small++
		}
	}
	return sh
}

// debt is negative if the tablet is below all three thresholds.
func (s *shape) debt() float64 { return max(heightDebt(s.height), s.smallDebt(), s.deadDebt()) }

// heightDebt rises linearly from 0 at heightCalm to 1 at heightMax. It is not tapered, because a lookup
// may have to search each file that covers its key.
func heightDebt(height int) float64 { return float64(height-heightCalm) / (heightMax - heightCalm) }

// smallDebt rises linearly from 0 at smallCalm to 1 at twice as many files.
func (s *shape) smallDebt() float64 { return tapered(float64(s.small-smallCalm) / smallCalm) }

// deadDebt compares the bytes that compactions would free with the bytes that they would keep, which
// are the ones that they have to write.
//
// The debt should be 0 where the policy starts to rewrite files, at about deadShare. If a third of the
// space is dead, the ratio of dead to kept bytes is 1/2. The debt should be 1 when the files take
// twice the space that they need, which is a ratio of 1. The line through these points is 2*ratio - 1.
func (s *shape) deadDebt() float64 {
	// Without the slack, a tiny tablet would be urgent for a few dead kilobytes, and one without
	// live rows would divide by zero.
	kept := s.size - s.reclaimable
	slack := s.policy.fileBytes / fanIn
	ratio := float64(s.reclaimable) / float64(kept+slack)
	debt := 2*ratio - 1

	// Dead rows must leave the files by their deadline, however few they are.
	if s.aged {
		debt = max(debt, agedDebt)
	}

	// A small tablet that is updated often has a high ratio, but wastes little space. That is no
	// reason to slow its writes.
	if s.reclaimable < inputsMax*s.policy.fileBytes {
		return min(debt, 1)
	}
	return tapered(debt)
}

// tapered leaves a debt of up to 1 unchanged, and counts only an eighth of the excess. Small files and
// dead rows do not slow lookups. So they bring compactions to full speed as height does, but they slow
// writes much later: the debt must be 5 before it is tapered to debtSlow.
func tapered(debt float64) float64 { return min(debt, 1+(debt-1)/8) }

// reviewDebt sets the pace of the node's compactions and of each tablet's writes. Writes are throttled
// only while that helps, so not while the tablet cannot be compacted.
func (m *Manager) reviewDebt() {
	most := 0.0
	for _, t := range m.openTablets() {
		state := t.stateNow()
		if len(state.disks) == 0 || !t.leads() || t.compactFault.Load() != nil || len(t.dueCompaction(&state)) == 0 {
			t.throttle.Store(nil)
			continue
		}

		debt := t.shapeOf(&state).debt()
		t.throttle.Store(t.throttle.Load().next(debt))
		most = max(most, debt)

		// Scans and purges speed compactions up, but never slow writes.
		if t.shapeOf(&state).pickScanned(state.disks) != nil {
			most = max(most, scannedDebt)
		}
		if state.purging() {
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

	if disks := t.pick(s, false); disks != nil && !t.hasSpaceFor(disks, s.saved.Horizon) {
		return what + ": not enough disk space for new files next to the old ones: free some, or add disks"
	}
	if sh.height > heightLimit {
		return what + ": they built up before an upgrade or during a fault, and slow reads and writes until they are compacted"
	}
	return ""
}
