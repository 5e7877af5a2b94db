// Package node implements a node. It opens a data directory, joins the system group that
// stores the catalog, runs the replicas that the catalog assigns to the node, and feeds them from
// Kafka. It serves reads, and exposes all of this over HTTP.
//
// # Parts and goroutines
//
// [Start] creates every component in node.go and assemble.go, and passes it its dependencies. Most
// components are packages beside this one. Each long-running one gets a goroutine, from Start, or
// from join as soon as it can run. [Node.Close] waits for all of them.
//
// Backups, rebuilds and the other features are listed in features.go. Each has its routes, jobs, status
// and tests in its own package, as package feature explains.
//
// # The data directory
//
//	node.json                                   the directory's identity
//	addresses.json                              the nodes' last IP addresses (package directory)
//	LOCK                                        locked by the running process; empty
//	catalog/catalog                             the catalog (package catalog)
//	catalog/catalog.damaged                     an unreadable catalog, replaced by another node's
//	wal/00000001.wal ..., wal/index             the log of all groups (package wal)
//	tablets/16/manifest                         the list of tablet 16's files (package store)
//	tablets/16/0000000000000030.parquet, .keys  rows and keys of one flush (package rowset)
//	tablets/16/*.flush.*, *.fetch.*, *.fetch    files of a flush or a copy that is in progress
//	tablets/16/*.mend                           another replica's copy of a corrupt file
//	tablets/16.spare/                           files of a replica that was reassigned while the node was down
//	engines/*.listings                          a cache of the files of sleeping tablets (package live)
//	disks.json                                  other disks with tablets (package disks)
//
// When a tablet is opened, any of its files that its manifest does not list is deleted.
//
// node.json is a single line of JSON. It is written before any other file, and never modified.
//
//	format       1
//	cluster      the cluster's name
//	node         the node's id
//	incarnation  8 random hex digits, which change if the directory is lost and recreated
//	checksum     CRC-32C of the other four, 8 hex digits
package node
