// Package peer sends requests to other nodes of the cluster, as small calls over the connections
// of the log, or as HTTP.
package peer
