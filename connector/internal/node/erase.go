package node

// Connects deletes and purges to the node.

import (
	"nyala/configs"
	"nyala/connector/internal/erase"
)

func (n *Node) newEraser() *erase.Server {
	return &erase.Server{
		System: n.System, Reader: n.Reader, Scheduler: n.scheduler, Peers: n.Peers, Runner: n.Jobs, Nodes: n.Cluster.Nodes,
		Config: func() *configs.Config { return n.Definition.Now().Config }, Times: n.Clocks.Times, WriteRows: n.Router.WriteRows,
		Replicas: n.Replicas, Logger: n.log,
	}
}
