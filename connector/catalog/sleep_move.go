package catalog

// Tablets whose replicas change while they sleep, and the command NoteCopied.

import "slices"

// A cluster may have to move thousands of sleeping tablets. Waking one costs a place among the awake
// tablets, a change of its content, and minutes until it sleeps again. So it stays asleep: it accepts
// no rows, its files do not change, and its replicas keep serving reads. Its Raft group runs for as
// long as a replica is joining or leaving, and changes its members as any other group does:
//
//  1. ReplaceReplica or AddReplica lists the new replica, which counts as having missed the sleep.
//  2. The leader adds it as a non-voter. The log is empty, so it receives the manifest and the files.
//  3. NoteCopied records that its files have all rows. Only then does the leader promote it.
//  4. The leader removes the old replica, and reports that. Then the group stops again.
//
// It would be cheaper to copy the files, and to write the new members into each stopped replica. But a
// node that restarts with an older catalog runs the group with its old members, and a log may have
// committed entries after its Close that only some replicas have. Raft is safe in both cases, and a Wake
// may arrive at any step.

// MovesAsleep reports whether the group of a sleeping tablet has to run, because its replicas change.
func (s *Snapshot) MovesAsleep(t *Tablet) bool { return t.replicasChange() && s.mayMoveAsleep(t) }

// mayMoveAsleep reports whether a tablet sleeps, and its replicas can change without a Wake. A voter that
// missed the sleep may need flushes to catch up, and a recovery appends entries. Those are rare, so they wake it.
func (s *Snapshot) mayMoveAsleep(t *Tablet) bool {
	if t.Asleep == nil || t.Recovered != nil {
		return false
	}
	return !slices.ContainsFunc(t.Replicas, func(r Replica) bool { return r.Voter && t.IsBehind(r.Member) })
}

// withReplicas completes a command that changed a tablet's replicas. If the tablet sleeps, the new ones
// have missed that, and those that have left are forgotten.
func (c *change) withReplicas(next *Tablet) Result {
	if next.Asleep == nil || !c.view().Supports(featureSleepingMoves) {
		return c.withTablet(next)
	}

	old, _ := c.view().Tablet(next.ID)
	missed := MissedSleep{Closed: next.Asleep.Closed}
	if old.Missed != nil {
		missed.Joined = old.Missed.Joined
	}
	for _, r := range next.Replicas {
		_, wasListed := old.Replica(r.Member)
		if !wasListed {
			missed.Joined = c.index
		}
		if !wasListed || old.Missed.By(r.Member) {
			missed.Members = append(missed.Members, r.Member)
		}
	}
	next.Missed = missed.unlessEmpty()
	return c.withTablet(next)
}

func (m MissedSleep) unlessEmpty() *MissedSleep {
	if len(m.Members) == 0 {
		return nil
	}
	return &m
}

// NoteCopied records that a member's joining replicas of sleeping tablets have all rows in their files.
type NoteCopied struct {
	Member  Member     `json:"member"`
	Tablets []TabletID `json:"tablets"`
	// Seen is the Generation of the view in which the tablets slept, and listed the member. A tablet is
	// skipped if a replica has joined it since, because the member may have left and deleted its files.
	Seen uint64 `json:"seen"`
}

// Kind implements Command.
func (NoteCopied) Kind() Kind { return KindNoteCopied }

func (cmd NoteCopied) apply(c *change) Result {
	result := c.unchanged()
	for _, id := range cmd.Tablets {
		// Joined is 0 if the member has missed a later sleep, whose rows it may lack.
		t, ok := c.view().Tablet(id)
		if !ok || !t.IsBehind(cmd.Member) || t.Missed.Joined == 0 || t.Missed.Joined > cmd.Seen {
			continue
		}

		missed := *t.Missed
		missed.Members = slices.DeleteFunc(slices.Clone(missed.Members), func(m Member) bool { return m == cmd.Member })
		next := *t
		next.Missed = missed.unlessEmpty()
		result = c.withTablet(&next)
	}
	return result
}
