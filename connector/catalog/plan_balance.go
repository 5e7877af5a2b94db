package catalog

// Plans the moves that balance the nodes' replica counts, write rates and disk usage.

import (
	"cmp"
	"container/heap"
	"slices"
)

const (
	replicasSlack = 2 // new ranges even out small differences, and each move copies files
	leadersSlack  = 1
)

// pair is two nodes, one of which has a much higher load than the other.
type pair struct{ most, least *nodeLoad }

// unevenPairs lists the pairs of nodes that should be balanced, the most uneven first. It tolerates
// a difference of slack plus 10%.
func unevenPairs(nodes []*nodeLoad, slack int, carries func(*nodeLoad) int) (pairs []pair) {
	for _, a := range nodes {
		for _, b := range nodes {
			if a.takes() && b.takes() && carries(a)-carries(b) > slack+carries(b)/10 {
				pairs = append(pairs, pair{a, b})
			}
		}
	}
	slices.SortStableFunc(pairs, func(a, b pair) int {
		return cmp.Compare(carries(b.most)-carries(b.least), carries(a.most)-carries(a.least))
	})
	return pairs
}

// balance moves replicas to nodes that have far fewer than others.
func (h *healer) balance() {
	queues := map[pair]*moveQueue{}
	anySleeps := slices.ContainsFunc(h.Tablets, h.mayMoveAsleep)
	for !h.Storage.Returning {
		t, between := h.replicaToMove(queues)
		if t == nil {
			return
		}
		if planned := h.change(t, between.most.Member(), between.least); planned {
			continue
		}

		// An awake tablet keeps its place while it waits. Sleeping ones move much faster, and would otherwise
		// fill a new node before it has its share of the writes.
		h.assume(t, between.most.Member(), between.least)
		if h.mayMoveAsleep(t) || !anySleeps {
			h.out.Pending += h.belowMean()
			return
		}
	}
}

// belowMean returns how many replicas the nodes lack that have fewer than the mean.
func (h *healer) belowMean() (lacking int) {
	nodes := slices.DeleteFunc(slices.Clone(h.nodes), func(c *nodeLoad) bool { return !c.takes() })
	total := 0
	for _, c := range nodes {
		total += c.replicas
	}
	for _, c := range nodes {
		lacking += max(total/len(nodes)-c.replicas, 0)
	}
	return lacking
}

// replicaToMove finds the best replica to move, between the most uneven pair of nodes that has one. queues
// has the pairs that this round has examined, so that the tablets are searched once for all its moves.
func (h *healer) replicaToMove(queues map[pair]*moveQueue) (*Tablet, pair) {
	anyIsDown := slices.ContainsFunc(h.nodes, func(c *nodeLoad) bool { return c.silent > 0 })
	for _, between := range unevenPairs(h.nodes, replicasSlack, func(c *nodeLoad) int { return c.replicas }) {
		// While a node is down, replicas move only to a node with less than half as many, which
		// must be new. Other moves would have to be rebalanced again when the node returns.
		if anyIsDown && between.most.replicas <= 2*(between.least.replicas+replicasSlack) {
			continue
		}

		if queues[between] == nil {
			queues[between] = h.queueMoves(between)
		}
		if t := h.takeCheapest(queues[between], between); t != nil {
			return t, between
		}
	}
	return nil, pair{}
}

// moveQueue is a heap of the moves between two nodes, the cheapest first.
type moveQueue []queuedMove

type queuedMove struct {
	tablet *Tablet
	cost   moveCost // when it was queued
}

func (q moveQueue) Len() int      { return len(q) }
func (q moveQueue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q moveQueue) Less(i, j int) bool {
	return cmp.Or(q[i].cost.compare(q[j].cost), cmp.Compare(q[i].tablet.ID, q[j].tablet.ID)) < 0
}

func (q *moveQueue) Push(move any) { *q = append(*q, move.(queuedMove)) }
func (q *moveQueue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}

func (h *healer) queueMoves(p pair) *moveQueue {
	var queue moveQueue
	for _, t := range h.Tablets {
		if h.mayBalance(t, p) {
			queue = append(queue, queuedMove{t, h.costOfMove(t, p)})
		}
	}
	heap.Init(&queue)
	return &queue
}

