package control

// Moves replicas and leaders so that the cluster stays whole: catalog.Heal decides, by the heartbeats.

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"nyala/connector/catalog"
	"nyala/raftlog"
)

const (
	silentAfter = 3 * time.Second // without an answer to a heartbeat of the system group
	longRound   = 5 * time.Second // a round that took longer counts as this: the leader itself may have stood still
)

// Healer has the replicas of nodes that are gone, drained or overfull move to others. Each node runs
// one. It acts while its node leads the system group, which all nodes follow: so its heartbeats tell
// who answers.
type Healer struct {
	Node        Node
	Name        string        // the node's
	RepairAfter time.Duration // a node that is away for so long is replaced
	DiskPercent int64         // in use on a disk, from which on its node stops reading from Kafka
	Logger      *slog.Logger

	silent map[string]time.Duration // how long each node has not answered; of Run
	last   time.Time                // when it was noted; zero while another node leads
	whole  *catalog.Snapshot        // in which there was nothing to do while all nodes answered
	status atomic.Pointer[catalog.Healing]
	memory silenceMemory

	storage  catalog.Storage // as the nodes said it last; of Run
	asked    time.Time       // when they did
	moved    time.Time       // when a round last had something to do
	returned time.Time       // when a node whose replicas were given away answered again
	load     loadMeter
}

// Status is what the cluster does to stay whole, and what waits, for the status of the cluster. It is
// nil on all nodes but the leader of the system group.
func (h *Healer) Status() *catalog.Healing { return h.status.Load() }

// Run works until ctx is done.
func (h *Healer) Run(ctx context.Context) {
	for ctx.Err() == nil {
		view := h.Node.Catalog()
		h.round(ctx, view)
		var changed <-chan struct{} // a catalog may be large: it is only looked at so often while something moves
		if s := h.Status(); s != nil && len(s.Commands)+s.Changing > 0 {
			changed = view.Superseded()
		}
		select {
		case <-changed:
		case <-time.After(interval):
		case <-ctx.Done():
		}
	}
}

func (h *Healer) round(ctx context.Context, view *catalog.Snapshot) {
	system := h.Node.Group(catalog.SystemTablet)
	if view.Format < catalog.FormatRecords || !system.IsLeader() { // the leader raises the format first
		h.silent, h.last, h.load = nil, time.Time{}, loadMeter{asked: time.Now()}
		h.memory.setCounted(false)
		h.status.Store(nil)
		return
	}
	h.listen(view, system.Status().Peers, time.Now())
	h.load.ask(ctx, h.Node)
	if !h.askStorage(ctx, view) && !h.load.Fresh && len(h.silent) == 0 && h.whole == view && h.Status() != nil {
		return
	}
	healing := catalog.Heal(view, catalog.Presence{Silent: h.silent, RepairAfter: h.RepairAfter, Storage: h.storage, Load: h.load.Load})
	h.status.Store(&healing)
	if h.whole = nil; len(h.silent)+len(healing.Commands)+healing.Changing+len(healing.Waits) == 0 {
		h.whole = view
	}
	for _, c := range healing.Commands {
		h.propose(ctx, c)
	}
}

// propose has the catalog carry out a step. One that fails, or comes too late, is decided again in the next
// round.
func (h *Healer) propose(ctx context.Context, c catalog.Command) {
	ctx, cancel := context.WithTimeout(ctx, h.Node.LogTimeout())
	defer cancel()
	if err := h.Node.ProposeCommand(ctx, c); err != nil {
		h.Logger.Debug("not healed yet", "command", c.Kind(), "what", c, "error", err)
		return
	}
	h.Logger.Info("healing", "command", c.Kind(), "what", c)
}

// listen adds up how long each node has been silent. Only time counts in which this node listened: after
// it has stood still itself, all others seem to be away for as long.
//
// Only an answer ends silence. A node that a new leader has not heard yet may have been gone for weeks.
// So may one that gets no heartbeats: a voter that was replaced is no member until it follows again.
func (h *Healer) listen(view *catalog.Snapshot, peers []raftlog.PeerStatus, now time.Time) {
	passed := time.Duration(0)
	if !h.last.IsZero() {
		passed = min(now.Sub(h.last), longRound)
	}
	h.last = now
	silent := map[string]time.Duration{}
	for _, n := range view.Nodes {
		answers := func(p raftlog.PeerStatus) bool {
			return catalogMember(p.Member) == n.Member() && !p.Unheard && p.Contact <= silentAfter
		}
		if n.Name != h.Name && !slices.ContainsFunc(peers, answers) {
			silent[n.Name] = max(h.silent[n.Name]+passed, 1)
		}
	}
	for name, away := range h.memory.merge(silent, true) {
		if silent[name] >= silentAfter { // what earlier leaders counted applies once this one has given it time to answer
			silent[name] = away
		}
	}
	h.memory.setCounted(true)
	for name, away := range h.silent {
		if away >= h.RepairAfter && silent[name] == 0 {
			h.returned, h.asked = now, time.Time{}
		}
	}
	h.silent = silent
}
