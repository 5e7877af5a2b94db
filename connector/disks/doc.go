// Package disks spreads the tablets of a node over its disks, and notices a disk that fails.
//
// A tablet lies on one disk, whole. The log and the catalog stay in the data directory. So a disk
// that fails takes only committed state, which other replicas have too: its tablets are copied to the
// other disks, and keep their logs and votes.
//
// # Files
//
//	DATA/disks.json      {"format": 1, "working": {DISK: true or false}}: each disk that was ever used.
//	                     False says that the node ran without it, so its tablets may be out of date.
//	                     A node that never had disks has no such file
//	DISK/owner           one line: cluster, node and incarnation
//	DISK/LOCK            locked during the start; empty
//	DISK/probe           written and synced, to see that the disk works
//	DISK/tablets/ID/     a tablet (package store)
//
// # Goroutines and locks
//
// Set.Watch runs one goroutine for each disk. It waits for them. Set.mu is never
// held across I/O.
package disks
