package control

// Queries the nodes for their tablets' write rates and their disk usage, for the Healer.

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"nyala/connector/catalog"
)

// loadEvery is long enough that a burst moves no replica.
const loadEvery = 5 * time.Minute

// loadMeter measures the rates between two queries.
type loadMeter struct {
	catalog.Load
	reports Nodes
	queried time.Time
}

// ask queries the nodes if a measurement is due.
func (m *loadMeter) ask(ctx context.Context, n Node) {
	passed := time.Since(m.queried)
	m.Fresh = passed >= loadEvery
	if m.Fresh {
		now := n.Nodes(ctx)
		m.Rates = now.ratesSince(m.reports, passed)
		m.reports, m.queried = now, time.Now()
	}
}

// ratesSince returns each tablet's rate. It uses the replica that applied the least, because others
// may have been catching up.
func (n Nodes) ratesSince(before Nodes, passed time.Duration) map[catalog.TabletID]int64 {
	rates := map[catalog.TabletID]int64{}
	for name, l := range n.Said {
		for id, now := range l.Applied {
			was, ran := before.Said[name].Applied[id]
			rate := int64(float64(now-was) / passed.Seconds())
			if least, known := rates[catalog.TabletID(id)]; ran && now >= was && (!known || rate < least) {
				rates[catalog.TabletID(id)] = rate
			}
		}
	}
	return rates
}

const (
	storageEvery  = 30 * time.Second
	storageMoving = 2 * time.Second  // while replicas are moving
	storageDelay  = 5 * time.Second  // after a move, until the old replica's files are deleted
	storageReturn = 15 * time.Second // after a node returns, until it knows which replicas it has lost
)

// followDisks reads the states of the disks. A change needs a new plan.
func (h *Healer) followDisks() {
	if h.Disks == nil {
		return
	}
	if disks := h.Disks(); !maps.Equal(disks, h.disks) {
		h.disks = disks
		h.healthy = nil
	}
}

// queryStorage queries the nodes if that is due, and reports whether it did. It skips the query if
// every node has every tablet, because nothing could move.
func (h *Healer) queryStorage(ctx context.Context, view *catalog.Snapshot) bool {
	if !h.storage.Returning && h.hasJustReturned(view) {
		h.returned, h.queried = time.Now(), time.Time{}
	}

	h.storage.Fresh = false
	every := storageEvery
	if h.storage.Returning {
		every = storageMoving
	}
	if s := h.Status(); s != nil && len(s.Commands)+s.Changing > 0 {
		h.moved = time.Now()
		if len(h.silent) == 0 { // a silent node would delay each query
			every = storageMoving
		}
	}
	if time.Since(h.queried) < every ||
		!slices.ContainsFunc(view.Tables, func(t *catalog.Table) bool { return t.Replicas < len(view.Nodes) }) {
		return false
	}
	h.storage = h.Node.Nodes(ctx).storage(h.DiskPercent)
	h.storage.Catalog = view
	h.queried, h.storage.Fresh = time.Now(), time.Since(h.moved) > storageDelay
	h.storage.Returning = time.Since(h.returned) < storageReturn
	return true
}

// hasJustReturned reports whether the catalog shows that a node without replicas has just come back. A new leader
// has not seen for how long it was away, and the repair of a lost node often moves the leadership.
func (h *Healer) hasJustReturned(view *catalog.Snapshot) bool {
	now := timesOf(h.Times, time.Now).Timestamp
	return slices.ContainsFunc(view.Nodes, func(n *catalog.Node) bool {
		isBack := n.State == catalog.NodeUp && n.Since > n.Registered && time.Duration(now-n.Since)*time.Microsecond < storageReturn
		isRecordedLate := n.State == catalog.NodeDown && h.silent[n.Name] == 0
		return (isBack || isRecordedLate) && len(view.ReplicasOn(n.Member())) <= 1 // it may have a copy of the catalog
	})
}

func (n Nodes) storage(percent int64) catalog.Storage {
	out := catalog.Storage{Nodes: map[string]catalog.NodeStorage{}, Bytes: map[catalog.TabletID]int64{}}
	for _, name := range n.up() {
		l := n.Said[name]
		s := catalog.NodeStorage{Used: l.Node.DiskSize - l.Node.DiskFree, Limit: l.Node.DiskSize / 100 * percent,
			Spare: map[catalog.TabletID]bool{}}
		for _, id := range l.Spare {
			s.Spare[catalog.TabletID(id)] = true
		}
		out.Nodes[name] = s
		for text, r := range l.Replicas {
			if id, err := strconv.ParseUint(text, 10, 64); err == nil {
				out.Bytes[catalog.TabletID(id)] = max(out.Bytes[catalog.TabletID(id)], r.Bytes)
			}
		}
	}
	return out
}
