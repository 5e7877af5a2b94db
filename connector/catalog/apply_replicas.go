package catalog

// Commands that replace replicas, and that report a group's membership.

import "slices"

func (cmd ReplaceReplica) apply(c *change) Result {
	tablet, ok := c.view().Tablet(cmd.Tablet)
	if !ok {
		return reject(TabletNotFound, "there is no tablet %d", cmd.Tablet)
	}
	if !c.view().isCurrent(cmd.New) {
		return reject(NodeNotFound, "there is no node %s", cmd.New)
	}

	// If New is listed and Old is leaving or gone, the command is a duplicate. That is recognized
	// first, because the next check would reject it.
	old, hasOld := tablet.Replica(cmd.Old)
	if replica, ok := tablet.Replica(cmd.New); ok {
		if !replica.Leaving && (!hasOld || old.Leaving) && cmd.New != cmd.Old {
			return c.unchanged()
		}
		return reject(Conflict, "tablet %d: %s is already one of its replicas", tablet.ID, cmd.New)
	}
	if !hasOld || old.Leaving {
		return reject(Conflict, "tablet %d: %s is not a replaceable replica", tablet.ID, cmd.Old)
	}

	// Old stays listed until the group reports that it has been removed. No other replica that
	// stays may be joining, or be on the node of New. Old itself may be either, so its case comes
	// first.
	next := *tablet
	next.Replicas = slices.Clone(tablet.Replicas)
	for i, replica := range next.Replicas {
		switch {
		case replica.Member == cmd.Old:
			next.Replicas[i].Leaving = true
		case replica.Leaving:
		case !replica.Voter:
			return reject(Conflict, "tablet %d: %s is still joining", tablet.ID, replica.Member)
		case replica.Node == cmd.New.Node:
			return reject(Conflict, "tablet %d: node %s already has a replica", tablet.ID, replica.Node)
		}
	}
	next.Replicas = append(next.Replicas, Replica{Member: cmd.New})
	slices.SortFunc(next.Replicas, compareReplicas)

	// The preferred leader must be a node that keeps a replica.
	if next.Leader == cmd.Old.Node {
		next.Leader = cmd.New.Node
	}
	return c.withReplicas(&next)
}

func compareReplicas(a, b Replica) int { return a.Member.compare(b.Member) }

func (cmd UpdateReplicas) apply(c *change) Result {
	tablet, ok := c.view().Tablet(cmd.Tablet)
	if !ok {
		return reject(TabletNotFound, "there is no tablet %d", cmd.Tablet)
	}

	// Reports may arrive out of order, and the index of the membership decides which is newer.
	switch {
	case cmd.Index < tablet.MembersIndex:
		return reject(Stale, "tablet %d: got its members as of index %d, but already has them as of %d",
			tablet.ID, cmd.Index, tablet.MembersIndex)
	case cmd.Index == tablet.MembersIndex && !c.view().Forgets(tablet, cmd.Group):
		return c.unchanged()
	}

	// The members are sorted first, so that duplicates are adjacent.
	group := slices.Clone(cmd.Group)
	slices.SortFunc(group, compareReplicas)
	voters := 0
	for i, r := range group {
		if r.Node == "" || r.Incarnation == "" || (i > 0 && group[i-1].Member == r.Member) {
			return reject(Malformed, "tablet %d: member %q is empty or a duplicate", tablet.ID, r.Member)
		}
		if r.Voter {
			voters++
		}
	}
	if voters == 0 || len(group) > 2*replicasMax {
		return reject(Malformed, "tablet %d: a group of %d members with %d voters", tablet.ID, len(group), voters)
	}

	// A recovery resets MembersIndex, so a late report from before it passes the check above. Such
	// a report is recognized by its lost members.
	if tablet.Recovered != nil && slices.ContainsFunc(group, func(r Replica) bool { return c.view().IsGone(r.Member) }) {
		return reject(Stale, "tablet %d: got its members from before its recovery", tablet.ID)
	}

	// The report proves that the group exists. From now on, no replica may bootstrap it, and no
	// survivor may force its membership again.
	next := *tablet
	next.Replicas = merge(tablet.Replicas, group)
	next.MembersIndex = cmd.Index
	next.Bootstrap = nil
	next.Recovered = nil

	// The preferred leader must have a replica, if possible a voter that stays.
	if !slices.ContainsFunc(next.Replicas, func(r Replica) bool { return r.Node == next.Leader && !r.Leaving }) {
		i := slices.IndexFunc(next.Replicas, func(r Replica) bool { return r.Voter && !r.Leaving })
		next.Leader = next.Replicas[max(i, 0)].Node
	}
	return c.withReplicas(&next)
}

// Forgets reports whether a replica was told to leave before it joined the group. The group's
// membership does not change in that case, so the same membership is reported again to remove the
// replica from the catalog.
func (s *Snapshot) Forgets(t *Tablet, group []Replica) bool {
	return s.Supports(featureMembers) && slices.ContainsFunc(t.Replicas, func(r Replica) bool {
		return r.Leaving && !slices.ContainsFunc(group, func(g Replica) bool { return g.Member == r.Member })
	})
}

// merge combines the catalog's replicas with the group's actual members. A listed replica that is
// not in the group is kept only if it has yet to join; any other was removed. An unlisted non-voter
// is marked as leaving, because it was added by a leader with a stale catalog.
func merge(listed, group []Replica) []Replica {
	merged := make([]Replica, 0, len(group)+1)
	for _, r := range group {
		i := slices.IndexFunc(listed, func(l Replica) bool { return l.Member == r.Member })
		r.Leaving = (i >= 0 && listed[i].Leaving) || (i < 0 && !r.Voter)
		merged = append(merged, r)
	}
	for _, l := range listed {
		inGroup := slices.ContainsFunc(group, func(r Replica) bool { return r.Member == l.Member })
		if !inGroup && !l.Voter && !l.Leaving {
			merged = append(merged, l)
		}
	}
	slices.SortFunc(merged, compareReplicas)
	return merged
}

func (cmd AskFates) apply(c *change) Result {
	s := c.view()
	r := c.unchanged()
	for _, id := range cmd.Tablets {
		if id < SystemTablet || id >= s.NextTablet {
			continue // created by a command that is not in this log, so its fate is unknown
		}
		if s.Stages(id) {
			continue
		}
		if t, ok := s.Tablet(id); ok {
			if _, listed := t.Replica(cmd.Member); listed {
				continue
			}
		}
		r.Tablets = append(r.Tablets, id)
	}
	return r
}
