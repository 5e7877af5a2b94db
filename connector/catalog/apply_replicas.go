package catalog

// Commands that replace replicas, and that report a group's membership.

import "slices"

func (cmd ReplaceReplica) apply(c *change) Result {
	t, ok := c.view().Tablet(cmd.Tablet)
	if !ok {
		return reject(TabletNotFound, "there is no tablet %d", cmd.Tablet)
	}
	if !c.view().isCurrent(cmd.New) {
		return reject(NodeNotFound, "there is no node %s", cmd.New)
	}
	old, has := t.Replica(cmd.Old)
	if r, ok := t.Replica(cmd.New); ok {
		if !r.Leaving && (!has || old.Leaving) && cmd.New != cmd.Old {
			return c.unchanged()
		}
		return reject(Conflict, "tablet %d: %s is already one of its replicas", t.ID, cmd.New)
	}
	if !has || old.Leaving {
		return reject(Conflict, "tablet %d: %s is not a replaceable replica", t.ID, cmd.Old)
	}
	next := *t
	next.Replicas = slices.Clone(t.Replicas)
	for i, r := range next.Replicas {
		switch {
		case r.Member == cmd.Old:
			next.Replicas[i].Leaving = true
		case r.Leaving:
		case !r.Voter:
			return reject(Conflict, "tablet %d: %s is still joining", t.ID, r.Member)
		case r.Node == cmd.New.Node:
			return reject(Conflict, "tablet %d: node %s already has a replica", t.ID, r.Node)
		}
	}
	next.Replicas = append(next.Replicas, Replica{Member: cmd.New})
	slices.SortFunc(next.Replicas, compareReplicas)
	if next.Leader == cmd.Old.Node {
		next.Leader = cmd.New.Node
	}
	return c.withTablet(&next)
}

func compareReplicas(a, b Replica) int { return a.Member.compare(b.Member) }

func (cmd UpdateReplicas) apply(c *change) Result {
	t, ok := c.view().Tablet(cmd.Tablet)
	if !ok {
		return reject(TabletNotFound, "there is no tablet %d", cmd.Tablet)
	}
	switch {
	case cmd.Index < t.MembersIndex:
		return reject(Stale, "tablet %d: got its members as of index %d, but already has them as of %d", t.ID, cmd.Index, t.MembersIndex)
	case cmd.Index == t.MembersIndex && !c.view().Forgets(t, cmd.Group):
		return c.unchanged()
	}
	group := slices.Clone(cmd.Group)
	slices.SortFunc(group, compareReplicas)
	voters := 0
	for i, r := range group {
		if r.Node == "" || r.Incarnation == "" || (i > 0 && group[i-1].Member == r.Member) {
			return reject(Malformed, "tablet %d: member %q is empty or a duplicate", t.ID, r.Member)
		}
		if r.Voter {
			voters++
		}
	}
	if voters == 0 || len(group) > 2*replicasMax {
		return reject(Malformed, "tablet %d: a group of %d members with %d voters", t.ID, len(group), voters)
	}
	if t.Recovered != nil && slices.ContainsFunc(group, func(r Replica) bool { return c.view().IsGone(r.Member) }) {
		return reject(Stale, "tablet %d: got its members from before its recovery", t.ID)
	}
	next := *t
	next.Replicas = merge(t.Replicas, group)
	next.MembersIndex, next.Bootstrap, next.Recovered = cmd.Index, nil, nil
	if !slices.ContainsFunc(next.Replicas, func(r Replica) bool { return r.Node == next.Leader && !r.Leaving }) {
		i := slices.IndexFunc(next.Replicas, func(r Replica) bool { return r.Voter && !r.Leaving })
		next.Leader = next.Replicas[max(i, 0)].Node
	}
	return c.withTablet(&next)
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
