package control

// Reconciles the members and leaders of the Raft groups that a node leads.

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/internal/wait"
	"nyala/raftlog"
)

const (
	transferTimeout = 3 * time.Second
	transfersAtOnce = 2 // leadership transfers per round, so that ingestion never stalls everywhere at once
	// sleepersAtOnce is how many sleeping tablets take a step of their moves together, and share its syncs.
	sleepersAtOnce = 128
)

// Groups reconciles the members and leaders of the groups that a node leads with the catalog.
type Groups struct {
	Node   Node
	Name   string // the node's name
	Faults *Faults
	Logger *slog.Logger
	// MayLead reports whether a node may receive a tablet's leadership now. nil allows all.
	MayLead func(node string, t *catalog.Tablet) bool

	notes notes // owned by the Run goroutine
}

// Run loops until ctx is done.
func (g *Groups) Run(ctx context.Context) {
	for ctx.Err() == nil {
		view := g.Node.Catalog()
		g.round(ctx, view)
		view.Pace(ctx)

		// No change of the catalog announces a cluster's first leader, or that of a tablet that moves asleep.
		if view.Cluster.ID == "" || slices.ContainsFunc(view.Tablets, view.MovesAsleep) {
			view.AwaitChange(ctx, interval/10)
		} else {
			view.AwaitChange(ctx, interval)
		}
	}
}

func (g *Groups) round(ctx context.Context, view *catalog.Snapshot) {
	leaders := map[catalog.TabletID]string{}
	var awake, asleep []*catalog.Tablet
	var reports []catalog.Command
	for _, t := range view.Tablets {
		switch {
		case g.leads(t.ID) == nil || ctx.Err() != nil:
		case t.Asleep != nil:
			asleep = append(asleep, t)
		default:
			report, leads := g.reconcile(ctx, view, t)
			if report != nil {
				reports = append(reports, report)
			}
			if leads {
				leaders[t.ID] = g.Name
				awake = append(awake, t)
			}
		}
	}
	each(reports, func(c catalog.Command) { propose(ctx, g.Node, g.Faults, g.Logger, c) })
	g.notes.write(ctx, g, view, awake)
	g.rebalance(ctx, view, leaders)

	// The group of a sleeping tablet is about to stop, so it does not matter who leads it.
	wait.Each(asleep, sleepersAtOnce, func(t *catalog.Tablet) {
		if report, _ := g.reconcile(ctx, view, t); report != nil {
			propose(ctx, g.Node, g.Faults, g.Logger, report)
		}
	})
}

// reconcile takes the next step in a group's change of members, if this node leads it and need not leave
// first. report is the command that updates the catalog's members, or nil if those are current.
func (g *Groups) reconcile(ctx context.Context, view *catalog.Snapshot, t *catalog.Tablet) (report catalog.Command, leads bool) {
	group := g.leads(t.ID)
	if group == nil {
		return nil, false
	}
	if g.leaveFirst(ctx, view, t, group) {
		return nil, false
	}

	g.reconcileMembers(ctx, t, group)
	members, index := group.Committed()
	if report, changed := reportMembers(view, t, members, index); changed {
		return report, true
	}
	return nil, true
}

// reconcileMembers takes the next step of a replica's move. The removal of the old replica follows the
// promotion at once, because in between their zone may have half of the votes. Only joint consensus,
// which raft lacks, would avoid that.
func (g *Groups) reconcileMembers(ctx context.Context, t *catalog.Tablet, group *raftlog.Group) {
	changes := planMembers(t, group.Members())
	changeMembers(ctx, g.Node, g.Logger, group, changes)
	if len(changes) > 0 && changes[0].action == promoteToVoter {
		// A leader that leaves hands over instead. For a sleeping tablet, no write suffers if it does so now.
		removals := slices.DeleteFunc(planMembers(t, group.Members()), func(c memberChange) bool {
			return c.action != removeMember || (c.member.Node == g.Name && t.Asleep == nil)
		})
		changeMembers(ctx, g.Node, g.Logger, group, removals)
	}
}

