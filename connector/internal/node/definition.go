package node

// Runs the connectors and exports of the definition, and reloads the node's file.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/internal/cluster/replicas"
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
	n.background(n.cleaner.AwaitClean)
	n.background(n.Jobs.Run)
	n.forEachKafka(n.creator.Run)
	var logged []string
	for ctx.Err() == nil {
		view := n.Catalog.Snapshot()
		running, revision := n.Definition.At(view), view.Definition.Newest().Number
		reasons := slices.Concat(running.Errors, running.Notes)
		for _, why := range reasons {
			if !slices.Contains(logged, why) {
				n.log.Warn("definition not applied", "reason", why)
			}
		}
		logged = reasons
		n.scheduler.SetExports(running.Exports)
		if allRunning := n.Connectors.reconcile(ctx, view, running.Definition); allRunning {
			if previous := n.Local.Revision.Swap(revision); previous != revision {
				n.log.Info("definition running", "revision", revision, "from_file", running.Definition == running.File)
			}
		}
		view.Pace(ctx)
		view.AwaitChange(ctx, replicas.ReconcileInterval)
	}
	n.Connectors.stop(ctx) // immediately, since ctx is done
}

// unread implements ingest.Options.Unread. It follows the definition, in which other tables and
// connectors may change while this connector runs.
func (n *Node) unread(c configs.Connector) func(topic string) string {
	if c.Watches == "" {
		return nil
	}
	var mu sync.Mutex
	var of *configs.Config
	var why func(string) string
	return func(topic string) string {
		now := n.Definition.Now().Config
		mu.Lock()
		defer mu.Unlock()
		if now != of {
			of, why = now, now.Unread(c)
		}
		return why(topic)
	}
}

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
	running := n.fixedPart(n.options.Config)
	running.KafkaClusters = n.Definition.Now().Config.KafkaClusters
	if keys := strings.Join(running.NeedRestart(n.fixedPart(file)), ", "); keys != "" {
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
	next.KafkaClusters = map[string]*configs.Kafka{}
	maps.Copy(next.KafkaClusters, file.KafkaClusters)
	maps.Copy(next.KafkaClusters, n.Definition.Now().Config.KafkaClusters) // connectors may be using these
	next.Cluster.Replicas, next.Cluster.Nodes = file.Cluster.Replicas, slices.Clone(file.Cluster.Nodes)
	own := slices.IndexFunc(next.Cluster.Nodes, func(o configs.ClusterNode) bool { return o.ID == n.self.ID })
	if own < 0 {
		return fmt.Errorf("cluster.nodes does not list this node, %s", n.self.ID)
	}
	next.Cluster.Nodes[own] = n.self
	if err := n.Definition.SetFile(next); err != nil {
		return err
	}
	n.Directory.SetFile(next.Cluster.Nodes)
	return nil
}

// fixedPart returns a file without the parts of the cluster section that useFile applies.
func (n *Node) fixedPart(file *configs.Config) *configs.Config {
	out, id := *file, n.self.ID
	out.Cluster.Nodes = slices.DeleteFunc(slices.Clone(file.Cluster.Nodes), func(o configs.ClusterNode) bool { return o.ID != id })
	out.Cluster.Replicas, out.Cluster.Disks = 0, map[string][]string{id: file.Cluster.Disks[id]}
	return &out
}
