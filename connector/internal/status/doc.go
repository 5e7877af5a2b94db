// Package status reports the state of a node and of its cluster, as the status and as metrics.
// [Local] describes one node. [Cluster] queries the Local of every node and merges the responses.
// Neither changes anything, and no goroutine outlives a request.
package status
