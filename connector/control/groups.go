package control

// What a node does for the Raft groups that it leads: members, and who leads.

import (
	"context"
	"log/slog"
	"time"

	"nyala/connector/catalog"
	"nyala/raftlog"
)

const (
	transferTimeout = 3 * time.Second
	transfersAtOnce = 2 // leaders handed over in a round, so that ingestion never stands still everywhere
)

// Groups brings the groups that a node leads to what the catalog says: their members, and who leads
// them.
type Groups struct {
	Node   Node
	Name   string // the node's
	Faults *Faults
	Logger *slog.Logger

	notes notes // of Run
}

// Run works until ctx is done.
func (g *Groups) Run(ctx context.Context) {
	every(ctx, g.Node, func(view *catalog.Snapshot) {
		leaders := map[catalog.TabletID]string{}
		var leads []*catalog.Tablet
		for _, t := range view.Tablets {
			if group := g.leads(t.ID); group != nil && ctx.Err() == nil {
				g.keepMembers(ctx, view, t, group)
				leaders[t.ID] = g.Name
				leads = append(leads, t)
			}
		}
		g.notes.write(ctx, g, view, leads)
		for _, t := range catalog.Rebalance(view, leaders, transfersAtOnce) {
			g.transfer(ctx, t.Tablet, t.To)
		}
	})
}

// leads returns the group if this node leads it, otherwise nil.
func (g *Groups) leads(id catalog.TabletID) *raftlog.Group {
	if group := g.Node.Group(id); group != nil && group.IsLeader() {
		return group
	}
	return nil
}

// keepMembers takes a step towards the members that the catalog wants, and tells the catalog which
// the group has.
func (g *Groups) keepMembers(ctx context.Context, view *catalog.Snapshot, t *catalog.Tablet, group *raftlog.Group) {
	changeMembers(ctx, g.Node, g.Logger, group, planMembers(t, group.Members()))
	members, index := group.Committed()
	if report, changed := reportMembers(view, t, members, index); changed {
		propose(ctx, g.Node, g.Faults, g.Logger, report)
	}
}

// changeMembers carries out changes of a group's membership. One that fails is planned again in the
// next round.
func changeMembers(ctx context.Context, n Node, logger *slog.Logger, group *raftlog.Group, changes []memberChange) {
	for _, c := range changes {
		carryOut := map[memberAction]func(context.Context, raftlog.Member) error{
			addFollower: group.AddNonvoter, promoteToVoter: group.Promote, removeMember: group.Remove,
		}[c.action]
		ctx, cancel := context.WithTimeout(ctx, n.LogTimeout())
		if err := carryOut(ctx, c.member); err != nil {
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

// HandOver gives all leaderships of a stopping node to other voters. It gives up when ctx is done.
func (g *Groups) HandOver(ctx context.Context) {
	for _, t := range g.Node.Catalog().Tablets {
		group := g.leads(t.ID)
		if group == nil {
			continue
		}
		for _, m := range group.Members() {
			if m.Voter && m.Node != g.Name && ctx.Err() == nil && group.IsLeader() {
				g.transfer(ctx, t.ID, m.Node)
			}
		}
	}
}
