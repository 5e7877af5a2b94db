package control

// What the nodes report for jobs.

import (
	"nyala/connector/api"
	"nyala/connector/catalog"
)

// List returns each node's report of itself, in the order of Names.
func (n Nodes) List() (list []api.Node) {
	for _, name := range n.Names {
		node := n.Said[name].Node
		node.ID = name
		list = append(list, node)
	}
	return list
}

// RunningJobs returns the jobs whose current step is counted. It omits the runs that the catalog has
// replaced, such as a former leader's.
func (n Nodes) RunningJobs(view *catalog.Snapshot) (list []api.Job) {
	for _, name := range n.Names {
		for _, j := range n.Said[name].Jobs {
			if recorded, ok := view.Job(j.ID); j.Progress != nil && (!ok || recorded.Node.Node == name) {
				list = append(list, j)
			}
		}
	}
	return list
}

// RemainingSeconds returns the longest estimate among the jobs of a kind. It is 0, which means unknown,
// unless the expected number of jobs have one.
func (n Nodes) RemainingSeconds(view *catalog.Snapshot, kind catalog.JobKind, expected int) (seconds int64) {
	for _, j := range n.RunningJobs(view) {
		if j.Kind == string(kind) && j.Progress.RemainingSeconds > 0 {
			seconds, expected = max(seconds, j.Progress.RemainingSeconds), expected-1
		}
	}
	if expected > 0 {
		return 0
	}
	return seconds
}
