package connector

// What a program outside of this directory needs to run a node.

import (
	"nyala/configs"
	"nyala/connector/internal/connectors"
	"nyala/connector/internal/node"
	"nyala/ingest"
)

type (
	// Options configure a node.
	Options = node.Options
	// FlushOptions is the type of Options.Flush.
	FlushOptions = node.FlushOptions
	// Node is a running node.
	Node = node.Node
)

// ErrRemoved stops a node that a user has removed.
var ErrRemoved = node.ErrRemoved

// Start opens a node and starts joining its cluster in the background.
func Start(o Options) (*Node, error) { return node.Start(o) }

// MemoryLimit returns the garbage collector's limit (GOMEMLIMIT) for a node with the given memory.
func MemoryLimit(memory int64) int64 { return node.MemoryLimit(memory) }

// KafkaOf returns the options with which the named command connects to a configuration's Kafka and
// schema registry.
func KafkaOf(c *configs.Config, command string) (ingest.Kafka, error) {
	return connectors.KafkaOf(c, command)
}
