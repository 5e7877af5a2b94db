// Package status reports the state of a node and of its cluster, as the status and as metrics.
// [Local] describes one node. [Cluster] queries the Local of every node and merges the responses.
// Each check reports a finding with its cause, and problems.go folds those into one reason a cause.
// A feature adds its own reports, checks and metrics through a [Source].
//
// Nothing here changes the cluster, and no goroutine outlives a request.
package status
