package command

// Detects changes of cluster.nodes where nobody can send SIGHUP, as in a Kubernetes pod.

import (
	"bytes"
	"os"
	"slices"
	"time"

	"nyala/configs"
)

const watchInterval = 2 * time.Second

// nodesWatcher polls a configuration file. Other changes do not count, so that they still reach one node
// at a time.
type nodesWatcher struct {
	path  string
	load  func() (*configs.Config, error)
	text  []byte // at the last poll
	nodes []configs.ClusterNode
}

// changed reports whether the file is valid, and lists other nodes than before.
func (w *nodesWatcher) changed() (bool, error) {
	text, err := os.ReadFile(w.path)
	if bytes.Equal(text, w.text) {
		return false, nil
	}
	w.text = text
	if err != nil {
		return false, err
	}
	c, err := w.load()
	if err != nil || slices.Equal(c.Cluster.Nodes, w.nodes) {
		return false, err
	}
	w.nodes = c.Cluster.Nodes
	return true, nil
}
