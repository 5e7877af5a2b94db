// Package diskspace monitors the free space on a node's disks, and checks it before a job. The node
// runs [Monitor.Watch].
package diskspace
