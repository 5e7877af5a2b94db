package catalog

// Relieves nodes whose disks are much fuller than others.

// Storage is what the nodes have said of their disks.
type Storage struct {
	Nodes map[string]NodeStorage // one that did not answer is not in it
	Bytes map[TabletID]int64     // of a replica of each tablet that is awake
	// Fresh says that no replica has moved since shortly before the nodes were asked.
	Fresh bool
	// Returning says that a node is back after its repair, and may not have told its spare files yet.
	Returning bool
}

// NodeStorage is the disks of a node's tablets together.
type NodeStorage struct {
	Used, Limit int64             // bytes; at Limit the node stops reading from Kafka
	Spare       map[TabletID]bool // tablets of which it still has files
}

// Shares of NodeStorage.Limit. The gaps between them keep a replica from going back and forth.
const (
	crowdedFrom = 0.9  // a node gives replicas away
	roomyBelow  = 0.8  // a node takes them, as long as it stays below
	fullerBy    = 0.05 // two nodes that differ by less are equally full
)

// fill is the share of its limit that a node uses with so many more bytes, 0 if nobody knows.
func (c *carrier) fill(more int64) float64 {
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

// hasRoom tells whether a replica may move only to even out the numbers.
func (h *healer) hasRoom(t *Tablet, p pair) bool {
	after := p.least.fill(h.bytesOf(t))
	return after < roomyBelow || after < p.most.fill(-h.bytesOf(t))+fullerBy
}

// relieve moves the largest replicas of crowded nodes to nodes with room.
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

func (h *healer) largestToMove(from *carrier) (found *Tablet, to *carrier) {
	var most int64
	for _, t := range h.Tablets {
		bytes := h.bytesOf(t)
		for _, c := range h.nodes {
			better := bytes > most || t == found && c.fill(bytes) < to.fill(bytes)
			if better && c.storage.Limit > 0 && c.fill(bytes) < roomyBelow && h.mayMove(t, pair{from, c}) {
				found, to, most = t, c, bytes
			}
		}
	}
	return found, to
}
