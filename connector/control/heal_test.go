package control

import (
	"maps"
	"testing"
	"time"

	"nyala/connector/catalog"
	"nyala/raftlog"
)

// TestListen: silence is added up while this node listens, and ends with an answer.
func TestListen(t *testing.T) {
	view := &catalog.Snapshot{Nodes: []*catalog.Node{{Name: "a", Incarnation: "1"}, {Name: "b", Incarnation: "2"}}}
	h := &Healer{}
	now := time.Unix(1_000, 0)
	for i, c := range []struct {
		name    string
		after   time.Duration // since the round before
		contact time.Duration // with a; below 0: none since this node leads
		want    map[string]time.Duration
	}{
		{"this node begins to lead", 0, -1, map[string]time.Duration{"a": 1}},
		{"a answers", 0, time.Second, nil},
		{"a restarts", time.Second, 2 * time.Second, nil},
		{"a is silent", time.Second, 4 * time.Second, map[string]time.Duration{"a": time.Second}},
		{"a is silent still", 2 * time.Second, 6 * time.Second, map[string]time.Duration{"a": 3 * time.Second}},
		{"this node stood still for an hour", time.Hour, time.Hour, map[string]time.Duration{"a": 3*time.Second + longRound}},
		{"a answers again", time.Second, 0, nil},
	} {
		now = now.Add(c.after)
		h.listen(view, []raftlog.PeerStatus{
			{Member: raftlog.Member{Node: "a", Incarnation: "1"}, Contact: max(c.contact, 0), Unheard: c.contact < 0},
			{Member: raftlog.Member{Node: "b", Incarnation: "1"}, Contact: time.Hour}, // its directory was replaced
			{Member: raftlog.Member{Node: "x"}, Contact: time.Hour},                   // never registered
		}, now)
		if !maps.Equal(h.silent, c.want) {
			t.Errorf("%d, %s: got %v, want %v", i, c.name, h.silent, c.want)
		}
	}
}
