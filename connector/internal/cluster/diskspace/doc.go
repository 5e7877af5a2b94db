// Package diskspace monitors the free space on a node's disks. The node runs [Monitor.Watch].
package diskspace
