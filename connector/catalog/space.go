package catalog

// Moves replicas off nodes whose disks are much fuller than others.

// Storage is the disk usage that the nodes have reported.
type Storage struct {
	Nodes map[string]NodeStorage // omits nodes that did not respond
	Bytes map[TabletID]int64     // size of one replica of each awake tablet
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

// relieve moves the largest replicas of nearly full nodes to nodes with free space.
func (h *healer) relieve() {
	if !h.Storage.Fresh || h.changing > 0 {
		return
	}
	for _, from := range h.nodes {
		for from.takes() && from.fill(0) >= crowdedFrom {
			if t, to := h.largestToMove(from); t == nil || !h.change(t, from.Member(), to) {
				break
			}
		}
	}
}

func (h *healer) largestToMove(from *nodeLoad) (found *Tablet, to *nodeLoad) {
	var most int64
	for _, t := range h.Tablets {
		bytes := h.bytesOf(t)
		for _, c := range h.nodes {
			better := bytes > most || t == found && c.fill(bytes) < to.fill(bytes)
			if better && c.storage.Limit > 0 && c.fill(bytes) < receiveBelow && h.mayMove(t, pair{from, c}) {
				found, to, most = t, c, bytes
			}
		}
	}
	return found, to
}
