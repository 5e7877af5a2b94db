package simulation

// Disks that stay full or slow, their oracle, and a large cluster that has both.

import (
	"context"
	"flag"
	"slices"
	"testing"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// slowSync is below the time after which a leader hands over by itself.
const slowSync = 300 * time.Millisecond

func (l *lasting) sickenDisks(o outage) {
	for _, id := range o.slow {
		l.Disks[id].Add(vfs.Rule{Op: vfs.OpSync, Delay: slowSync})
	}
	for _, id := range o.full {
		l.Occupy(id, 92)
	}
}

// freeDisks ends the fault that healAll does not know, because it outlasts a restart.
func (l *lasting) freeDisks() {
	for _, id := range l.outage.full {
		l.Occupy(id, 10)
	}
}

// checkDisks requires that the status blames exactly the bad disks, and that their nodes have given up their work.
// It excuses a node that is not ready, because that may be unable to compare its disk with others.
func (l *lasting) checkDisks() {
	o := l.outage
	ready := slices.DeleteFunc(l.IDs(), func(id string) bool { return l.Nodes[id] == nil || !l.Nodes[id].Ready() })
	well := slices.DeleteFunc(slices.Clone(ready), func(id string) bool { return !o.spares([]string{id}) })
	if 2*len(well) <= len(l.IDs()) {
		return // a broken link has quarantined its well end, so the others have to keep working
	}

	status := l.Nodes[well[0]].Cluster.Status(context.Background())
	for _, n := range status.Nodes {
		full, slow := slices.Contains(o.full, n.ID), slices.Contains(o.slow, n.ID)
		if (n.Disk != "" && !full) || (n.DiskSlow != "" && !slow) {
			l.T.Fatalf("the status blames a good disk: %s%s", clustertest.JSON(n), l.describeNodes())
		}
		if !(full || slow) || !slices.Contains(ready, n.ID) {
			continue
		}
		l.compared["bad disks"]++
		if status.Healthy || (n.Disk != "") != full || (n.DiskSlow != "") != slow {
			l.T.Fatalf("the status misses a bad disk: %s, %q%s", clustertest.JSON(n), status.Reasons, l.describeNodes())
		}
		if leads := l.ledBeats(n.ID); leads > 0 || len(l.Nodes[n.ID].Connectors.All()) > 0 {
			l.T.Fatalf("%s has a bad disk, but runs connectors or leads %d tablets%s", n.ID, leads, l.describeNodes())
		}
	}
}

func (l *lasting) ledBeats(id string) (tablets int) {
	table, _ := l.Nodes[id].Catalog.Snapshot().Table("beats")
	for _, tablet := range table.Partitions[0].Tablets {
		if g := l.Nodes[id].Replicas.Group(tablet); g != nil && g.IsLeader() {
			tablets++
		}
	}
	return tablets
}

var simLarge = flag.Bool("sim.large", false, "run TestLargeSimulation")

// largeNodes is the size to which the large cluster grows, by largeGrowth nodes.
const largeNodes, largeGrowth = 30, 6

// TestLargeSimulation gives one node of a large cluster a full disk, and another a slow one. While they stay so,
// the cluster grows and loses a third node. It has the oracles and the flags of TestLastingSimulation.
func TestLargeSimulation(t *testing.T) {
	if !*simLarge {
		t.Skip("a seed takes minutes; make suite NAME=large-cluster plays it")
	}
	runSeeds(t, seedSet{fixed: []uint64{1}}, simulateLarge)
}

func simulateLarge(t *testing.T, seed uint64) {
	s := newSimulationOf(t, seed, largeNodes, 3)
	l, h := &lasting{simulation: s}, &healing{simulation: s}
	cluster := &s.Config.Cluster
	cluster.RepairAfter = simRepairAfter
	cluster.Nodes, h.spare = cluster.Nodes[:largeNodes-largeGrowth], cluster.Nodes[largeNodes-largeGrowth:]
	s.healing = true
	s.Timings.Heartbeat = 0 // the bounds are those of the default
	l.prepareService()
	s.Config.Tables[len(s.Config.Tables)-1].Hash.Buckets = largeNodes
	defer s.end()
	h.unwatch = s.watchNodes()
	defer func() { h.unwatch() }()
	s.ShortenRebalances()
	s.StartAll()
	s.awaitCalm("n1")

	// Both faults hit nodes that read Kafka. n1 is spared, since the oracles query it.
	check := func() {
		s.produceSome()
		l.checkService()
		l.checkDisks()
		s.checkSeen()
		s.checkMarks()
	}
	readers := l.awaitReaders(2)
	l.outage = outage{full: readers[:1], slow: readers[1:2]}
	s.note("bad disks: %+v", l.outage)
	l.inject(l.outage)
	check()

	before := h.view()
	for range largeGrowth {
		h.add("")
	}
	check()

	// The lost node shares no tablet with the full one, whose table would rightly pause until a replica has moved.
	lost := slices.IndexFunc(s.IDs(), func(id string) bool {
		return id != "n1" && id != readers[1] && !sharesTablet(h.view(), id, readers[0])
	})
	l.outage.dead = []string{s.IDs()[lost]}
	member := s.Nodes[l.outage.dead[0]].Member()
	s.crash(member.Node)
	s.AwaitThat("the lost node is repaired", func() bool { return len(h.view().WithoutDropped().ReplicasOn(member)) == 0 })
	check()
	l.checkSpared(before, h.view(), readers[:2])

	l.freeDisks()
	s.endFaults()
	s.await(time.Now().Add(endLimit), h.atRest)
	s.checkEnd()
}

// awaitReaders returns at least that many nodes that read the topic beats, without n1.
func (l *lasting) awaitReaders(least int) (readers []string) {
	l.AwaitThat("the partitions are spread", func() bool {
		readers = slices.DeleteFunc(l.IDs(), func(id string) bool {
			return id == "n1" || len(l.Nodes[id].Connectors.Statuses()["beats"].Partitions) == 0
		})
		return len(readers) >= least
	})
	return readers
}

func sharesTablet(view *catalog.Snapshot, a, b string) bool {
	return slices.ContainsFunc(view.Tablets, func(t *catalog.Tablet) bool { return hasReplica(t, a) && hasReplica(t, b) })
}

func hasReplica(t *catalog.Tablet, node string) bool {
	return slices.ContainsFunc(t.Replicas, func(r catalog.Replica) bool { return r.Node == node })
}

// checkSpared requires that no replica has come to some nodes between two views, and that each new node has one.
func (l *lasting) checkSpared(before, after *catalog.Snapshot, nodes []string) {
	for _, t := range after.Tablets {
		old, existed := before.Tablet(t.ID)
		for _, node := range nodes {
			if hasReplica(t, node) && !(existed && hasReplica(old, node)) {
				l.T.Fatalf("%s has a bad disk, and has got a replica of tablet %d", node, t.ID)
			}
		}
	}
	for _, n := range after.Nodes {
		if _, founder := before.Node(n.Name); !founder && len(after.ReplicasOn(n.Member())) == 0 {
			l.T.Fatalf("the new node %s has no replica", n.Name)
		}
	}
	if len(after.Nodes) != largeNodes {
		l.T.Fatalf("the cluster has %d nodes, want %d", len(after.Nodes), largeNodes)
	}
}