// leaveFirst transfers a group before its leader's replica begins to move, because a leader cannot remove
// itself. It reports whether it did.
func (g *Groups) leaveFirst(ctx context.Context, view *catalog.Snapshot, t *catalog.Tablet, group *raftlog.Group) bool {
	leaves := slices.ContainsFunc(t.Replicas, func(r catalog.Replica) bool { return r.Node == g.Name && r.Leaving })
	if !leaves || !slices.ContainsFunc(planMembers(t, group.Members()), func(c memberChange) bool { return c.action == addFollower }) {
		return false
	}
	if to := g.successor(view, t); to != "" {
		g.transfer(ctx, t.ID, to)
	}
	return !group.IsLeader()
}

// successor returns another voter that stays and may lead, or "". The tablet id spreads the choices.
func (g *Groups) successor(view *catalog.Snapshot, t *catalog.Tablet) string {
	for i := range t.Replicas {
		r := t.Replicas[(int(t.ID)+i)%len(t.Replicas)]
		n, ok := view.Node(r.Node)
		if ok && n.State == catalog.NodeUp && r.Voter && !r.Leaving && r.Node != g.Name && g.mayLead(r.Node, t) {
			return r.Node
		}
	}
	return ""
}

// rebalance returns a few tablets to their preferred leaders. A drained node does not wait for those.
func (g *Groups) rebalance(ctx context.Context, view *catalog.Snapshot, leaders map[catalog.TabletID]string) {
	self, joined := view.Node(g.Name)
	transfers := 0
	for _, move := range catalog.Rebalance(view, leaders, len(leaders)) {
		if t, _ := view.Tablet(move.Tablet); !g.mayLead(move.To, t) {
			move.To = ""
			if joined && self.State == catalog.NodeDraining {
				move.To = g.successor(view, t)
			}
		}
		if move.To != "" && transfers < transfersAtOnce {
			g.transfer(ctx, move.Tablet, move.To)
			transfers++
		}
	}
}

func (g *Groups) mayLead(node string, t *catalog.Tablet) bool {
	return g.MayLead == nil || g.MayLead(node, t)
}

// leads returns the group if this node leads it, otherwise nil.
func (g *Groups) leads(id catalog.TabletID) *raftlog.Group {
	if group := g.Node.Group(id); group != nil && group.IsLeader() {
		return group
	}
	return nil
}

// changeMembers applies membership changes to a group. A failed change is planned again in the next
// round.
func changeMembers(ctx context.Context, n Node, logger *slog.Logger, group *raftlog.Group, changes []memberChange) {
	for _, c := range changes {
		apply := map[memberAction]func(context.Context, raftlog.Member) error{
			addFollower: group.AddNonvoter, promoteToVoter: group.Promote, removeMember: group.Remove,
		}[c.action]
		ctx, cancel := context.WithTimeout(ctx, n.LogTimeout())
		if err := apply(ctx, c.member); err != nil {
			logger.Debug("membership not changed yet", "tablet", group.ID(), "member", c.member.Node, "error", err)
		}
		cancel()
	}
}

func (g *Groups) transfer(ctx context.Context, id catalog.TabletID, to string) {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	if group := g.Node.Group(id); group != nil {
		if err := group.TransferLeadership(ctx, to); err != nil {
			g.Logger.Debug("leadership not moved yet", "tablet", id, "to", to, "error", err)
		}
	}
}

// HandOver transfers all leaderships of a stopping node to other voters. It returns early when ctx
// is done.
func (g *Groups) HandOver(ctx context.Context) {
	for _, t := range g.Node.Catalog().Tablets {
		group := g.leads(t.ID)
		if group == nil {
			continue
		}
		var fit, unfit []string
		for _, m := range group.Members() {
			switch {
			case !m.Voter || m.Node == g.Name:
			case g.mayLead(m.Node, t):
				fit = append(fit, m.Node)
			default:
				unfit = append(unfit, m.Node)
			}
		}
		for _, node := range append(fit, unfit...) {
			if ctx.Err() == nil && group.IsLeader() {
				g.transfer(ctx, t.ID, node)
			}
		}
	}
}
