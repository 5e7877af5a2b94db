package simulation

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"nyala/connector/catalog"
)

// rackLayouts has a letter for each node's rack, or - for none. A smaller cluster uses the first ones, and a
// larger one repeats them.
var rackLayouts = []string{"abcabcabc", "aabbccabc", "aabcdbcda", "aaabcabca", "ababababc", "aa-b-cb-c"}

// drawRacks gives racks to the nodes of three seeds in four.
func (s *simulation) drawRacks() {
	if rng := rand.New(rand.NewPCG(s.Seed, 620)); rng.IntN(4) > 0 {
		layout := strings.Repeat(rackLayouts[rng.IntN(len(rackLayouts))], len(s.IDs()))
		s.SetRacks(layout)
		s.note("the racks are %s", layout[:len(s.IDs())])
		s.Happened("racks")
	}
}

// awaitRacks waits until no rack holds a quorum of a tablet or of the catalog, if the racks allow that.
// compareMembers checks that the groups have the catalog's voters.
func (s *simulation) awaitRacks() {
	s.await(time.Now().Add(endLimit), func() error {
		for _, t := range s.Nodes["n1"].Catalog.Snapshot().WithoutDropped().Tablets {
			if err := s.checkRacks(t); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s *simulation) checkRacks(t *catalog.Tablet) error {
	nodes, voters := map[string]int{}, map[string]int{}
	for _, n := range s.Config.Cluster.Nodes {
		rack := cmp.Or(n.Rack, n.ID)
		nodes[rack]++
		if r, _ := t.Replica(s.Nodes[n.ID].Member()); r.Voter {
			voters[rack]++
		}
	}
	replicas, usable, most := s.Config.Cluster.Replicas, 0, 0
	for rack := range nodes {
		usable, most = usable+min(nodes[rack], replicas/2), max(most, voters[rack])
	}
	if usable >= replicas && most > replicas/2 {
		return fmt.Errorf("a rack holds a quorum of tablet %d: voters %v, nodes %v", t.ID, voters, nodes)
	}
	return nil
}
