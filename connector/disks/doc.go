// Package disks distributes a node's tablets across its disks, and detects disk failures.
//
// Each tablet is stored entirely on one disk. The log and the catalog stay in the data directory. A
// failed disk therefore loses only committed state, which other replicas also have. Its tablets are
// re-replicated to the other disks, and keep their logs and votes.
//
// # Files
//
//	DATA/disks.json      {"format": 1, "working": {DISK: true or false}}: each disk that was ever used.
//	                     False means that the node ran without it, so its tablets may be stale.
//	                     A node that never had disks has no such file
//	DISK/owner           one line: cluster, node and incarnation
//	DISK/LOCK            locked during startup; empty
//	DISK/probe           written and synced, to check that the disk works
//	DISK/tablets/ID/     a tablet (package store)
//
// # Goroutines and locks
//
// Set.Watch runs one goroutine per disk, and waits for them. Set.mu is never held across I/O.
package disks
