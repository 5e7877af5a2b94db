package command

// Nyala node list, nyala node drain, nyala node undrain.

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nyala/connector/api"
	"nyala/connector/wait"
)

func (p *program) nodeCommand() *cobra.Command {
	return onlyCommands(&cobra.Command{Use: "node", Short: "Nodes: what they carry; drain, replace and remove them"},
		p.nodeListCommand(), p.nodeDrainCommand(), p.nodeUndrainCommand(), p.nodeRemoveCommand(), p.nodeReplaceCommand())
}

func (p *program) nodeListCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "list",
		Short: "Nodes with what they carry, and what is under way",
		Long: `Lists all nodes. REPLICAS are those of tablets, also of those that sleep; SIZE is what they take, and FREE what the disk has
left. CATALOG says which nodes vote on the catalog: a majority of them must be up. The others have a copy of it.`,
		Example: "  nyala node list",
		Args:    arguments(),
	}
	t := p.target(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print all that is known of them as JSON")
	c.RunE = func(c *cobra.Command, _ []string) error {
		client, err := t.client(c.Context())
		if err != nil {
			return err
		}
		var nodes []api.Node
		text, err := get(c.Context(), client, "/api/v1/nodes", &nodes)
		if err != nil {
			return err
		}
		if asJSON {
			return p.printJSON(text)
		}
		return writeNodes(p.stdout, nodes)
	}
	return c
}

func writeNodes(w io.Writer, nodes []api.Node) error {
	g := newGrid("NODE", "STATE", "SINCE", "RACK", ">REPLICAS", ">LEADERS", ">SIZE", ">FREE", "CATALOG", "UNDER WAY")
	for _, n := range nodes {
		since, leaders, used, free := "-", count(int64(n.Leaders)), size(n.Bytes), size(n.DiskFree)
		if !n.Since.IsZero() {
			since = n.Since.UTC().Format(time.RFC3339)
		}
		if n.State == api.StateDown {
			leaders, used, free = "-", "-", "-"
		}
		g.add(n.ID, nodeState(&n), since, dash(n.Rack), count(int64(n.Placed)), leaders, used, free, dash(n.Catalog), dash(underWay(&n)))
	}
	return g.write(w)
}

// nodeState is a node's state in a word or two.
func nodeState(n *api.Node) string {
	switch {
	case !n.Draining:
		return n.State
	case n.State == api.StateUp:
		return "draining"
	}
	return n.State + ", draining"
}

// underWay says which replicas come and go.
func underWay(n *api.Node) string {
	var list []string
	if n.Joining > 0 {
		list = append(list, plural(n.Joining, "replica")+" coming")
	}
	if going := max(n.Leaving, n.ToMove); going > 0 {
		text := plural(going, "replica") + " going"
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
		Short: "Take a node out of service: others take what it has",
		Long: `Has other nodes lead in place of this one, and take its replicas. What no other node can take stays. It gets nothing new until
` + "`nyala node undrain`" + ` takes it back; a restart does not. Do this before the machine is away for longer than a moment. It is refused if
the other nodes could not go on without it.`,
		Example: "  nyala node drain n2 --wait",
		Args:    arguments("NODE"),
	}
	t := p.target(c)
	c.Flags().BoolVar(&waits, "wait", false, "wait until others have taken what they can")
	c.RunE = func(c *cobra.Command, args []string) error {
		client, err := t.client(c.Context())
		if err != nil {
			return err
		}
		n, err := askNode(c.Context(), client, http.MethodPost, args[0]+"/drain", nil)
		if err != nil {
			return err
		}
		text := fmt.Sprintf("Node %s is being drained. nyala node list shows how far it is", n.ID)
		if waits {
			done := func(n *api.Node) bool { return n.Leaders == 0 && n.Catalog != api.CatalogLeads && n.ToMove == 0 }
			if n, err = p.awaitDrained(c.Context(), client, n, done); err != nil {
				return err
			}
			text = fmt.Sprintf("Node %s has nothing any more", n.ID)
			if n.Placed > 0 {
				text = fmt.Sprintf("Node %s leads nothing any more. It keeps %s that no other node can take: the others go on without it", n.ID, plural(n.Placed, "replica"))
			}
		}
		_, err = fmt.Fprintf(p.stdout, "%s. nyala node undrain %s takes it back.\n", text, n.ID)
		return err
	}
	return c
}

func (p *program) nodeUndrainCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "undrain NODE",
		Short:   "Take a node back that was drained",
		Long:    "Takes a node back that was drained: it leads again, and gets replicas.",
		Example: "  nyala node undrain n2",
		Args:    arguments("NODE"),
	}
	t := p.target(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		client, err := t.client(c.Context())
		if err != nil {
			return err
		}
		n, err := askNode(c.Context(), client, http.MethodPost, args[0]+"/undrain", nil)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(p.stdout, "Node %s is in service.\n", n.ID)
		return err
	}
	return c
}

// askNode asks for a change of a node. It returns the node as it is then.
func askNode(ctx context.Context, client *api.Client, method, path string, query url.Values) (*api.Node, error) {
	res, err := client.Do(ctx, method, "/api/v1/nodes/"+path, query, nil)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	n := &api.Node{}
	if err := json.NewDecoder(res.Body).Decode(n); err != nil {
		return nil, fmt.Errorf("cannot read the answer of %s: %w", client.Server, err)
	}
	return n, nil
}

// drainLook is how often a command that waits looks how far a node is.
const drainLook = time.Second

// awaitDrained waits until a node that is drained is done, and returns it as it is then. It says what
// the cluster waits for.
func (p *program) awaitDrained(ctx context.Context, client *api.Client, n *api.Node, done func(*api.Node) bool) (*api.Node, error) {
	said := map[string]bool{}
	for pause := time.Duration(0); !done(n); pause = drainLook {
		p.showProgress("%s and %s to go ", plural(n.Leaders, "leader"), plural(max(n.Placed, n.ToMove), "replica"))
		wait.Sleep(ctx, pause)
		var s api.Status
		if _, err := get(ctx, client, "/api/v1/status", &s); err != nil {
			return nil, err
		}
		for _, what := range s.Healing.Waits {
			if !said[what] {
				said[what] = true
				p.showProgress("")
				fmt.Fprintln(p.stderr, what)
			}
		}
		i := slices.IndexFunc(s.Nodes, func(now api.Node) bool { return now.ID == n.ID })
		if i < 0 || !s.Nodes[i].Draining {
			return nil, fmt.Errorf("node %s is no longer being drained: somebody has taken it back", n.ID)
		}
		n = &s.Nodes[i]
	}
	p.showProgress("")
	return n, nil
}
