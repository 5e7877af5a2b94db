package node

// The voters of a new cluster's catalog.

import (
	"cmp"
	"slices"

	"nyala/configs"
	"nyala/raftlog"
)

// systemVotersMin is the number of voters that the system group has even if tables have fewer replicas.
const systemVotersMin = 3

// systemVoters returns the number of voters in a new cluster's system group, which is odd.
func systemVoters(c *configs.Config) int {
	if len(c.Cluster.Nodes) < systemVotersMin {
		return 1
	}
	return max(systemVotersMin, c.Cluster.Replicas)
}

// founder is a node of a cluster that is being created.
type founder struct{ node, incarnation, rack string }

// spreadVoters chooses up to count voters. Each is the first node in a rack with the fewest so far. So
// the first node, which creates the group, always votes.
func spreadVoters(nodes []founder, count int) (voters []raftlog.Member) {
	left, inRack := slices.Clone(nodes), map[string]int{}
	for range min(count, len(nodes)) {
		next := slices.MinFunc(left, func(a, b founder) int { return cmp.Compare(inRack[a.rack], inRack[b.rack]) })
		left = slices.DeleteFunc(left, func(f founder) bool { return f == next })
		voters = append(voters, raftlog.Member{Node: next.node, Incarnation: next.incarnation, Voter: true})
		if next.rack != "" {
			inRack[next.rack]++
		}
	}
	return voters
}
