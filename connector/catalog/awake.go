package catalog

// The limit on each node's awake tablets.

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Every awake replica costs memory and goroutines, and a topic decides how many it needs. So an old
// range is created or woken only while its nodes are below their limits, and writes wait otherwise.
// A node near its limit puts the least recently written old tablets to sleep (package control).
//
// No write waits forever. Current ranges are exempt, old ones always get a share of the limit, and
// each table may have one old range awake. A tablet can sleep without waiting for any other tablet
// (sleep_ledger.go).
const (
	defaultTabletLimit = 1000 // until a node has recorded its own
	oldShare           = 4    // old tablets may use this fraction of the limit, however many others are awake
	reserveShare       = 16   // tablets are put to sleep once only this fraction of the limit is free

	// RangeOver is how long a range stays current after its end, at least.
	RangeOver = time.Hour
	// startsWithin is how long a tablet may take to start among hundreds of others.
	startsWithin = Micros(30 * time.Second / time.Microsecond)
)

// SetTabletLimit records how many awake replicas a node has the resources for.
type SetTabletLimit struct {
	Node  string `json:"node"`
	Limit int    `json:"limit"`
}

// Kind implements Command.
func (SetTabletLimit) Kind() Kind { return KindSetTabletLimit }

func (cmd SetTabletLimit) apply(c *change) Result {
	old, ok := c.view().Node(cmd.Node)
	switch {
	case !ok:
		return reject(NodeNotFound, "node %s does not exist", cmd.Node)
	case cmd.Limit < 1:
		return reject(Malformed, "node %s: got a limit of %d tablets, want at least 1", cmd.Node, cmd.Limit)
	case old.TabletLimit == cmd.Limit:
		return c.unchanged()
	}
	next := *old
	next.TabletLimit = cmd.Limit
	return c.withNode(&next)
}

// IsOld reports whether the limit applies to a range: it is not among the current ranges of a table
// that is partitioned by time.
func (t *Table) IsOld(low int64, now Micros) bool {
	if t.Schema.Range == nil {
		return false
	}
	present, _ := t.IsPresent(low, low+t.Schema.Range.Every, now, RangeOver)
	return !present
}

// AwakeCount is the number of a node's awake replicas, and its limit.
type AwakeCount struct{ All, Old, Limit int }

func (n AwakeCount) full() bool { return n.All >= n.Limit && n.Old >= n.Limit/oldShare }

// NearLimit reports whether the node is so near its limit that old tablets must go to sleep.
func (n AwakeCount) NearLimit() bool {
	n.Limit -= n.Limit / reserveShare
	return n.full()
}

// Awake counts the awake replicas of each node, and the old awake tablets of each table.
func (s *Snapshot) Awake(now Micros) (nodes map[string]*AwakeCount, tables map[TableID]int) {
	nodes, tables = map[string]*AwakeCount{}, map[TableID]int{}
	for _, n := range s.Nodes {
		nodes[n.Name] = &AwakeCount{Limit: n.tabletLimit()}
	}
	for _, t := range s.Tablets {
		if t.Asleep != nil {
			continue
		}
		old := 0
		if table, ok := s.TableByID(t.Table); ok && table.IsOld(t.Low, now) {
			old = 1
			tables[t.Table]++
		}
		for _, r := range t.Replicas {
			if n := nodes[r.Node]; n != nil {
				n.All, n.Old = n.All+1, n.Old+old
			}
		}
	}
	return nodes, tables
}

// reserveSpare counts an old tablet as awake, unless that would bring a node near its limit.
func reserveSpare(nodes map[string]*AwakeCount, t *Tablet) bool {
	for _, r := range t.Replicas {
		if n := nodes[r.Node]; n != nil && (AwakeCount{n.All + 1, n.Old + 1, n.Limit}).NearLimit() {
			return false
		}
	}
	for _, r := range t.Replicas {
		if n := nodes[r.Node]; n != nil {
			n.All, n.Old = n.All+1, n.Old+1
		}
	}
	return true
}

func (n *Node) tabletLimit() int { return cmp.Or(n.TabletLimit, defaultTabletLimit) }

// CountAwake counts the tablets that are awake.
func (s *Snapshot) CountAwake() (n int) {
	for _, t := range s.Tablets {
		if t.Asleep == nil {
			n++
		}
	}
	return n
}

// NearLimits reports whether any node may be near its limit. It is much cheaper than Awake.
func (s *Snapshot) NearLimits() bool {
	awake := s.CountAwake()
	return slices.ContainsFunc(s.Nodes, func(n *Node) bool { return AwakeCount{awake, awake, n.tabletLimit()}.NearLimit() })
}

// whyFull returns why a table cannot have another old tablet awake on the nodes that selected
// accepts, or "".
func (s *Snapshot) whyFull(t *Table, now Micros, selected func(node string) bool) string {
	nodes, tables := s.Awake(now)
	for _, node := range s.Nodes {
		if n := nodes[node.Name]; n.full() && tables[t.ID] >= t.rangeTablets() && selected(node.Name) {
			return fmt.Sprintf("node %s has reached its limit of %d awake tablets, so others have to go to sleep first", node.Name, n.Limit)
		}
	}
	return ""
}

// whyNoRange returns why the limit prevents the creation of a range, or "".
func (s *Snapshot) whyNoRange(t *Table, low int64, now Micros) string {
	if !t.IsOld(low, now) || !s.NearLimits() {
		return ""
	}
	placed, _ := Place(s.Nodes, t.Replicas, t.rangeTablets(), s.Tablets) // EnsureRange reports the error
	return s.whyFull(t, now, func(node string) bool {
		return slices.ContainsFunc(placed, func(p Placement) bool {
			return slices.ContainsFunc(p.Replicas, func(m Member) bool { return m.Node == node })
		})
	})
}

// MayWake reports whether the limit allows waking a tablet. It also applies to a closed tablet that
// is not asleep yet, because a stream of rows could otherwise keep it from ever making way.
func (s *Snapshot) MayWake(t *Tablet, now Micros) bool {
	table, ok := s.TableByID(t.Table)
	return !ok || !table.IsOld(t.Low, now) || !s.NearLimits() || s.whyFull(table, now, t.hasReplicaOn) == ""
}

func (t *Tablet) hasReplicaOn(node string) bool {
	return slices.ContainsFunc(t.Replicas, func(r Replica) bool { return r.Node == node })
}

// InStartupGrace returns a function that reports whether a range's tablet was just created or woken
// together with many others. Its replicas may not run yet, and that is not a fault. The function
// must not be called concurrently.
func (s *Snapshot) InStartupGrace(at Times) func(*Tablet) bool {
	crowded := map[TableID]bool{}
	return func(t *Tablet) bool {
		table, ok := s.TableByID(t.Table)
		if !ok || t.Asleep != nil || table.Schema.Range == nil {
			return false
		}
		if p, _ := table.Partition(t.Low); at.Timestamp-max(p.Created, t.Woken) >= startsWithin {
			return false
		}
		if _, known := crowded[t.Table]; !known {
			crowded[t.Table] = s.Crowded(table) || s.NearLimits()
		}
		return crowded[t.Table]
	}
}
