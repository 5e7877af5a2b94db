package control

// Plans the membership changes that make a Raft group match the catalog.

import (
	"cmp"
	"slices"

	"nyala/connector/catalog"
	"nyala/raftlog"
)

// memberChange is one change of a group's membership.
type memberChange struct {
	action memberAction
	member raftlog.Member
}

// memberAction is the kind of a membership change.
type memberAction int

const (
	addFollower    memberAction = iota // add it as a non-voter
	promoteToVoter                     // raftlog rejects this until the member has caught up
	removeMember
)

// planMembers lists the changes from a group's current members to the catalog's. A replica is
// replaced in three steps: the new member joins as a non-voter, it is promoted, and then the old
// one is removed. No member is removed while another is joining.
//
// Any voter of a sleeping tablet may be its last, so a new one is promoted only when its files have all rows.
func planMembers(t *catalog.Tablet, have []raftlog.Member) (changes []memberChange) {
	copying := false
	for _, r := range t.Replicas {
		i := indexMember(have, r.Member)
		switch {
		case r.Leaving:
		case i < 0 && !r.Voter:
			changes = append(changes, memberChange{addFollower, raftMember(r.Member)})
		case i >= 0 && !have[i].Voter && t.IsBehind(r.Member):
			copying = true
		case i >= 0 && !have[i].Voter:
			changes = append(changes, memberChange{promoteToVoter, raftMember(r.Member)})
		}
	}
	if len(changes) > 0 || copying {
		return changes
	}
	for _, r := range t.Replicas {
		if r.Leaving && indexMember(have, r.Member) >= 0 {
			changes = append(changes, memberChange{removeMember, raftMember(r.Member)})
		}
	}
	return changes
}

// planFollowers lists the non-voters to add to and remove from the system group. Every node routes
// rows by its own copy of the catalog, so every node that is not a voter must follow the group.
func planFollowers(view *catalog.Snapshot, have []raftlog.Member) (changes []memberChange) {
	system, ok := view.Tablet(catalog.SystemTablet)
	if !ok {
		return nil
	}
	for _, node := range view.Nodes {
		if _, votes := system.Replica(node.Member()); !votes && indexMember(have, node.Member()) < 0 && !view.IsGone(node.Member()) {
			changes = append(changes, memberChange{addFollower, raftMember(node.Member())})
		}
	}
	for _, m := range have {
		node, known := view.Node(m.Node)
		_, listed := system.Replica(catalogMember(m))
		gone := known && node.Incarnation != m.Incarnation || view.IsRemoved(catalogMember(m))
		if !m.Voter && !listed && gone {
			changes = append(changes, memberChange{removeMember, m})
		}
	}
	return changes
}

// reportMembers returns the command that reports a group's members to the catalog, and whether the
// catalog needs it. index is that of the membership's log entry.
func reportMembers(view *catalog.Snapshot, t *catalog.Tablet, members []raftlog.Member, index uint64) (report catalog.UpdateReplicas,
	changed bool) {
	report = catalog.UpdateReplicas{Tablet: t.ID, Index: index}
	for _, m := range members {
		r := catalog.Replica{Member: catalogMember(m), Voter: m.Voter}
		if _, listed := t.Replica(r.Member); m.Voter || listed || t.ID != catalog.SystemTablet {
			report.Group = append(report.Group, r) // nodes that only follow the system group are not replicas
		}
	}
	slices.SortFunc(report.Group, func(a, b catalog.Replica) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Incarnation, b.Incarnation))
	})
	return report, index > t.MembersIndex || index == t.MembersIndex && view.Forgets(t, report.Group)
}

func indexMember(members []raftlog.Member, m catalog.Member) int {
	return slices.IndexFunc(members, func(o raftlog.Member) bool { return catalogMember(o) == m })
}

func catalogMember(m raftlog.Member) catalog.Member {
	return catalog.Member{Node: m.Node, Incarnation: m.Incarnation}
}

func raftMember(m catalog.Member) raftlog.Member {
	return raftlog.Member{Node: m.Node, Incarnation: m.Incarnation}
}
