// Package connector runs a node, and checks the files of a stopped one. A node opens a data
// directory, joins its cluster, runs the replicas that the catalog assigns to it, and feeds them
// from Kafka. It serves reads, and exposes all of this over HTTP.
//
// This package has only the names that are promised to other programs. Package
// nyala/connector/internal/node implements them, and describes the data directory.
package connector
