package node

// Connects backups and restores to the node.

import (
	"os"

	exportplace "nyala/connector/export/place"
	"nyala/connector/internal/cluster/definition"
	"nyala/connector/internal/job/backup"
	"nyala/connector/internal/job/restore"
	"nyala/ingest"
)

// newBackups uses the node's own file system, so a backup is as private as the data directory.
func (n *Node) newBackups() (*backup.Service, *restore.Service) {
	o := backup.Options{
		System: n.System, Runner: n.Jobs, Replicas: n.Replicas, Peers: n.Peers, Definition: n.Definition, Now: n.Clocks.Now, Logger: n.log,
		Places: exportplace.Options{FS: n.options.FS, Env: os.LookupEnv}, Reached: n.options.Reached, Times: n.Clocks.Times,
	}
	return backup.New(o), &restore.Service{
		Options: o, Changes: &definition.Server{Keeper: n.Definition, System: n.System, Nodes: n.Cluster.Nodes, Logger: n.log},
		OptionsOf: n.ConnectorOptions, Writer: ingest.TableWriter{Router: n.Router, Write: n.Router.WriteRows},
		Acquire: n.acquire, Release: n.Tablets.Budget().Release,
	}
}
