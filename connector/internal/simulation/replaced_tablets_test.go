package simulation

// Tablets that lose all their replicas, and the refill of their replacements during other faults.

import (
	"slices"
	"testing"
	"time"

	"nyala/connector/catalog"
)

// TestReplacedTabletSimulation draws a tablet, destroys all of its nodes, and recovers. Kafka still has
// every record, so each table must end with exactly its rows, whatever interrupts the refill.
func TestReplacedTabletSimulation(t *testing.T) {
	if !seedsGiven() {
		t.Skip("a seed takes seconds; make suite NAME=replaced-tablets plays them")
	}
	runSeeds(t, seedSet{}, simulateReplacedTablets)
}

// refillFaults are the faults that can interrupt a refill, but remove nothing from Kafka.
var refillFaults = []string{"crash", "all crash", "stop", "isolate", "leaders move", "one message lost", "late owner"}

func simulateReplacedTablets(t *testing.T, seed uint64) {
	measures := streamOf(&topic{name: "measures", repeat: true, ranged: true, begun: 2}, "upsert")
	clicks := streamOf(&topic{name: "clicks", begun: 3}, "insert")
	nodes, replicas := 3, 1
	if seed%2 == 0 {
		nodes, replicas = 5, 3
	}
	s := newSimulationFor(t, seed, nodes, replicas, []*stream{measures, clicks})
	defer s.end()
	s.faults = slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return !slices.Contains(refillFaults, f.name) })
	s.StartAll()
	for step := range 3 {
		s.phase(step, 0)
		s.produceSome()
		s.pause(20 * time.Second)
	}
	s.awaitTruth()
	if !s.prepareLoss("n1") {
		t.Fatal("the cluster is not healthy")
	}

	// The records in flight are lost with the tablet too.
	s.phase(3, 0)
	left, lost := s.drawLostTablet()
	s.note("%v are lost", lost)
	s.produceSome()
	s.pause(time.Second)
	s.recoverWithout(lost, left)
	s.lostRows = false // a gap is only a doubt here, such as that of a lost catalog
	clear(s.marks)
	clear(s.ledgers)

	for step := range 3 {
		s.phase(4+step, 0)
		s.disturb()
		s.produceSome()
		s.pause(5 * time.Second)
		s.tendStopped()
	}
	s.endFaults()
	s.continueAfterLoss()
	if replicas > 1 {
		s.compareReplicas()
	}
	s.checkSeen()
	s.verifyAll("n1")
	s.renewClients()
	s.StopAll()
}

// drawLostTablet returns the nodes of a tablet, which may be a system table's, and another node.
func (s *simulation) drawLostTablet() (left string, lost []string) {
	tablets := slices.DeleteFunc(slices.Clone(s.Nodes["n1"].Catalog.Snapshot().Tablets), func(t *catalog.Tablet) bool {
		return t.ID == catalog.SystemTablet || len(t.Replicas) > s.Config.Cluster.Replicas
	})
	for _, r := range tablets[s.Rand.IntN(len(tablets))].Replicas {
		lost = append(lost, r.Node)
	}
	others := slices.DeleteFunc(s.IDs(), func(id string) bool { return slices.Contains(lost, id) })
	return others[0], lost
}
