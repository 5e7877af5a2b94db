package catalog

// Replicas that missed a sleep.

import (
	"slices"
	"time"
)

// MissedSleep lists the replicas without which a tablet went to sleep, because a drop or a write
// was waiting. They may lack any of its rows, and may have rows that were purged. So they serve
// nothing while it sleeps, and it is woken when their nodes return. They then catch up through Raft
// like any follower. Copying files to them during the sleep would be a second replication protocol.
//
// A replica that joins during the sleep is listed too, until it has the files (sleep_move.go).
type MissedSleep struct {
	Closed  uint64   `json:"closed"` // a replica that has applied this index has caught up
	Members []Member `json:"members"`
	// Joined is the index of the last command that added a replica during this sleep, or 0. It needs
	// featureSleepingMoves.
	Joined uint64 `json:"joined,omitempty"`
}

// By reports whether a member missed the sleep. m may be nil.
func (m *MissedSleep) By(member Member) bool { return m != nil && slices.Contains(m.Members, member) }

// IsBehind reports whether the tablet sleeps, and a member's replica may lack rows.
func (t *Tablet) IsBehind(m Member) bool { return t.Asleep != nil && t.Missed.By(m) }

// MayLag reports whether the tablet sleeps, and a member's replica may not have executed its
// entire log. Its files may then have rows that no other replica stores.
func (t *Tablet) MayLag(m Member) bool {
	return t.IsBehind(m) || (t.Asleep != nil && t.Asleep.Uncompacted)
}

func (cmd Sleep) includes(m Member) bool {
	return len(cmd.Rested) == 0 || slices.Contains(cmd.Rested, m)
}

func (cmd Sleep) missedBy(t *Tablet) *MissedSleep {
	var members []Member
	for _, r := range t.Replicas {
		if !cmd.includes(r.Member) {
			members = append(members, r.Member)
		}
	}
	return MissedSleep{Closed: cmd.Content.Closed, Members: members}.unlessEmpty()
}

const (
	caughtUpAtOnce = 32 // tablets that are awake for a replica that is behind
	// catchUpFor is how long a tablet counts among them. Writes may keep it awake indefinitely.
	catchUpFor = Micros(2 * time.Minute / time.Microsecond)
)

// catchUp wakes the tablets whose sleep a responding node has missed. It spares expired ranges: a
// replica that cannot catch up would keep them from ever being dropped.
func (h *healer) catchUp() {
	free := caughtUpAtOnce
	var asleep []*Tablet
	for _, t := range h.Tablets {
		returned := func(r Replica) bool { return r.Voter && t.Missed.By(r.Member) && h.answers(r.Member) }
		if t.Missed == nil || h.touched[t.ID] || !slices.ContainsFunc(t.Replicas, returned) {
			continue
		}
		switch table, ok := h.TableByID(t.Table); {
		case t.Asleep == nil && h.Times.Timestamp-t.Woken < catchUpFor:
			free--
		case t.Asleep != nil && ok && t.High > h.Due(table, h.Times) && h.canChange(t):
			asleep = append(asleep, t)
		}
	}
	h.repairing = h.repairing || len(asleep) > 0
	for _, t := range asleep[:min(len(asleep), max(free, 0))] {
		if h.MayWake(t, h.Times.Now) {
			h.do(t, Wake{Tablet: t.ID, Wakes: t.Wakes, Bounded: h.Times.Now})
		}
	}
}

// blocksPurge reports whether a running node cannot finish a purge while a dropped range exists. A
// replica that lags cannot be woken any more, so only its deletion cleans its files and its log.
func (s *Snapshot) blocksPurge(t *Table, d DroppedRange) bool {
	return slices.ContainsFunc(s.Nodes, func(n *Node) bool {
		return n.PurgeDue != 0 && n.State != NodeDown && slices.ContainsFunc(d.Tablets, func(id TabletID) bool {
			tablet, ok := s.Tablet(id)
			_, purged := s.LastPurge(t.Name)
			return ok && (tablet.IsBehind(n.Member()) || (purged && tablet.MayLag(n.Member())))
		})
	})
}
