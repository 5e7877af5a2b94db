package control

// How many replicas tables want: what waits until all nodes know of it.

import (
	"fmt"
	"strings"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// haveReplicas tells whether all nodes have the table's number of replicas in their files.
func (n Nodes) haveReplicas(c catalog.SetReplicas) bool {
	return n.allHave(func(l api.Local) bool { return l.Copies[c.Table] == c.Replicas })
}

// ReplicasWait says why a table does not have the number of replicas that the files of the nodes ask
// for. It is "" when it does, and while only the format of the catalog keeps it from that.
func (n Nodes) ReplicasWait(view *catalog.Snapshot, t *catalog.Table) string {
	var values []int
	nodes := map[int][]string{}
	for _, name := range n.up() {
		if v := n.Said[name].Copies[t.Name]; v > 0 { // else its file does not have the table
			if nodes[v] == nil {
				values = append(values, v)
			}
			nodes[v] = append(nodes[v], name)
		}
	}
	switch {
	case len(values) == 0 || len(values) == 1 && values[0] == t.Replicas:
		return ""
	case len(values) > 1:
		var each []string
		for _, v := range values {
			each = append(each, fmt.Sprintf("%d on %s", v, strings.Join(nodes[v], ", ")))
		}
		return fmt.Sprintf("`replicas` differs between the nodes (%s): it keeps %d until all have the same configuration", strings.Join(each, "; "), t.Replicas)
	case values[0] > len(view.Nodes):
		return fmt.Sprintf("it keeps its number of replicas, %d, until %d nodes have joined; there are %d", t.Replicas, values[0], len(view.Nodes))
	}
	return fmt.Sprintf("it has %d replicas, and soon %d", t.Replicas, values[0])
}
