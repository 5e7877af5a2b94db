package clustertest

// A second cluster that is started from copies of the disks.

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/configs"
)

// SnapshotDisks returns copies of all disks, with everything that was written to them.
func (c *Cluster) SnapshotDisks() map[string]*Disk {
	disks := map[string]*Disk{}
	for _, id := range c.IDs() {
		disks[id] = NewDisk(c.Disks[id].Mem.Snapshot())
	}
	return disks
}

// Copy returns a cluster with copies of the disks, whose nodes must be stopped. It has its own network and
// Kafka, and may use only the destination of cold ranges. No node is started yet.
func (c *Cluster) Copy() *Cluster {
	other := NewOf(c.T, len(c.IDs()), c.Config.Cluster.Replicas, c.Seed+1, Config, kfake.NumBrokers(1), kfake.Ports(9092))
	other.Config = c.Config.WithDefinition(&configs.Config{})
	other.Config.Destinations = []configs.Destination{{To: ColdTo}}

	other.Disks, other.Clocks = c.SnapshotDisks(), maps.Clone(c.Clocks)
	other.Shared, other.Security = c.Shared, c.Security
	other.Timings, other.SleepAfter, other.Segment = c.Timings, c.SleepAfter, c.Segment
	return other
}

// Readdress gives nodes other peer addresses from their next start on.
func (c *Cluster) Readdress(ids ...string) {
	next := *c.Config
	next.Cluster.Nodes = slices.Clone(next.Cluster.Nodes)
	for i, n := range next.Cluster.Nodes {
		if slices.Contains(ids, n.ID) {
			next.Cluster.Nodes[i].Peer = strings.Replace(n.Peer, ":7401", ":7402", 1)
		}
	}
	c.Config = &next
}