// takeCheapest removes the best move from a queue, and returns its tablet or nil. The moves that were
// planned since it was filled can only have raised a cost, so it is enough to check the first.
func (h *healer) takeCheapest(queue *moveQueue, p pair) *Tablet {
	for queue.Len() > 0 {
		first := heap.Pop(queue).(queuedMove)
		if !h.mayBalance(first.tablet, p) {
			continue
		}
		cost := h.costOfMove(first.tablet, p)
		if cost.compare(first.cost) <= 0 {
			return first.tablet
		}
		heap.Push(queue, queuedMove{first.tablet, cost})
	}
	return nil
}

// mayBalance reports whether a replica of t may move between the pair, only to balance their counts.
func (h *healer) mayBalance(t *Tablet, p pair) bool {
	return h.mayMove(t, p) && h.hasCapacity(t, p) && !worsensLoad(p.most.applied, p.least.applied, h.Load.Rates[t.ID])
}

// moveCost ranks the moves of a replica between two nodes. Lower is better, and each field matters
// only if those before it are equal.
type moveCost struct {
	rack      int // the tablet's other replicas in the new node's rack, minus those in the old node's
	partition int // the partition's replicas on the new node, minus those on the old node
	copies    int // 1 unless the new node still has the tablet's files
	sleeps    int // 1 if the tablet sleeps, and so takes no work with it
	// bytes prefers the largest replica that leaves the new node with no more bytes than the old one, and
	// otherwise the smallest.
	bytes int64
}

func (c moveCost) compare(other moveCost) int {
	return cmp.Or(cmp.Compare(c.rack, other.rack), cmp.Compare(c.partition, other.partition),
		cmp.Compare(c.copies, other.copies), cmp.Compare(c.sleeps, other.sleeps), cmp.Compare(c.bytes, other.bytes))
}

func (h *healer) costOfMove(t *Tablet, p pair) moveCost {
	from := p.most.Member()
	cost := moveCost{
		rack:      h.rackUse(t, from, p.least) - h.rackUse(t, from, p.most),
		partition: h.here()[place{t.Table, t.Low, p.least.Name}] - h.here()[place{t.Table, t.Low, p.most.Name}],
		bytes:     h.bytesOf(t),
	}
	if !p.least.storage.Spare[t.ID] {
		cost.copies = 1
	}
	if t.Asleep != nil {
		cost.sleeps = 1
	}
	if 2*cost.bytes <= p.bytesGap() {
		cost.bytes = -cost.bytes
	}
	return cost
}

// mayMove reports whether a replica of t can move between the pair without sharing a rack with more
// replicas than before.
func (h *healer) mayMove(t *Tablet, p pair) bool {
	from := p.most.Member()
	r, ok := t.Replica(from)
	return ok && r.Voter && t.ID != SystemTablet && !h.touched[t.ID] && !t.replicasChange() &&
		h.mayJoin(t, from, p.least) && h.rackUse(t, from, p.least) <= h.rackUse(t, from, p.most)
}

// Load is the recent write rate of the tablets.
type Load struct {
	Rates map[TabletID]int64 // bytes per second through the tablet's log
	Fresh bool               // the rates were just measured; each measurement moves at most one tablet
}

const (
	busyFrom = 4 << 20 // bytes per second, about 30,000 events; a lower load is not worth a move
	busierBy = 1.5     // load ratio between two nodes that triggers a move
	gainMin  = 0.1     // the fraction of a busy node's load that a move must remove
)

// gain returns how much the higher of two loads falls when rate moves from the first to the second.
func gain(from, to, rate int64) int64 { return max(from, to) - max(from-rate, to+rate) }

// worsensLoad reports whether a move that only balances counts would unbalance the load, and would
// therefore be reverted.
func worsensLoad(from, to, rate int64) bool { return to+rate >= busyFrom && gain(from, to, rate) < 0 }

// relieveBusy moves a replica off a node that applies far more than another. If there is no such
// move, it does the same for leaders, which write the files.
func (h *healer) relieveBusy() {
	if !h.Load.Fresh || h.changing > 0 {
		return
	}
	fits := func(t *Tablet, p pair) bool { return h.mayMove(t, p) && h.hasCapacity(t, p) }
	if t, p := h.busiestToMove(func(c *nodeLoad) int64 { return c.applied }, fits); t != nil {
		h.change(t, p.most.Member(), p.least)
	} else if t, p := h.busiestToMove(func(c *nodeLoad) int64 { return c.led }, h.mayLead); t != nil {
		h.setLeader(t, p)
	}
}

