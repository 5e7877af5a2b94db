package clustertest

// Racks.

import (
	"slices"
	"strings"
)

// SetRacks gives each node a rack for its next start: a letter, or - for none.
func (c *Cluster) SetRacks(racks string) {
	file := *c.Config
	file.Cluster.Nodes = slices.Clone(file.Cluster.Nodes)
	for i := range file.Cluster.Nodes {
		file.Cluster.Nodes[i].Rack = strings.Trim(racks[i:i+1], "-")
	}
	c.Config = &file
}
