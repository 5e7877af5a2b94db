package node

// Gives up the leaderships that this node cannot serve, because of its links, its disks or its access to cold storage.

import (
	"context"
	"math/rand/v2"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/links"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/cluster/replicas"
	"nyala/internal/codes"
	"nyala/internal/wait"
	"nyala/raftlog"
)

// withdrawalsAtOnce bounds the concurrent transfers of a node that gives up its work. Each takes
// seconds if the successor cannot reach this node to confirm it.
const withdrawalsAtOnce = 256

func (n *Node) newLinks() *links.Monitor {
	return links.New(links.Options{
		Node: n.options.Node, Log: n.Raft, Catalog: n.Catalog.Snapshot, HungDisk: n.Replicas.Disks.Hung, Dial: n.options.Dial,
		Starting: func() bool { return n.phase.current().Text != "" }, Logger: n.Logger, LackedCold: n.Standins.Lacked,
		FullDisk: func() bool { return n.Space.Reason() != "" },
	})
}

// receiveReport is raftlog.Options.OnReport. The next ping repeats a report that arrives too early.
func (n *Node) receiveReport(from string, report []byte) {
	select {
	case <-n.opened:
		n.Links.Receive(from, report)
	default:
	}
}

// withdrawn reports whether this node must leave its partitions to others.
func (n *Node) withdrawn() bool {
	view, snapshot := n.Links.View(), n.Catalog.Snapshot()
	if view.Own().Level != links.Working || len(n.contact.cutOffFrom()) > 0 {
		return true
	}

	// A node that is not eligible, as after a drain, still reads while no eligible one can.
	canRead := func(other *catalog.Node) bool {
		return other.Eligible() && view.Alive(other.Name) && view.Level(other.Name) == links.Working
	}
	return snapshot.Yields(n.options.Node) && slices.ContainsFunc(snapshot.Nodes, canRead)
}

// canDrain is connectors.Options.CanDrain. It matters most for a full node. If its table pauses, nobody reads its
// last records again, and retention cannot drop rows that are beyond the checkpoints.
func (n *Node) canDrain() bool {
	isDrained := n.Links.View().Own().Level == links.Working && len(n.contact.cutOffFrom()) == 0
	return isDrained || n.isOnlyFull()
}

// isOnlyFull reports whether this node has left its work to others for a full disk, but still has the space to
// follow the catalog.
func (n *Node) isOnlyFull() bool {
	return n.Links.View().Own().Code == codes.FullDisk && n.Raft.Stats().WAL.Full == nil
}

// whyWritesWait is write.Options.DiskFull. A node without work only passes rows on, and the catalog says whether
// their tablets have space.
func (n *Node) whyWritesWait() string {
	if n.isOnlyFull() {
		return ""
	}
	return n.Space.Reason()
}

// acquireForWrite is write.Options.Acquire.
func (n *Node) acquireForWrite(ctx context.Context, bytes int64) error {
	if n.whyWritesWait() == "" {
		return n.Tablets.Budget().Acquire(ctx, bytes)
	}
	return n.Acquire(ctx, bytes)
}

// mayLead is control.Groups.MayLead.
func (n *Node) mayLead(node string, t *catalog.Tablet) bool {
	view := n.Links.View()
	if table, ok := n.Catalog.Snapshot().TableByID(t.Table); ok && t.Offloaded != nil && view.LacksCold(node, table.ColdDirectory.To) {
		return false
	}
	return !n.Links.IsStopping(node) && view.MayLead(node, links.Voters(t))
}

// shedLeaderships transfers the leaderships of a withdrawn node, until ctx is done. It is separate
// from control.Groups, whose rounds wait for the catalog. The node still campaigns, since it may be
// the only voter that can win.
func (n *Node) shedLeaderships(ctx context.Context) {
	for wait.Sleep(ctx, n.Raft.PingInterval()) {
		if n.Links.View().Own().Level != links.Working {
			led := slices.DeleteFunc(n.Raft.Groups(), func(g *raftlog.Group) bool { return !g.IsLeader() })
			wait.Each(led, withdrawalsAtOnce, func(g *raftlog.Group) { n.shed(ctx, g) })
		}
	}
}

func (n *Node) shed(ctx context.Context, g *raftlog.Group) {
	var voters []string
	for _, m := range g.Members() {
		if m.Voter {
			voters = append(voters, m.Node)
		}
	}
	rand.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] }) // spreads the groups
	for _, to := range n.Links.View().Successors(voters) {
		err := g.TransferLeadership(ctx, to)
		if err == nil {
			return
		}
		n.Logger.Debug("leadership not moved yet", "tablet", g.ID(), "to", to, "error", err)
	}
}

// announcePings is how long the other nodes take to learn from this node's row that it lacks cold storage. Until
// then, they would hand its tablets back.
const announcePings = 3

// shedColdTablets transfers the leaderships of the tablets that have stand-ins, until ctx is done. Such a leader
// rejects all writes.
func (n *Node) shedColdTablets(ctx context.Context) {
	for pings := 0; wait.Sleep(ctx, n.Raft.PingInterval()); pings++ {
		if len(n.Standins.Lacked()) == 0 {
			pings = 0
		}
		// A follower looks for stand-ins too, which keeps the node's row current.
		cold := slices.DeleteFunc(n.Replicas.All(), func(r *replicas.Replica) bool { return r.Tablet.ColdLocation() == "" })
		wait.Each(cold, withdrawalsAtOnce, func(r *replicas.Replica) {
			standins := n.Standins.Of(ctx, r.Tablet)
			if pings >= announcePings && len(standins) > 0 && r.Group.IsLeader() {
				n.shedTo(ctx, r, standins)
			}
		})
	}
}

func (n *Node) shedTo(ctx context.Context, r *replicas.Replica, standins []string) {
	t, ok := n.Catalog.Snapshot().Tablet(r.ID)
	if !ok {
		return
	}
	for i := range standins {
		to := standins[(int(r.ID)+i)%len(standins)] // spreads the tablets
		if !n.mayLead(to, t) {
			continue
		}
		err := r.Group.TransferLeadership(ctx, to)
		if err == nil {
			return
		}
		n.Logger.Debug("leadership not moved yet", "tablet", r.ID, "to", to, "error", err)
	}
}

// announceStop tells the connected nodes that this one is not failing. A call follows the report on
// each connection, so its response confirms the delivery.
func (n *Node) announceStop(ctx context.Context) {
	n.Links.Stopping()
	responding := slices.DeleteFunc(n.Directory.Others(), func(node string) bool { return !n.Raft.Peer(node).Responds })
	peer.QueryEach(ctx, responding, probeLimit, n.joiner.ask)
}
