package sequences_test

// The steps that add and remove a node, and fill its disk.

import (
	"errors"
	"net/http"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/store/vfs"
)

// swapNode moves the replicas of n2 to a new node, or moves them back and removes that node.
func (c *cluster) swapNode() {
	if c.Nodes["n4"] == nil {
		c.Seeds, c.Disks["n4"] = 3, clustertest.NewDisk(vfs.NewMem())
		c.useMachines(4)
		check(c.Add("n1", c.machines[3]))
		c.Start("n4")
		c.awaitReady()
		c.empty("n2")
		return
	}
	c.call(http.MethodPost, "nodes/n2/undrain", "", nil)
	c.empty("n4")
	c.call(http.MethodDelete, "nodes/n4", "", nil)
	c.await("n4 exits", func() bool { return errors.Is(c.Nodes["n4"].Err(), node.ErrRemoved) })
	c.Kill("n4", 1)
	c.useMachines(3)
}

// fillDisk makes n3 give up its partitions and leaderships, and lets it return.
func (c *cluster) fillDisk() {
	c.Occupy("n3", 92)
	c.await("n3 has left its work", func() bool { return !c.view().IsEligible("n3") && len(c.Nodes["n3"].Connectors.All()) == 0 })
	c.Occupy("n3", 10)
	c.await("n3 is eligible", func() bool { return c.view().IsEligible("n3") })
}

func (c *cluster) useMachines(count int) {
	file := *c.Config
	file.Cluster.Nodes = c.machines[:count:count]
	c.Config = &file
}

func (c *cluster) empty(id string) {
	c.await("the nodes are up", func() bool {
		return !slices.ContainsFunc(c.view().Nodes, func(n *catalog.Node) bool { return n.State != catalog.NodeUp })
	})
	c.call(http.MethodPost, "nodes/"+id+"/drain", "", nil)
	c.await(id+" is empty", func() bool {
		n, _ := c.view().Node(id)
		return len(c.view().ReplicasOn(n.Member())) == 0
	})
	c.awaitReady()
}
