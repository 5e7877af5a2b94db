package simulation

import (
	"context"
	"syscall"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// fault is one injected failure.
type fault struct {
	name   string
	weight int
	do     func(s *simulation, id string)
}

const healWeight = 4

// faults lists everything that the simulation does to a cluster. Lasting faults end with the next
// heal.
var faults = []fault{
	{"crash", 4, (*simulation).crash},
	{"all crash", 2, func(s *simulation, _ string) {
		for _, id := range s.IDs() {
			s.crash(id)
		}
	}},
	{"stop", 2, (*simulation).stopGracefully},
	{"isolate", 2, func(s *simulation, id string) {
		s.note("isolate %s", id)
		s.Net.Isolate(id + ":7401")
		s.Net.Isolate(id + ":7481")
	}},
	{"block", 2, func(s *simulation, id string) {
		other := s.anyNode()
		s.note("block %s->%s", id, other)
		s.block(id, other)
	}},
	{"split", 2, (*simulation).split},
	{"ring", 1, (*simulation).ring},
	{"bridge", 1, (*simulation).bridge},
	{"reset", 2, (*simulation).resetLinks},
	{"one message lost", 3, (*simulation).loseOne},
	{"far", 2, (*simulation).distance},
	{"loss", 1, func(s *simulation, _ string) {
		s.note("loss")
		s.Net.SetLoss(0.002)
	}},
	{"slow network", 1, func(s *simulation, _ string) {
		s.note("slow network")
		s.Net.SetLatency(0, 200*time.Millisecond)
	}},
	{"leaders move", 2, func(s *simulation, _ string) { s.moveLeaders() }},
	{"no kafka", 2, func(s *simulation, id string) {
		s.note("%s has no kafka", id)
		s.Wires[id].Set(true)
	}},
	{"stalled kafka", 2, func(s *simulation, id string) {
		s.note("kafka of %s stalls", id)
		s.Wires[id].Stall(true)
	}},
	{"kafka leaders move", 2, func(s *simulation, _ string) {
		s.note("kafka's leaders and coordinators move")
		s.Broker.ShufflePartitionLeaders()
		s.Broker.RehashCoordinators()
	}},
	{"partitions added", 1, (*simulation).addPartitions},
	{"retention", 3, (*simulation).deleteRecords},
	{"compaction", 3, func(s *simulation, _ string) {
		s.note("kafka compacts")
		s.Broker.Compact()
	}},
	{"group errors", 3, (*simulation).failGroup},
	{"fetch errors", 2, (*simulation).failFetch},
	{"no coordinator", 2, (*simulation).loseCoordinator},
	{"broker stops", 2, (*simulation).stopBroker},
	{"clock jumps", 2, (*simulation).jumpClock},
	{"clock far off", 4, (*simulation).misclock},
	{"disk fails", 3, (*simulation).failDisk},
	{"disk full", 2, func(s *simulation, id string) {
		s.note("disk of %s is full", id)
		s.Disks[id].Add(vfs.Rule{Op: vfs.OpWrite, Short: s.Rand.IntN(5000), Err: syscall.ENOSPC})
	}},
	{"disk slow", 2, func(s *simulation, id string) {
		s.note("disk of %s is slow", id)
		s.Disks[id].Add(vfs.Rule{Op: vfs.OpSync, Delay: 2 * time.Second})
	}},
	{"disk hangs", 2, (*simulation).hangDisk},
	{"power cut", 4, (*simulation).cutPower},
	{"node hangs", 3, (*simulation).hangNode},
	{"wipe", 2, (*simulation).wipe},
	{"wipe behind", 1, (*simulation).wipeBehind},
	{"settings change", 4, (*simulation).changeSettings},
	{"upgrade", 2, (*simulation).upgrade},
	{"crash at a point", 6, (*simulation).crashAtPoint},
	{"flush twice", 2, (*simulation).flushTwice},
	{"foreign commit", 1, (*simulation).commitForeign},
	{"slow files", 2, (*simulation).slowFlush},
	{"crash while installing", 3, (*simulation).crashInstalling},
	{"late owner", 2, (*simulation).lateOwner},
	{"offsets jump", 3, (*simulation).jumpOffsets},
	{"truncation", 5, (*simulation).truncateAndWrite},
	{"quorum lost", 5, (*simulation).loseQuorum},
}

func (s *simulation) crash(id string) {
	if s.Nodes[id] == nil {
		return
	}
	blocks := []float64{0, 0.5, 1, s.Rand.Float64()}[s.Rand.IntN(4)]
	entries := []float64{blocks, 0, 1}[s.Rand.IntN(3)]
	s.note("crash %s, %.2f of its blocks and %.2f of its entries survive", id, blocks, entries)
	s.KillApart(id, blocks, entries)
}

// wipe permanently destroys a node's disk. It does so at most once, and only while the others have
// everything, because only the loss of a minority is tolerated.
func (s *simulation) wipe(id string) {
	if s.wiped || s.Nodes[id] == nil || !s.healthyAgain() {
		return
	}
	s.wiped = true
	if s.Rand.IntN(2) == 0 {
		s.slowFlush(id) // members change between a Freeze and its manifest
	}
	s.note("wipe %s", id)
	s.Kill(id, 0)
	s.Disks[id] = clustertest.NewDisk(vfs.NewMem())
	s.boot(id)
}

func (s *simulation) moveLeaders() {
	s.note("leaders move")
	for _, id := range s.IDs() {
		n := s.Nodes[id]
		if n == nil {
			continue
		}
		for _, t := range n.Catalog.Snapshot().Tablets {
			if g := n.Replicas.Group(t.ID); g != nil && g.IsLeader() && s.Rand.IntN(2) == 0 {
				ctx, cancel := context.WithTimeout(context.Background(), time.Second)
				for _, m := range g.Members() {
					if m.Node != id && m.Voter {
						g.TransferLeadership(ctx, m.Node)
						break
					}
				}
				cancel()
			}
		}
	}
}
