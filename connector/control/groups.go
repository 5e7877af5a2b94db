package control

// Reconciles the members and leaders of the Raft groups that a node leads.

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/raftlog"
)

const (
	transferTimeout = 3 * time.Second
	transfersAtOnce = 2 // leadership transfers per round, so that ingestion never stalls everywhere at once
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
	every(ctx, g.Node, func(view *catalog.Snapshot) {
		leaders := map[catalog.TabletID]string{}
		var leads []*catalog.Tablet
		var reports []catalog.Command
		for _, t := range view.Tablets {
			if group := g.leads(t.ID); group != nil && ctx.Err() == nil {
				changeMembers(ctx, g.Node, g.Logger, group, planMembers(t, group.Members()))
				members, index := group.Committed()
				if report, changed := reportMembers(view, t, members, index); changed {
					reports = append(reports, report)
				}
				leaders[t.ID] = g.Name
				leads = append(leads, t)
			}
		}
		each(reports, func(c catalog.Command) { propose(ctx, g.Node, g.Faults, g.Logger, c) })
		g.notes.write(ctx, g, view, leads)
		g.rebalance(ctx, view, leaders)
	})
}

// rebalance returns a few tablets to their preferred leaders.
func (g *Groups) rebalance(ctx context.Context, view *catalog.Snapshot, leaders map[catalog.TabletID]string) {
	transfers := slices.DeleteFunc(catalog.Rebalance(view, leaders, len(leaders)), func(move catalog.Transfer) bool {
		t, _ := view.Tablet(move.Tablet)
		return !g.mayLead(move.To, t)
	})
	for _, move := range transfers[:min(len(transfers), transfersAtOnce)] {
		g.transfer(ctx, move.Tablet, move.To)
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
