package node

// Runs the connectors and exports of the definition, and reloads the node's file.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nyala/configs"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/status"
	"nyala/internal/wait"
)

// runDefinition starts, changes and stops connectors and exports until ctx is done. It first waits
// for the catalog to catch up, because a node that was down must not run an outdated revision.
func (n *Node) runDefinition(ctx context.Context) {
	_ = wait.Retry(ctx, 10*time.Millisecond, time.Second, func() error { // it fails only when ctx is done
		ctx, cancel := context.WithTimeout(ctx, n.System.Timeout())
		defer cancel()
		_, err := n.System.Barrier(ctx, 0)
		return err
	})
	n.background(n.Runner.Run)
	n.startLoops(feature.CaughtUp)
	var logged []string
	for ctx.Err() == nil {
		view := n.Catalog.Snapshot()
		running, revision := n.Definition.At(view), view.Definition.Newest().Number
		reasons := slices.Concat(running.Errors, running.Notes)
		for _, why := range reasons {
			if !slices.Contains(logged, why) {
				n.Logger.Warn("definition not applied", "reason", why)
			}
		}
		logged = reasons
		for _, p := range n.parts {
			if p.FollowDefinition != nil {
				p.FollowDefinition(running)
			}
		}
		if allRunning := n.Connectors.Reconcile(ctx, view, running); allRunning {
			if previous := n.Local.Revision.Swap(revision); previous != revision {
				n.Logger.Info("definition running", "revision", revision, "from_file", running.Definition == running.File)
			}
		}
		view.Pace(ctx)
		view.AwaitChange(ctx, replicas.ReconcileInterval)
	}
	n.Connectors.Stop(ctx) // immediately, since ctx is done
}

// Reload replaces the node's file with the one that load returns. The definition, dead_letters,
// node.destinations, cluster.replicas and the other nodes in cluster.nodes take effect as they would
// after a restart. The log level is the caller's.
// Certificates and tokens are read again. Other changed settings are reported in the log and the
// status as needing a restart.
//
// After an error, the node continues with its previous file, and the status is unhealthy until a
// reload succeeds. Calls must not overlap.
func (n *Node) Reload(load func() (*configs.Config, error)) error {
	n.Guard.Reload(n.Context)
	file, err := load()
	if err == nil {
		err = n.useFile(file)
	}
	if err != nil {
		why := err.Error()
		if faults, ok := errors.AsType[configs.Faults](err); ok {
			why, _, _ = strings.Cut(faults[0].Error(), "\n")
		}
		n.Logger.Error("configuration not reloaded", "error", why)
		n.Local.Reloaded.Store(&status.Reloaded{
			Errors: []string{fmt.Sprintf("its configuration file was not reloaded, and a restart would fail: %s", why)},
		})
		return err
	}
	var outcome status.Reloaded
	running := n.fixedPart(n.options.Config)
	running.KafkaClusters = n.Definition.Now().Config.KafkaClusters
	if keys := strings.Join(running.NeedRestart(n.fixedPart(file)), ", "); keys != "" {
		n.Logger.Warn("changed settings need a restart", "settings", keys)
		outcome.Notes = []string{"the change of " + keys + " takes effect only after a restart"}
	}
	n.Local.Reloaded.Store(&outcome)
	n.Logger.Info("configuration reloaded")
	return nil
}

// useFile applies the parts of a file that need no restart.
func (n *Node) useFile(file *configs.Config) error {
	if name := n.options.Config.Cluster.Name; file.Cluster.Name != name {
		return fmt.Errorf("it is for cluster %s, but the node belongs to %s", file.Cluster.Name, name)
	}
	next := n.options.Config.WithDefinition(file)
	next.Destinations, next.DeadLetters = file.Destinations, file.DeadLetters
	next.KafkaClusters = map[string]*configs.Kafka{}
	maps.Copy(next.KafkaClusters, file.KafkaClusters)
	maps.Copy(next.KafkaClusters, n.Definition.Now().Config.KafkaClusters) // connectors may be using these
	next.Cluster.Replicas, next.Cluster.Nodes = file.Cluster.Replicas, slices.Clone(file.Cluster.Nodes)
	own := slices.IndexFunc(next.Cluster.Nodes, func(o configs.ClusterNode) bool { return o.ID == n.Self.ID })
	if own < 0 {
		return fmt.Errorf("cluster.nodes does not list this node, %s", n.Self.ID)
	}
	next.Cluster.Nodes[own] = n.Self
	if err := n.Definition.SetFile(next); err != nil {
		return err
	}
	n.Directory.SetFile(next.Cluster.Nodes)
	return nil
}

// fixedPart returns a file without the parts of the cluster section that useFile applies.
func (n *Node) fixedPart(file *configs.Config) *configs.Config {
	out, id := *file, n.Self.ID
	out.Cluster.Nodes = slices.DeleteFunc(slices.Clone(file.Cluster.Nodes), func(o configs.ClusterNode) bool { return o.ID != id })
	out.Cluster.Replicas, out.Cluster.Disks = 0, map[string][]string{id: file.Cluster.Disks[id]}
	return &out
}
