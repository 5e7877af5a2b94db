package links

// View: the result of one evaluation, and where leaderships may go.

import (
	"cmp"
	"slices"
	"time"

	"nyala/connector/catalog"
)

// View is one node's evaluation of the matrix. It is immutable.
type View struct {
	self      string
	matrix    matrix
	unreached []string
	verdicts  verdicts
	write     time.Duration // how long this node's log has recently taken for one
}

// Own returns the verdict on this node.
func (v *View) Own() Verdict { return v.verdicts[v.self] }

// Level returns a node's level. If that node's own verdict is worse, it counts, so that two nodes
// that disagree do not pass leaderships back and forth.
func (v *View) Level(node string) Level { return max(v.verdicts[node].Level, v.matrix[node].Level) }

// Alive reports whether this node, or one that it hears, has just heard from a node.
func (v *View) Alive(node string) bool { return v.matrix.has(node) }

// Unreached lists the nodes that have not responded to this one for several pings.
func (v *View) Unreached() []string { return v.unreached }

// Lossy lists the live nodes to which this one's link loses or delays many packets.
func (v *View) Lossy() []string { return filter(v.matrix[v.self].Lossy, v.Alive) }

// Disks returns the state of each live node's disks. A slow disk counts only while its node has given up its work,
// so that a majority of the nodes stays eligible.
func (v *View) Disks() map[string]catalog.DiskState {
	states := map[string]catalog.DiskState{}
	for node, r := range v.matrix {
		switch {
		case r.FullDisk:
			states[node] = catalog.DiskFull
		case r.SlowDisk && v.Level(node) != Working:
			states[node] = catalog.DiskSlow
		default:
			states[node] = catalog.DiskWell
		}
	}
	return states
}

// SlowDisk reports whether this node's disk counts as slow. It returns the recent time of a write, and the time
// within which most nodes write, which is 0 if that is unknown.
func (v *View) SlowDisk() (own, usual time.Duration, slow bool) {
	usual, _ = v.matrix.usualWrite()
	return v.write, usual, v.matrix[v.self].SlowDisk
}

// LacksCold reports whether a node has lost its own access to a destination of cold ranges. That does not
// lower its level, because it can still lead all other tablets.
func (v *View) LacksCold(node, to string) bool { return slices.Contains(v.matrix[node].LackedCold, to) }

// Relay returns a node through which this one reaches a live node. It returns "" if there is none,
// or if none is needed.
func (v *View) Relay(to string) string {
	if !v.Alive(to) || v.matrix.reaches(v.self, to) {
		return ""
	}
	for _, node := range v.matrix.nodes() {
		if v.matrix.reaches(v.self, node) && v.matrix.reaches(node, to) {
			return node
		}
	}
	return ""
}

// MayLead reports whether a group may move to a voter for the sake of balance. It does not wait for
// a verdict: a node that has just started gets nothing until the others reach it.
func (v *View) MayLead(node string, voters []string) bool {
	if !v.Alive(node) {
		return false
	}
	for other := range v.matrix {
		if v.Level(other) < Unlinked && !v.linked(node, other) {
			return false
		}
	}
	return v.Level(node) == Working && v.matrix.canLead(node, voters)
}

func (v *View) linked(a, b string) bool { return v.matrix.reaches(a, b) && v.matrix.reaches(b, a) }

// Successors lists the voters to which this node should transfer a group, best first. Equal ones
// keep their order.
func (v *View) Successors(voters []string) []string {
	own := v.Own().Level
	reachedBy := func(from string) []string {
		return filter(voters, func(node string) bool {
			return node != from && v.matrix.reaches(from, node) && (!v.Alive(node) || v.matrix.canLead(node, voters))
		})
	}
	better := func(node string) bool { return v.Level(node) < own }
	successors := filter(reachedBy(v.self), better)
	if len(successors) == 0 && own == Unlinked { // another unlinked voter may be able to pass it on
		successors = filter(reachedBy(v.self), func(node string) bool { return slices.ContainsFunc(reachedBy(node), better) })
	}
	slices.SortStableFunc(successors, func(a, b string) int { return cmp.Compare(v.Level(a), v.Level(b)) })
	return successors
}
