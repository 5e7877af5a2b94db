package catalog

// The tablets that the nodes must clean after purges.

import "slices"

// PurgeScope lists the tablets that can have purged rows. A nil scope includes all tablets.
type PurgeScope struct {
	Tablets []TabletID `json:"tablets,omitempty"` // sorted in a Snapshot
}

// Includes reports whether the scope of a Snapshot has a tablet.
func (p *PurgeScope) Includes(id TabletID) bool {
	if p == nil {
		return true
	}
	_, found := slices.BinarySearch(p.Tablets, id)
	return found
}

// purgeScopeWith returns the scope after another purge. It keeps the tablets of earlier purges until all
// nodes have finished those.
func (s *Snapshot) purgeScopeWith(next *PurgeScope) *PurgeScope {
	earlier := &PurgeScope{}
	if s.anyPurgeDue() {
		earlier = s.PurgeScope
	}
	if earlier == nil || next == nil || !s.Supports(featureNarrowPurges) {
		return nil
	}
	all := slices.Concat(earlier.Tablets, next.Tablets)
	slices.Sort(all)
	return &PurgeScope{Tablets: slices.Compact(all)}
}

func (s *Snapshot) anyPurgeDue() bool {
	return slices.ContainsFunc(s.Nodes, func(n *Node) bool { return n.PurgeDue != 0 })
}
