package node

// Connects rebuilds to the node.

import (
	"nyala/connector/internal/job/rebuild"
	"nyala/ingest"
)

func (n *Node) newRebuilder() *rebuild.Rebuilder {
	return &rebuild.Rebuilder{
		System: n.System, Reader: n.Reader, Logger: n.log, Acquire: n.acquire, Release: n.Tablets.Budget().Release,
		Writer:        ingest.TableWriter{Router: n.Router, Write: n.Router.WriteRows, EntryRows: n.options.EntryRows},
		FinishReplays: n.Replayer.Finish, BatchRows: n.options.EntryRows, Reached: n.options.Reached,
	}
}
