package catalog

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// nodeCase is a possible state of a node for Heal.
type nodeCase struct {
	state  NodeState
	silent time.Duration
}

const gone = 5 * time.Minute

var nodeCases = []nodeCase{
	{NodeUp, 0}, {NodeDown, 0}, {NodeDraining, 0}, // it responds
	{NodeUp, time.Second}, {NodeUp, time.Minute}, // it is restarting, or down
	{NodeDown, gone}, {NodeDraining, gone},
}

// TestEveryCombination gives Heal every combination of nodeCases for three to five nodes, with and
// without racks. Some tablets sleep.
func TestEveryCombination(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for nodes := 3; nodes <= 5; nodes++ {
		for _, racks := range []int{0, 3} {
			h := newHealed(t, nodes, racks, 2, 3)
			h.converge()
			h.putToSleep("ranged")
			var combine func([]nodeCase)
			combine = func(cases []nodeCase) {
				if len(cases) < nodes {
					for _, c := range nodeCases {
						combine(append(cases, c))
					}
				} else if wrong := wrongHealing(*h.Snapshot(), cases); wrong != "" {
					t.Fatalf("%d racks, nodes %v: %s", racks, cases, wrong)
				}
			}
			combine(nil)
		}
	}
}

// wrongHealing returns the rule of docs/internals/replication.md that Heal violates, or "".
func wrongHealing(s Snapshot, cases []nodeCase) string {
	p, is := Presence{Silent: map[string]time.Duration{}, RepairAfter: gone}, map[string]nodeCase{}
	s.Nodes = slices.Clone(s.Nodes)
	inRack, silentInRack, due := map[string]int{}, map[string]int{}, false
	for i, c := range cases {
		n := *s.Nodes[i]
		n.State, s.Nodes[i], is[n.Name] = c.state, &n, c
		inRack[n.Rack]++
		if c.silent > 0 {
			p.Silent[n.Name] = c.silent
			silentInRack[n.Rack]++
		}
		due = due || c.silent >= time.Minute || c.state == NodeDraining
	}
	mayRepair := 2*len(p.Silent) < len(cases)
	for rack, n := range inRack {
		mayRepair = mayRepair && (rack == "" || n == 1 || silentInRack[rack] < n)
	}
	leaves := func(node string) bool {
		return is[node].state == NodeDraining || is[node].silent == gone && mayRepair
	}
	takes := func(t *Tablet, node string) bool {
		return is[node].silent == 0 && is[node].state != NodeDraining && !t.votesOn(node)
	}
	movesFirst := func(t *Tablet, silent time.Duration) bool {
		answer := slices.DeleteFunc(slices.Clone(t.Replicas), func(r Replica) bool { return is[r.Node].silent > 0 })
		old := slices.IndexFunc(t.Replicas, func(r Replica) bool { return leaves(r.Node) && is[r.Node].silent == silent })
		if len(answer) < 2 || old < 0 {
			return false
		}
		var anywhere, spreadNow, spreadSoon bool
		for _, n := range s.Nodes {
			spreads := !t.votesOn(n.Name) && !slices.ContainsFunc(t.Replicas, func(r Replica) bool {
				return r != t.Replicas[old] && n.Rack != "" && s.RackOf(r.Node) == n.Rack
			})
			anywhere = anywhere || takes(t, n.Name)
			spreadNow = spreadNow || spreads && takes(t, n.Name)
			spreadSoon = spreadSoon || spreads && n.State == NodeUp
		}
		return spreadNow || anywhere && !spreadSoon
	}
	moves := func(t *Tablet) bool { return movesFirst(t, gone) || movesFirst(t, 0) } // a repair or a drain
	got, changed := Heal(&s, p), map[TabletID]bool{}
	for _, command := range got.Commands {
		right := false
		switch c := command.(type) {
		case SetNodeState:
			right = is[c.Name] == nodeCase{NodeDown, 0} && c.State == NodeUp || is[c.Name] == nodeCase{NodeUp, time.Minute} &&
				c.State == NodeDown
		case ReplaceReplica:
			t, _ := s.Tablet(c.Tablet)
			right, changed[t.ID] = !changed[t.ID] && moves(t) && leaves(c.Old.Node) && takes(t, c.New.Node), true
		}
		if !right {
			return fmt.Sprintf("got %s %+v", command.Kind(), command)
		}
	}
	switch {
	case len(changed) == 0 && slices.ContainsFunc(s.Tablets, moves):
		return "a replica could move, and none does"
	case due != (len(changed)+len(got.Waits) > 0):
		return fmt.Sprintf("got %d changes and the waits %q", len(changed), got.Waits)
	}
	return ""
}
