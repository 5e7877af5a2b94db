package control

// Changes of a table's replica count, which wait until all nodes agree.

import (
	"fmt"
	"strings"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// haveReplicas reports whether all nodes' configuration files have the table's new replica count.
func (n Nodes) haveReplicas(c catalog.SetReplicas) bool {
	return n.allHave(func(l api.Local) bool { return l.Copies[c.Table] == c.Replicas })
}

// ReplicasWait explains why a table does not have its configured replica count. It returns "" if it
// does, or if only the catalog's format prevents that.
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
	return fmt.Sprintf("it has %d replicas, and will soon have %d", t.Replicas, values[0])
}
