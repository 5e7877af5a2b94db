package status

// What a node reports about its way to find the others.

import (
	"slices"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// seedsMin is the length of cluster.nodes from which cluster.replicas can be more than one.
const seedsMin = 3

func (n *Local) reportDirectory(out *api.Local) {
	out.Notes = append(out.Notes, n.Resolver.Notes()...)
	members := n.catalog.Snapshot().Nodes
	out.FewSeeds = len(n.Nodes.File()) < seedsMin && len(members) >= seedsMin
	isSeed := func(m *catalog.Node) bool {
		_, listed := n.Nodes.InFile(m.Name)
		return listed && m.Name != n.Self.ID
	}
	if len(members) > 1 && !slices.ContainsFunc(members, isSeed) {
		out.FileNotes = append(out.FileNotes, "cluster.nodes lists no other node of the cluster, so after the loss of its disk "+
			"the node would not rejoin, or would create a new cluster: list some, and reload the file")
	}
}