// busiestToMove finds the move with the highest gain.
func (h *healer) busiestToMove(load func(*nodeLoad) int64, may func(*Tablet, pair) bool) (found *Tablet, between pair) {
	var best int64
	for _, p := range unevenPairs(h.nodes, 0, func(c *nodeLoad) int { return int(load(c)) }) {
		from, to := load(p.most), load(p.least)
		if from < busyFrom || float64(from) <= busierBy*float64(to) {
			continue
		}
		for _, t := range h.Tablets {
			if g := gain(from, to, h.Load.Rates[t.ID]); g > best && float64(g) >= gainMin*float64(from) && may(t, p) {
				found = t
				between = p
				best = g
			}
		}
	}
	return found, between
}

// Storage is the disk usage that the nodes have reported.
type Storage struct {
	Nodes map[string]NodeStorage // omits nodes that did not respond
	Bytes map[TabletID]int64     // size of one replica of each awake tablet
	// Catalog is the view from before the nodes were queried. If it is nil, no replica has moved since.
	Catalog *Snapshot
	// Fresh means that no replica has moved since shortly before the nodes were queried.
	Fresh bool
	// Returning means that a node is back after its replicas were re-replicated, and may not have
	// reported its spare files yet.
	Returning bool
}

// NodeStorage is the combined usage of a node's tablet disks.
type NodeStorage struct {
	Used, Limit int64             // bytes; at Limit the node stops reading from Kafka
	Spare       map[TabletID]bool // tablets for which it still has files
}

// Fractions of NodeStorage.Limit. The gaps between them keep a replica from moving back and forth.
const (
	crowdedFrom  = 0.9  // a node sheds replicas from this level
	receiveBelow = 0.8  // a node receives replicas as long as it stays below this level
	fullerBy     = 0.05 // nodes that differ by less count as equally full
)

// fill returns the fraction of its limit that a node would use with more additional bytes, or 0 if
// unknown.
func (c *nodeLoad) fill(more int64) float64 {
	if c.storage.Limit <= 0 {
		return 0
	}
	return float64(c.storage.Used+more) / float64(c.storage.Limit)
}

func (h *healer) bytesOf(t *Tablet) int64 {
	if t.Asleep != nil {
		return t.Asleep.Bytes
	}
	return h.Storage.Bytes[t.ID]
}

// hasCapacity reports whether the target has enough disk space for a move that only balances the
// nodes.
func (h *healer) hasCapacity(t *Tablet, p pair) bool {
	after := p.least.fill(h.bytesOf(t))
	return after < receiveBelow || after < p.most.fill(-h.bytesOf(t))+fullerBy
}

// relieve moves the largest replicas of nearly full nodes to nodes with free space. Unless the cluster
// is calm, it does so only for full nodes: those keep receiving rows, and an outage may outlast their space.
func (h *healer) relieve(isCalm bool) {
	if !h.Storage.Fresh || h.changing > 0 {
		return
	}
	for _, from := range h.nodes {
		if from.silent == 0 && (isCalm || from.isFull()) && from.fill(0) >= crowdedFrom {
			h.shed(from)
		}
	}
}

// shed moves a node's largest replicas away, until it is no longer crowded.
func (h *healer) shed(from *nodeLoad) {
	for _, t := range h.largestFirst(from) {
		if from.fill(0) < crowdedFrom || h.bytesOf(t) == 0 {
			return
		}
		to := h.emptiestFor(t, from)
		if to == nil || !h.isSettled(t) {
			continue
		}
		if planned := h.change(t, from.Member(), to); !planned {
			return
		}
	}
}

// emptiestFor returns the node with the most free space that can take a replica of t from another, or nil.
func (h *healer) emptiestFor(t *Tablet, from *nodeLoad) (to *nodeLoad) {
	bytes := h.bytesOf(t)
	for _, c := range h.nodes {
		better := to == nil || c.fill(bytes) < to.fill(bytes)
		if better && c.storage.Limit > 0 && c.fill(bytes) < receiveBelow && h.mayMove(t, pair{from, c}) {
			to = c
		}
	}
	return to
}
