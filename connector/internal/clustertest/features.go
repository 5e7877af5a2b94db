package clustertest

// The features of a node, for tests that call them without HTTP.

import (
	"nyala/connector/internal/cluster/seek"
	"nyala/connector/internal/cluster/tabletwork"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/job/backup"
	"nyala/connector/internal/job/erase"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/job/verification"
	"nyala/connector/internal/node"
)

// Seeker returns a node's feature of package seek.
func Seeker(n *node.Node) *seek.Server { return feature.Find[*seek.Server](n.Features) }

// Replayer returns a node's feature of package replay.
func Replayer(n *node.Node) *replay.Replayer { return feature.Find[*replay.Replayer](n.Features) }

// Backups returns a node's feature of package backup.
func Backups(n *node.Node) *backup.Service { return feature.Find[*backup.Service](n.Features) }

// Eraser returns a node's feature of package erase.
func Eraser(n *node.Node) *erase.Server { return feature.Find[*erase.Server](n.Features) }

// Verifier returns a node's feature of package verification.
func Verifier(n *node.Node) *verification.Service {
	return feature.Find[*verification.Service](n.Features)
}

// TabletWork returns a node's feature of package tabletwork.
func TabletWork(n *node.Node) *tabletwork.Service {
	return feature.Find[*tabletwork.Service](n.Features)
}
