// Package peer sends requests to other nodes of the cluster, over their peer ports.
package peer
