package node

// Reloading the node's file while it runs.

import (
	"errors"
	"fmt"
	"strings"

	"nyala/configs"
	"nyala/connector/internal/status"
)

// Reload implements connector.Node.Reload, which documents it.
func (n *Node) Reload(load func() (*configs.Config, error)) error {
	n.guard.Reload(n.Context)
	file, err := load()
	if err == nil {
		err = n.useFile(file)
	}
	if err != nil {
		why := err.Error()
		if faults, ok := errors.AsType[configs.Faults](err); ok {
			why, _, _ = strings.Cut(faults[0].Error(), "\n")
		}
		n.log.Error("configuration not reloaded", "error", why)
		n.Local.Reloaded.Store(&status.Reloaded{
			Errors: []string{fmt.Sprintf("its configuration file was not reloaded, and a restart would fail: %s", why)},
		})
		return err
	}
	var outcome status.Reloaded
	if keys := strings.Join(n.options.Config.NeedRestart(file), ", "); keys != "" {
		n.log.Warn("changed settings need a restart", "settings", keys)
		outcome.Notes = []string{"the change of " + keys + " takes effect only after a restart"}
	}
	n.Local.Reloaded.Store(&outcome)
	n.log.Info("configuration reloaded")
	return nil
}

// useFile applies the parts of a file that need no restart.
func (n *Node) useFile(file *configs.Config) error {
	if name := n.options.Config.Cluster.Name; file.Cluster.Name != name {
		return fmt.Errorf("it is for cluster %s, but the node belongs to %s", file.Cluster.Name, name)
	}
	next := n.options.Config.WithDefinition(file)
	next.Destinations, next.DeadLetters = file.Destinations, file.DeadLetters
	return n.Definition.SetFile(next)
}
