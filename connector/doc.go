// Package connector runs a node. A node opens a data directory, joins its cluster, runs the replicas
// that the catalog assigns to it, and feeds them from Kafka. It serves reads, and exposes all of this
// over HTTP.
//
// Package nyala/connector/internal/node implements it, and describes the data directory. Of the names
// here, only Start and Options.Manual are promised to other programs.
package connector
