package command

// The nyala node add command.

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/spf13/cobra"

	"nyala/configs"
	"nyala/connector/api"
)

func (p *program) nodeAddCommand() *cobra.Command {
	var given configs.ClusterNode
	c := &cobra.Command{
		Use:   "add NODE",
		Short: "Add a node to the running cluster",
		Long: `Records a node's addresses and rack in the cluster. No other node needs a restart or a new file.
Start the node before or afterwards, with a file that lists it after some nodes of the cluster. It
then receives its share of the replicas.

With --config, the flags default to the node's entry in that file. To correct a mistake, run the
command again, or run nyala node remove. It also changes the addresses of a node that is stopped.`,
		Example: `  nyala node add n4 --config nyala.yaml
  nyala node add n4 --peer 10.0.0.4:7401 --http 10.0.0.4:7481 --rack a`,
		Args: arguments("NODE"),
	}
	t := p.target(c)
	c.Flags().StringVar(&given.Peer, "peer", "", "its address for other nodes, as `host:port`")
	c.Flags().StringVar(&given.HTTP, "http", "", "its address for clients, as `host:port`")
	c.Flags().StringVar(&given.Rack, "rack", "", "`name` of its rack or zone")
	c.RunE = func(c *cobra.Command, args []string) error {
		given.ID, t.except = args[0], args[0]
		client, err := t.client(c.Context())
		if err != nil {
			return err
		}
		node, err := completeNode(given, t.nodes)
		if err != nil {
			return err
		}
		query := url.Values{"peer": {node.Peer}, "http": {node.HTTP}}
		if node.Rack != "" {
			query.Set("rack", node.Rack)
		}
		n, err := changeNode(c.Context(), client, http.MethodPost, node.ID+"/add", query)
		if err != nil {
			return err
		}
		next := "nyala node list shows its progress"
		if n.State == api.StateDown {
			next = "Start it if it is not running. nyala status shows when it has joined"
		}
		_, err = fmt.Fprintf(p.stdout, "Node %s was added at %s. %s.\n", n.ID, node.Peer, next)
		return err
	}
	return c
}

// completeNode fills in what the flags leave out from the nodes of a file, and validates the result.
func completeNode(n configs.ClusterNode, file []configs.ClusterNode) (configs.ClusterNode, error) {
	if i := slices.IndexFunc(file, func(o configs.ClusterNode) bool { return o.ID == n.ID }); i >= 0 {
		n.Peer, n.HTTP, n.Rack = cmp.Or(n.Peer, file[i].Peer), cmp.Or(n.HTTP, file[i].HTTP), cmp.Or(n.Rack, file[i].Rack)
	}
	if n.Peer == "" || n.HTTP == "" {
		return n, usageError("the addresses of %s are missing: pass --peer and --http, or --config with a file that lists it", n.ID)
	}
	n, err := configs.ParseClusterNode(n.ID, n.Peer, n.HTTP, n.Rack)
	if err != nil {
		return n, usageError("%v", err)
	}
	return n, nil
}
