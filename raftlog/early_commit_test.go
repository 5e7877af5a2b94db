package raftlog

import (
	"context"
	"testing"
	"time"
)

func (m *chainMachine) Urgent(entry []byte) bool { return m.truth.urgent && entry[len(entry)-1]%2 == 0 }

func TestOnlyAQuorumCommitsOnArrival(t *testing.T) {
	for name, test := range map[string]struct {
		voters            []string
		nonvoter, applies bool
	}{
		"three voters": {voters: []string{"n1", "n2", "n3"}, applies: true},
		"four voters":  {voters: []string{"n1", "n2", "n3", "n4"}},
		"nonvoter":     {voters: []string{"n1", "n2", "n3"}, nonvoter: true},
	} {
		t.Run(name, func(t *testing.T) {
			sim(t, func(t *testing.T) {
				w := newWorld(t, 1)
				w.truth.urgent = true
				w.boot(test.voters...)
				defer w.closeAll()
				leader := w.stableLeader()
				follower := w.follower(leader)
				if test.nonvoter {
					follower = w.add("n4")
					follower.up(nil)
					if err := leader.group().AddNonvoter(t.Context(), follower.member(false)); err != nil {
						t.Fatal(err)
					}
				}
				w.writes(3)
				time.Sleep(2 * time.Second)
				for _, n := range w.nodes { // the leader hears no acknowledgement
					w.net.Block(n.name, leader.name)
				}
				before := follower.group().Applied()
				ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
				defer cancel()
				_, err := leader.group().Propose(ctx, command("2"))
				if applied := follower.group().Applied() > before; err == nil || applied != test.applies {
					t.Errorf("applied on arrival: got %v and %v, want %v and an unknown outcome", applied, err, test.applies)
				}
			})
		})
	}
}
