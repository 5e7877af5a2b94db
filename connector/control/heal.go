package control

// Self-repair: proposes the replica and leader moves that catalog.Heal plans from the heartbeats.

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"nyala/connector/catalog"
	"nyala/internal/wait"
	"nyala/raftlog"
)

const (
	silentAfter = 3 * time.Second // time without a response to the system group's heartbeats
	longRound   = 5 * time.Second // cap on a round's duration, because the leader itself may have been paused
)

// Healer moves replicas off nodes that are lost, drained or nearly full. Each node runs one, but it
// acts only while its node leads the system group. All nodes follow that group, so its heartbeats
// show which of them respond.
type Healer struct {
	Node        Node
	Name        string        // the node's name
	RepairAfter time.Duration // a node that is down for this long is replaced
	DiskPercent int64         // disk usage at which a node stops reading from Kafka
	Logger      *slog.Logger
	Times       func() catalog.Times // if nil, the system clock is used
	// Disks returns catalog.Presence.Disks. If it is nil, no state is recorded.
	Disks func() map[string]catalog.DiskState

	silent  map[string]time.Duration     // how long each node has been silent; owned by the Run goroutine
	last    time.Time                    // when silent was updated; zero while another node leads
	disks   map[string]catalog.DiskState // the last result of Disks
	healthy *catalog.Snapshot            // the last view that needed no action while all nodes responded
	status  atomic.Pointer[catalog.Healing]
	memory  silenceMemory

	storage  catalog.Storage // as last reported by the nodes; owned by the Run goroutine
	queried  time.Time       // when storage was queried
	moved    time.Time       // when a round last had work to do
	returned time.Time       // when a node whose replicas were re-replicated responded again
	load     loadMeter
}

// Status returns the repairs that are in progress or blocked, for the cluster's status. It is nil
// except on the leader of the system group.
func (h *Healer) Status() *catalog.Healing { return h.status.Load() }

// Run loops until ctx is done.
func (h *Healer) Run(ctx context.Context) {
	for ctx.Err() == nil {
		view := h.Node.Catalog()
		h.round(ctx, view)
		var changed <-chan struct{} // the catalog may be large, so react to every change only while something is moving
		if s := h.Status(); s != nil && len(s.Commands)+s.Changing > 0 {
			view.Pace(ctx)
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
	if view.Format < catalog.RollingFormat || !system.IsLeader() { // the leader raises the format first
		h.silent, h.last, h.load = nil, time.Time{}, loadMeter{queried: time.Now()}
		h.memory.setCounted(false)
		h.status.Store(nil)
		return
	}
	h.listen(view, system.Status().Peers, time.Now())
	h.load.ask(ctx, h.Node)
	queried := h.queryStorage(ctx, view)
	h.followDisks()
	if !queried && !h.load.Fresh && len(h.silent) == 0 && view.SameExceptWriters(h.healthy) && h.Status() != nil {
		return
	}
	healing := catalog.Heal(view, catalog.Presence{
		Silent: h.silent, RepairAfter: h.RepairAfter, Storage: h.storage, Load: h.load.Load, Times: timesOf(h.Times, time.Now),
		Disks: h.disks,
	})
	h.status.Store(&healing)
	h.healthy = nil
	if len(h.silent)+len(healing.Commands)+healing.Changing+len(healing.Waits) == 0 {
		h.healthy = view
	}

	// Each change of replicas is of another tablet. Proposed together, they share a sync and a view.
	var changes []catalog.Command
	for _, c := range healing.Commands {
		if changesReplicas(c) {
			changes = append(changes, c)
		} else {
			h.propose(ctx, c)
		}
	}
	wait.Each(changes, sleepersAtOnce, func(c catalog.Command) { h.propose(ctx, c) })
}

func changesReplicas(c catalog.Command) bool {
	return c.Kind() == catalog.KindReplaceReplica || c.Kind() == catalog.KindAddReplica || c.Kind() == catalog.KindRemoveReplica
}

// propose proposes one step to the catalog. A failed or stale step is planned again in the next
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

// listen accumulates how long each node has been silent. Only time during which this node was
// listening counts: after a pause of its own, all others would appear to have been down for as
// long.
//
// Only a response ends a silence. A node that a new leader has not heard from yet may have been
// down for weeks. So may one that receives no heartbeats: a replaced voter is not a member until it
// follows again.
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
		if silent[name] >= silentAfter { // earlier leaders' counts apply once this leader has given the node time to respond
			silent[name] = away
		}
	}
	h.memory.setCounted(true)
	for name, away := range h.silent {
		if away >= h.RepairAfter && silent[name] == 0 {
			h.returned, h.queried = now, time.Time{}
		}
	}
	h.silent = silent
}
