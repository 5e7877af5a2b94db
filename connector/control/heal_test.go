package control

import (
	"maps"
	"testing"
	"time"

	"nyala/connector/catalog"
	"nyala/raftlog"
)

// TestListen: silence accumulates while this node listens, and only a response ends it.
func TestListen(t *testing.T) {
	view := &catalog.Snapshot{Nodes: []*catalog.Node{{Name: "a", Incarnation: "2"}, {Name: "self", Incarnation: "1"}}}
	a := raftlog.Member{Node: "a", Incarnation: "2"}
	h := &Healer{Name: "self"}
	now := time.Unix(1_000, 0)
	for i, c := range []struct {
		name  string
		after time.Duration // since the previous round
		peer  raftlog.PeerStatus
		want  map[string]time.Duration
	}{
		{"this node begins to lead", 0, raftlog.PeerStatus{Member: a, Unheard: true}, map[string]time.Duration{"a": 1}},
		{"a answers", 0, raftlog.PeerStatus{Member: a, Contact: time.Second}, nil},
		{"a restarts", time.Second, raftlog.PeerStatus{Member: a, Contact: 2 * time.Second}, nil},
		{"a is silent", time.Second, raftlog.PeerStatus{Member: a, Contact: 4 * time.Second}, map[string]time.Duration{"a": time.Second}},
		{"a has lost its vote, and does not follow yet", time.Second, raftlog.PeerStatus{}, map[string]time.Duration{"a": 2 * time.Second}},
		{"a's former directory answers", time.Second, raftlog.PeerStatus{Member: raftlog.Member{Node: "a", Incarnation: "1"}},
			map[string]time.Duration{"a": 3 * time.Second}},
		{"this node stood still for an hour", time.Hour, raftlog.PeerStatus{Member: a, Contact: time.Hour},
			map[string]time.Duration{"a": 3*time.Second + longRound}},
		{"a answers again", time.Second, raftlog.PeerStatus{Member: a}, nil},
	} {
		now = now.Add(c.after)
		h.listen(view, []raftlog.PeerStatus{
			c.peer,
			{Member: raftlog.Member{Node: "a", Incarnation: "0"}, Contact: time.Hour}, // its directory was replaced
			{Member: raftlog.Member{Node: "x"}, Contact: time.Hour},                   // never registered
		}, now)
		if !maps.Equal(h.silent, c.want) {
			t.Errorf("%d, %s: got %v, want %v", i, c.name, h.silent, c.want)
		}
	}
}
