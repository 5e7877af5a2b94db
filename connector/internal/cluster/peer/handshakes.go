package peer

// Why a node was rejected or cannot be reached, and what the operator can do about it.

import (
	"fmt"
	"strings"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/raftlog"
)

// Handshakes explains the outcomes of this node's handshakes with its peers.
type Handshakes struct {
	Self    configs.ClusterNode
	Log     *raftlog.Log
	Catalog *catalog.Catalog
}

// Rejection returns the last handshake with a node if it was rejected, otherwise nil.
func (h *Handshakes) Rejection(node string) *raftlog.RejectedError {
	if h == nil {
		return nil
	}
	for _, r := range h.Log.Rejections() {
		if r.Peer.Node == node {
			return r
		}
	}
	return nil
}

// Explain returns the cause of a rejection and its remedy.
func (h *Handshakes) Explain(r *raftlog.RejectedError) error {
	self, peer := h.Self.ID, r.Peer.Node
	switch {
	case r.Objection == raftlog.OtherCluster:
		return OtherCluster(self, h.Log.ClusterID(), peer, r.Cluster)
	case r.Objection == raftlog.OlderCopy && r.Self:
		return olderCopy(self, h.Self.Data, peer)
	case r.Objection == raftlog.OlderCopy:
		return olderCopy(peer, "it", self)
	case r.Objection == raftlog.DeclaredLost && r.Self:
		return declaredLost(self, peer)
	case r.Objection == raftlog.DeclaredLost:
		return declaredLost(peer, self)
	case r.Objection == raftlog.Duplicate && r.Self:
		return fmt.Errorf("another process already runs as %s with a copy of the data directory %s, and is connected to %s: stop this "+
			"one. A new node needs its own id and an empty directory", self, h.Self.Data, peer)
	case r.Objection == raftlog.Duplicate:
		return fmt.Errorf("two processes run as %s with copies of one data directory: stop the one that was started last", peer)
	case h.Catalog.Snapshot().Format < catalog.RollingFormat:
		return TooOld(peer)
	}
	return fmt.Errorf("an older nyala runs on %s, and the cluster has been upgraded: start the newer nyala there", peer)
}

// TooOld returns the error for nodes whose release has no rolling upgrade to this one.
func TooOld(nodes ...string) error {
	return fmt.Errorf("the nyala on %s is too old for a rolling upgrade, which needs data format %d: "+
		"stop all nodes, then start them all with the new binary", strings.Join(nodes, ", "), catalog.RollingFormat)
}

// OtherCluster returns the error for two nodes whose data directories belong to different clusters.
func OtherCluster(self string, own raftlog.ClusterID, peer string, other raftlog.ClusterID) error {
	describe := func(c raftlog.ClusterID) string {
		if c.ID == "" {
			return "id unknown"
		}
		return fmt.Sprintf("id %s, created %s", c.ID, time.UnixMicro(c.Created).UTC().Format(time.RFC3339))
	}
	return fmt.Errorf("the data directory of %s (%s) belongs to another cluster than that of %s (%s), as after a start without volumes. "+
		"On each node of the unwanted cluster, usually the newer one, stop nyala, mount the right volume or move the data directory away, "+
		"and start it again", peer, describe(other), self, describe(own))
}

func olderCopy(node, dir, witness string) error {
	return fmt.Errorf(
		"the data directory of %[1]s is an older copy of itself, such as a restored snapshot: it lacks writes that %[3]s has seen. "+
			"Put the current directory back, or move %[2]s away and start %[1]s again to re-replicate it. If most nodes were restored, "+
			"move the directory of %[3]s away instead and restart them, or keep its newer state with nyala unsafe recover",
		node, dir, witness)
}

func declaredLost(node, survivor string) error {
	return fmt.Errorf("%[1]s was declared lost by nyala unsafe recover, and %[2]s has continued without it: move the data directory of "+
		"%[1]s away, and start it again. If the recovery was a mistake, see docs/operate/runbooks.md#a-mistaken-recovery first",
		node, survivor)
}

// explainSilence adds to a request's error a likely reason why the node did not respond.
func (h *Handshakes) explainSilence(node, address string, err error) error {
	if known, ok := h.Catalog.Snapshot().Node(node); ok && h.Log.Hears(node, known.Incarnation) && !h.Log.Connected(node) {
		return fmt.Errorf("%w; it connects to %s but cannot be reached at %s: check its `peer` address in every node's configuration",
			err, h.Self.ID, address)
	}
	return err
}
