package catalog

// Bounds the moves of replicas that are in progress at the same time.

import "slices"

// The move of an awake tablet competes with its writes, so few run at a time. That of a sleeping tablet
// (sleep_move.go) costs its bytes, and a running Raft group on each of its nodes. It takes about as long for
// one small tablet as for a hundred, so it is bounded only by those two.
const (
	joiningMax = 2 // awake replicas joining on one node at a time; each copies files

	// copyingMax bounds the bytes of the sleeping replicas that are joining on one node. A large replica
	// counts as less than it has, so that joiningMax of them fit.
	copyingMax = 256 << 20
	// A node runs the groups of at most movingMax sleeping tablets, and of no more than 1/movingShare of
	// its limit of awake ones.
	movingMax   = 128
	movingShare = 4
)

// nodePace is a node's part in the moves that are in progress.
type nodePace struct {
	joining int   // replicas of awake tablets
	copying int64 // bytes of the joining replicas of sleeping tablets
	moving  int   // groups that it runs for sleeping tablets
}

func copyingBytes(t *Tablet) int64 { return min(t.Asleep.Bytes, copyingMax/joiningMax) }

// mayStart reports whether a change of t's replicas can start now. to is the node that gets a replica, or
// nil if none does.
func (h *healer) mayStart(t *Tablet, to *nodeLoad) bool {
	if !h.mayMoveAsleep(t) {
		return (to == nil || to.joining < joiningMax) && (h.changingAwake < changedAtOnce || t.replicasChange())
	}

	isBusy := func(c *nodeLoad) bool {
		return c != nil && c.moving >= min(max(c.tabletLimit()/movingShare, joiningMax), movingMax)
	}
	if to != nil && (isBusy(to) || to.copying+copyingBytes(t) > copyingMax) {
		return false
	}
	return t.replicasChange() || !slices.ContainsFunc(t.Replicas, func(r Replica) bool { return isBusy(h.nodeLoad(r.Node)) })
}

// countChanging counts a tablet whose replicas are changing, or are about to.
func (h *healer) countChanging(t *Tablet) {
	h.changing++
	if !h.mayMoveAsleep(t) {
		h.changingAwake++
		return
	}

	// A move that waits for a silent node takes minutes, and must not hold up those to other nodes.
	waits := slices.ContainsFunc(t.Replicas, func(r Replica) bool { return r.isJoining() && !h.answers(r.Member) })
	for _, r := range t.Replicas {
		if !waits && h.answers(r.Member) {
			h.nodeLoad(r.Node).moving++
		}
	}
}

// countJoining counts a replica of t that is joining on a node, or is about to.
func (h *healer) countJoining(t *Tablet, to *nodeLoad) {
	if !h.mayMoveAsleep(t) {
		to.joining++
		return
	}
	to.copying += copyingBytes(t)
	if _, listed := t.Replica(to.Member()); !listed { // countChanging has the others
		to.moving++
	}
}

// refill gives the nodes that returned without their data their sleeping replicas again. Replacements
// has the tablets that are awake, or must be woken.
func (h *healer) refill() {
	for _, t := range h.Tablets {
		lost, ok := h.replicaToReplace(t)
		if !ok || !h.mayMoveAsleep(t) || h.hasCurrentJoiner(t) || !h.canChange(t) {
			continue
		}

		// The replicas of a silent or drained node go to other nodes instead.
		if to := h.nodeLoad(lost.Node); to.silent == 0 && to.State != NodeDraining {
			h.repairing = true
			h.change(t, lost.Member, to)
		}
	}
}
