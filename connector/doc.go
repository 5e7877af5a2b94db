// Package connector is the node that a user runs: it opens a data directory, joins the system group
// that holds the catalog, runs the replicas that the catalog places here, feeds them from Kafka,
// answers reads on any of them, and shows all of it over HTTP.
//
// # A data directory
//
//	node.json                                   whose it is
//	LOCK                                        locked by the running process; empty
//	catalog/catalog                             the catalog (package catalog)
//	catalog/catalog.damaged                     one that could not be read; another node's took its place
//	wal/00000001.wal ...                        the log of all groups (package wal)
//	tablets/16/manifest                         tablet 16: what exists (package store)
//	tablets/16/0000000000000030.parquet, .keys  rows and keys of one flush (package rowset)
//	tablets/16/*.flush.*, *.fetch.*, *.fetch    files on their way: of a flush, or from another replica
//	tablets/16/*.mend                           from another replica, in place of a damaged file
//	tablets/16.spare/                           files of a replica that was given away while the node was down
//	disks.json                                  other disks with tablets (package disks)
//
// A file of a tablet that its manifest does not name is deleted when the tablet is opened.
//
// node.json is one line of JSON. It is written before anything else, and never changed.
//
//	format       1
//	cluster      the cluster's name
//	node         the node's id
//	incarnation  8 hex digits, random: a directory that was lost comes back with others
//	checksum     CRC-32C of the other four, 8 hex digits
package connector
