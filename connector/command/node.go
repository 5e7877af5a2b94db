package command

// The nyala node list, drain and undrain commands.

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nyala/connector/api"
	"nyala/internal/wait"
)

func (p *program) nodeCommand() *cobra.Command {
	return onlyCommands(&cobra.Command{Use: "node", Short: "List, add, drain, replace and remove nodes"},
		p.nodeListCommand(), p.nodeAddCommand(), p.nodeDrainCommand(), p.nodeUndrainCommand(), p.nodeRemoveCommand(),
		p.nodeReplaceCommand())
}

func (p *program) nodeListCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "list",
		Short: "List the nodes with their replicas and pending moves",
		Long: `Lists all nodes. REPLICAS counts tablet replicas, including sleeping ones. SIZE is their disk usage,
and FREE is the free disk space. CATALOG shows which nodes are voters for the catalog. A quorum of
them must be up. The other nodes keep a copy of the catalog. SCRUBBED is when the node last finished
verifying all its files.`,
		Example: "  nyala node list",
		Args:    arguments(),
	}
	return showing(p, c, "/api/v1/nodes", "print all details as JSON", func(nodes []api.Node) error { return writeNodes(p.stdout, nodes) })
}

func writeNodes(w io.Writer, nodes []api.Node) error {
	g := newGrid("NODE", "STATE", "SINCE", "RACK", ">REPLICAS", ">LEADERS", ">SIZE", ">FREE", ">SCRUBBED", "CATALOG", "IN PROGRESS")
	for _, n := range nodes {
		since, leaders, used, free := "-", count(int64(n.Leaders)), size(n.Bytes), size(n.DiskFree)
		if !n.Since.IsZero() && (n.Withdrawn == nil || n.Draining) { // the catalog does not date a withdrawal
			since = n.Since.UTC().Format(time.RFC3339)
		}
		if n.State == api.StateDown {
			leaders, used, free = "-", "-", "-"
		}
		scrubbed := "-"
		if n.ScrubAgeSeconds > 0 {
			scrubbed = fmt.Sprintf("%.1fh ago", float64(n.ScrubAgeSeconds)/time.Hour.Seconds())
		}
		g.add(n.ID, nodeState(&n), since, dash(n.Rack), count(int64(n.Placed)), leaders, used, free, scrubbed,
			dash(n.Catalog), dash(pendingMoves(&n)))
	}
	return g.write(w)
}

// nodeState returns a short description of a node's state.
func nodeState(n *api.Node) string {
	state := serviceState(n)
	switch {
	case !n.Draining:
		return state
	case state == api.StateUp:
		return "draining"
	}
	return state + ", draining"
}

// serviceState is a node's state, unless it leaves its work to the others.
func serviceState(n *api.Node) string {
	switch {
	case n.Withdrawn == nil:
		return n.State
	case n.Withdrawn.Quarantined:
		return "quarantined"
	}
	return "withdrawn"
}

// pendingMoves describes the replicas that are moving to or from a node.
func pendingMoves(n *api.Node) string {
	var list []string
	if n.Joining > 0 {
		list = append(list, plural(n.Joining, "replica")+" joining")
	}
	if leaving := max(n.Leaving, n.ToMove); leaving > 0 {
		text := plural(leaving, "replica") + " leaving"
		if n.Successor != "" {
			text += " to " + n.Successor
		}
		list = append(list, text)
	}
	return strings.Join(list, ", ")
}

func (p *program) nodeDrainCommand() *cobra.Command {
	var waits bool
	c := &cobra.Command{
		Use:   "drain NODE",
		Short: "Move leadership and replicas off a node",
		Long: `Moves a node's leadership and replicas to other nodes. Replicas that no other node can take stay
where they are. The node gets nothing new until nyala node undrain returns it to service, even after
a restart. Drain a node before its machine is down for more than a moment. The request is rejected
if the other nodes could not continue without it.`,
		Example: "  nyala node drain n2 --wait",
		Args:    arguments("NODE"),
	}
	t := p.target(c)
	c.Flags().BoolVar(&waits, "wait", false, "wait until everything that can move has moved")
	c.RunE = t.withClient(func(ctx context.Context, client *api.Client, args []string) error {
		n, err := changeNode(ctx, client, http.MethodPost, args[0]+"/drain", nil)
		if err != nil {
			return err
		}
		text := fmt.Sprintf("Node %s is being drained. nyala node list shows the progress", n.ID)
		if waits {
			done := func(n *api.Node) bool { return n.Leaders == 0 && n.Catalog != api.CatalogLeads && n.ToMove == 0 }
			if n, err = p.awaitDrained(ctx, client, n, done); err != nil {
				return err
			}
			text = fmt.Sprintf("Node %s is fully drained", n.ID)
			if n.Placed > 0 {
				text = fmt.Sprintf(
					"Node %s no longer leads anything. It keeps %s that no other node can take, but the cluster can run without it",
					n.ID, plural(n.Placed, "replica"))
			}
		}
		_, err = fmt.Fprintf(p.stdout, "%s. nyala node undrain %s returns it to service.\n", text, n.ID)
		return err
	})
	return c
}

func (p *program) nodeUndrainCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "undrain NODE",
		Short:   "Return a drained node to service",
		Long:    "Returns a drained node to service, so that it receives leadership and replicas again.",
		Example: "  nyala node undrain n2",
		Args:    arguments("NODE"),
	}
	t := p.target(c)
	c.RunE = t.withClient(func(ctx context.Context, client *api.Client, args []string) error {
		n, err := changeNode(ctx, client, http.MethodPost, args[0]+"/undrain", nil)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(p.stdout, "Node %s is in service.\n", n.ID)
		return err
	})
	return c
}

// changeNode requests a change to a node and returns the node's new state.
func changeNode(ctx context.Context, client *api.Client, method, path string, query url.Values) (*api.Node, error) {
	n := &api.Node{}
	_, err := call(ctx, client, method, "/api/v1/nodes/"+path, query, n)
	return n, err
}

// drainPoll is the interval at which a waiting command checks the progress of a drain.
const drainPoll = time.Second

// awaitDrained waits until done reports true for a draining node, and returns the node's final
// state. It prints what the cluster is waiting for.
func (p *program) awaitDrained(ctx context.Context, client *api.Client, n *api.Node, done func(*api.Node) bool) (*api.Node, error) {
	printed := map[string]bool{}
	for pause := time.Duration(0); !done(n); pause = drainPoll {
		p.showProgress("%s and %s left ", plural(n.Leaders, "leader"), plural(max(n.Placed, n.ToMove), "replica"))
		wait.Sleep(ctx, pause)
		var s api.Status
		if _, err := getStatus(ctx, client, api.TabletsNone, &s); err != nil {
			return nil, err
		}
		for _, what := range s.Healing.Waits {
			if !printed[what] {
				printed[what] = true
				p.showProgress("")
				fmt.Fprintln(p.stderr, what)
			}
		}
		i := slices.IndexFunc(s.Nodes, func(now api.Node) bool { return now.ID == n.ID })
		if i < 0 || !s.Nodes[i].Draining {
			return nil, fmt.Errorf("node %s is no longer being drained: the drain was cancelled", n.ID)
		}
		n = &s.Nodes[i]
	}
	p.showProgress("")
	return n, nil
}
