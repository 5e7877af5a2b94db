package control

import (
	"testing"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

func TestClocks(t *testing.T) {
	const minute, hour = 60_000_000, 3_600_000_000
	for name, c := range map[string]struct {
		clocks []int64 // 0 for one that is ignored, -1 for a node that is down
		at     catalog.Micros
		ok     bool
		says   string
	}{
		"all alike": {[]int64{7 * hour, 7*hour + 1, 7*hour + 2}, 7 * hour, true, ""},
		"one is ahead": {[]int64{7 * hour, 8 * hour, 7 * hour}, 7 * hour, true,
			"the clock of n2 is 1h0m0s ahead of that of n1: synchronize them with NTP"},
		"the leader is ahead": {[]int64{9 * hour, 7 * hour, -1}, 7 * hour, true,
			"the clock of n1 is 2h0m0s ahead of that of n2: synchronize them with NTP"},
		"one is behind": {[]int64{7 * hour, 7 * hour, 7*hour - minute}, 7*hour - minute, true,
			"the clock of n1 is 1m0s ahead of that of n3: synchronize them with NTP"},
		"two are down":           {[]int64{7 * hour, -1, -1}, 0, false, ""},
		"the others are ignored": {[]int64{7 * hour, 0, 0}, 8 * hour, true, ""},
	} {
		n := Nodes{Said: map[string]api.Local{}}
		for i, clock := range c.clocks {
			id := []string{"n1", "n2", "n3"}[i]
			l := api.Local{Clock: clock, Node: api.Node{ID: id, State: api.StateUp}}
			if clock < 0 {
				l.Node.State, l.Clock = api.StateDown, 0
			}
			n.Names, n.Said[id] = append(n.Names, id), l
		}
		if at, ok := n.agreedTime(8 * hour); at != c.at || ok != c.ok {
			t.Errorf("%s: got %d %v, want %d %v", name, at, ok, c.at, c.ok)
		}
		if says := n.ClocksApart(); says != c.says {
			t.Errorf("%s: got %q, want %q", name, says, c.says)
		}
	}
}
