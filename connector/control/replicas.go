package control

// Changes of a table's replica count, which wait until all nodes agree.

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/store/schema"
)

// clusterReplicas returns cluster.replicas of a node's file, which the system tables follow.
func clusterReplicas(l api.Local) (int, bool) {
	n := l.Copies[schema.DeadLettersTable]
	return n, n > 0
}

// haveReplicas reports whether all nodes want the table's new replica count.
func (n Nodes) haveReplicas(c catalog.SetReplicas) bool {
	return n.AllHave(func(l api.Local) bool {
		return cmp.Or(l.Copies[c.Table], l.Copies[schema.DeadLettersTable]) == c.Replicas && !(l.FewSeeds && c.Replicas == 1)
	})
}

// mayCreate reports whether a new table's replica count rests on more than the leader's file. The
// system tables do not wait, because no node is ready without them.
func (n Nodes) mayCreate(c catalog.CreateTable) bool {
	counts, _ := distinct(n, clusterReplicas, strconv.Itoa)
	return len(counts) <= 1 || (&catalog.Table{TableSpec: c.Spec}).IsSystem()
}

// planLeftOut lets the tables that the definition lacks, such as the one from before a rebuild, grow
// with the system tables.
func planLeftOut(w catalog.Wanted, view *catalog.Snapshot) (commands []catalog.Command) {
	index := func(table string) int {
		return slices.IndexFunc(w.Tables, func(spec catalog.TableSpec) bool { return spec.Name == table })
	}
	system, exists := view.Table(schema.DeadLettersTable)
	i := index(schema.DeadLettersTable)
	if !exists || i < 0 || w.Tables[i].Replicas <= system.Replicas {
		return nil
	}
	for _, t := range view.Tables {
		if t.Replicas == system.Replicas && index(t.Name) < 0 && !catalog.IsHidden(t.Name) {
			commands = append(commands, catalog.SetReplicas{Table: t.Name, Replicas: w.Tables[i].Replicas})
		}
	}
	return commands
}

// afterLeftOut holds back the new count of the system table by which planLeftOut finds its tables,
// until it finds none. Proposing its commands first is not enough, because they may fail.
func afterLeftOut(leftOut, commands []catalog.Command) []catalog.Command {
	return slices.DeleteFunc(commands, func(c catalog.Command) bool {
		set, ok := c.(catalog.SetReplicas)
		return ok && set.Table == schema.DeadLettersTable && len(leftOut) > 0
	})
}

// ReplicasWait explains why a table does not have its configured replica count. It returns "" if it
// does, or if only the catalog's format prevents that.
func (n Nodes) ReplicasWait(view *catalog.Snapshot, t *catalog.Table) string {
	values, which := distinct(n, func(l api.Local) (int, bool) { return l.Copies[t.Name], l.Copies[t.Name] > 0 }, strconv.Itoa)
	switch {
	case len(values) == 0 || len(values) == 1 && values[0] == t.Replicas:
		return ""
	case len(values) > 1:
		return fmt.Sprintf("`replicas` differs between the nodes (%s): it keeps %d until all have the same configuration",
			which, t.Replicas)
	case values[0] == 1 && slices.ContainsFunc(n.Names, func(name string) bool { return n.Said[name].FewSeeds }):
		return fmt.Sprintf("it keeps %d replicas, because a file with fewer than three nodes implies cluster.replicas: 1: "+
			"list at least three in cluster.nodes", t.Replicas)
	case values[0] > len(view.Nodes):
		return fmt.Sprintf("it keeps its number of replicas, %d, until %d nodes have joined; there are %d",
			t.Replicas, values[0], len(view.Nodes))
	}
	return fmt.Sprintf("it has %d replicas, and will soon have %d", t.Replicas, values[0])
}
