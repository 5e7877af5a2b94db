package policy

// Compactions that short scans have paid for.

import (
	"slices"
	"sync/atomic"

	"nyala/store/internal/disk"
)

// A get skips most files by their Bloom filters, but a scan of a few keys reads a page of each column
// in every file that overlaps. Keeping all tablets lower would slow the ingestion of tables that nobody
// reads in that way. So overlapping files are compacted once such scans have cost about as much as the
// compaction will, as with LevelDB's seek compactions. Only the leader's own scans count.
const (
	scannedHeight = 3       // the fewest files that are compacted for scans
	seekBytes     = 4 << 10 // bytes of a compaction that one page of a short scan pays for
	seeksMin      = 1 << 13 // pages that pay for the fixed cost of a compaction
)

// scannedGroup is a compaction that becomes due when the seeks of its files reach its cost.
type scannedGroup struct {
	ids   []uint64
	seeks []*atomic.Int64 // of its files
	cost  int64
}

// PickScanned returns the ids of the rowsets whose compaction scans have overpaid most, or nil.
func (s *Shape) PickScanned(disks []*disk.RowSet) (ids []uint64) {
	if s.Height < scannedHeight || !slices.ContainsFunc(disks, func(d *disk.RowSet) bool { return d.Seeks.Load() > 0 }) {
		return nil
	}
	s.grouped.Do(func() { s.groups = s.Policy.scannedGroups(disks) })
	most := 1.0
	for _, g := range s.groups {
		seeks := int64(0)
		for _, ofFile := range g.seeks {
			seeks += ofFile.Load()
		}
		if paid := float64(seeks) / float64(g.cost); paid >= most {
			ids, most = g.ids, paid
		}
	}
	return ids
}

// scannedGroups returns the sparsest files of each stack, as many as fit into a compaction. Files that a
// later key column separates keep their narrow ranges of it.
func (p Policy) scannedGroups(disks []*disk.RowSet) (groups []scannedGroup) {
	live, _ := splitByLiveRows(disk.Warm(disks))
	space := newKeySpace(live)
	if space.axis != 0 {
		return nil
	}
	for stack := range space.stacks {
		group := scannedGroup{}
		weight := 0.0
		for _, e := range byDensity(stack) {
			if w := p.weight(e.RowSet); weight+w <= fanIn && len(group.ids) < inputsMax {
				group.ids = append(group.ids, e.ID)
				group.seeks = append(group.seeks, &e.Seeks)
				weight = weight + w
			}
		}
		group.cost = seeksMin + int64(weight*float64(p.FileBytes))/seekBytes
		if len(group.ids) >= scannedHeight {
			groups = append(groups, group)
		}
	}
	return groups
}
