package replicas

// Tells the catalog when this node's new replicas of sleeping tablets have their files.

import (
	"context"
	"slices"

	"nyala/connector/catalog"
	"nyala/internal/failpoint"
	"nyala/raftlog"
)

// copyingInterval replaces ReconcileInterval while such a replica waits for its files.
const copyingInterval = ReconcileInterval / 10

// noteCopied proposes catalog.NoteCopied for the replicas that are ready, and reports whether others are not.
// Only Run calls it, so none of them has been deleted since view was read.
func (r *Set) noteCopied(ctx context.Context, view *catalog.Snapshot) (copying bool) {
	command := catalog.NoteCopied{Member: r.self, Seen: view.Generation}
	for _, t := range r.placed {
		if !t.IsBehind(r.self) || !view.MovesAsleep(t) {
			continue
		}
		if running := r.Get(t.ID); running != nil && r.hasCopied(running, t.Asleep) {
			command.Tablets = append(command.Tablets, t.ID)
		} else {
			copying = true
		}
	}
	if len(command.Tablets) == 0 {
		return copying
	}

	failpoint.Reach(r.Reached, FilesCopied)
	if _, err := r.System.Propose(ctx, command); err != nil {
		r.Logger.Warn("copied replicas not recorded yet", "tablets", len(command.Tablets), "error", err)
		return copying
	}
	failpoint.Reach(r.Reached, CopyRecorded)
	return copying
}

// hasCopied reports whether a joining replica has the same files as its leader.
func (r *Set) hasCopied(running *Replica, content *catalog.Content) bool {
	if closed, rested := running.Tablet.Rested(); !rested || closed != content.Closed {
		return false
	}

	// A leader whose log was not truncated sends entries instead of files, and compactions may follow the
	// Close. The entry that added this replica follows them all.
	members, _ := running.Group.Committed()
	isSelf := func(m raftlog.Member) bool { return m.Node == r.self.Node && m.Incarnation == r.self.Incarnation }
	return slices.ContainsFunc(members, isSelf) && running.Tablet.IsOnDisk()
}
