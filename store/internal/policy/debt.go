package policy

// Compaction debt, which measures how far the compactions of a tablet are behind.
//
// A tablet can be behind in three ways: too many files cover one key, too many files are small, or
// dead rows take too much space. Each is mapped to one scale, and the greatest is the tablet's debt:
//
//	debt  effect                                    height  small files  dead share of the space
//	0     compactions start to speed up             9       32           1/3
//	1     they no longer pause                      14      64           1/2
//	1.5   writes are slowed                         17      192          3/4

import (
	"sync"

	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
)

// Shape summarizes a tablet's rowsets. It is computed once for each manifest.
type Shape struct {
	Manifest    *manifest.Manifest
	Policy      Policy
	Height      int   // the most files with live rows that cover one key
	Small       int   // the number of local files below smallWeight
	size        int64 // the bytes of all files
	Reclaimable int64 // the part of size that rewriting them would free
	aged        bool  // a rowset has dead rows whose deadline is near

	picked sync.Once
	next   []uint64 // the result of Policy.pick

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

// ShapeOf summarizes rowsets. The caller sets Manifest.
func (p Policy) ShapeOf(disks []*disk.RowSet) *Shape {
	live, _ := splitByLiveRows(disks)
	sh := &Shape{Policy: p, Height: newKeySpace(live).height(), size: disk.TotalBytes(disks)}
	for _, d := range disks {
		sh.Reclaimable += d.Reclaimable(p.Horizon)
		sh.aged = sh.aged || hasAgedRows(d, p.Horizon)
		if p.weight(d) < smallWeight && !d.IsCold() {
			sh.Small++
		}
	}
	return sh
}

// Next returns the ids of the inputs of the next compaction, or nil if none is worthwhile. disks are
// the rowsets of s. The result is computed only once.
func (s *Shape) Next(disks []*disk.RowSet) []uint64 {
	s.picked.Do(func() { s.next = disk.IDs(s.Policy.pick(disks, s)) })
	return s.next
}

// Debt is negative if the tablet is below all three thresholds.
func (s *Shape) Debt() float64 { return max(HeightDebt(s.Height), s.smallDebt(), s.deadDebt()) }

// HeightDebt rises linearly from 0 at heightCalm to 1 at HeightMax. It is not tapered, because a lookup
// may have to search each file that covers its key.
func HeightDebt(height int) float64 { return float64(height-heightCalm) / (HeightMax - heightCalm) }

// smallDebt rises linearly from 0 at smallCalm to 1 at twice as many files.
func (s *Shape) smallDebt() float64 { return tapered(float64(s.Small-smallCalm) / smallCalm) }

// deadDebt compares the bytes that compactions would free with the bytes that they would keep, which
// are the ones that they have to write.
//
// The debt should be 0 where the policy starts to rewrite files, at about deadShare. If a third of the
// space is dead, the ratio of dead to kept bytes is 1/2. The debt should be 1 when the files take
// twice the space that they need, which is a ratio of 1. The line through these points is 2*ratio - 1.
func (s *Shape) deadDebt() float64 {
	// Without the slack, a tiny tablet would be urgent for a few dead kilobytes, and one without
	// live rows would divide by zero.
	kept := s.size - s.Reclaimable
	slack := s.Policy.FileBytes / fanIn
	ratio := float64(s.Reclaimable) / float64(kept+slack)
	debt := 2*ratio - 1

	// Dead rows must leave the files by their deadline, however few they are.
	if s.aged {
		debt = max(debt, agedDebt)
	}

	// A small tablet that is updated often has a high ratio, but wastes little space. That is no
	// reason to slow its writes.
	if s.Reclaimable < inputsMax*s.Policy.FileBytes {
		return min(debt, 1)
	}
	return tapered(debt)
}

// tapered leaves a debt of up to 1 unchanged, and counts only an eighth of the excess. Small files and
// dead rows do not slow lookups. So they bring compactions to full speed as height does, but they slow
// writes much later: the debt must be 5 before it is tapered to 1.5.
func tapered(debt float64) float64 { return min(debt, 1+(debt-1)/8) }
