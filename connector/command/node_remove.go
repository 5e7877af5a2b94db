package command

// The nyala node remove and nyala node replace commands.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"nyala/connector/api"
)

func (p *program) nodeRemoveCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a node from the cluster permanently",
		Long: `Moves all replicas of a node to other nodes, waits for that to finish, and removes the node from the
cluster permanently. If the node is down, its replicas are re-replicated immediately. The request is
rejected if too few nodes would remain for a table, or if a backup or an export names the node. For a
node that has not joined, the command undoes nyala node add.

If the command is interrupted, run it again to resume, or cancel with nyala node undrain.`,
		Example: "  nyala node remove n4",
		Args:    arguments("NODE"),
	}
	return p.removing(c, "drain", func(args []string) (string, url.Values) {
		return "Other nodes will take over all replicas of node " + args[0] + ", and it will leave the cluster permanently.", nil
	})
}

func (p *program) nodeReplaceCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "replace OLD NEW",
		Short: "Move all replicas of a node to a new node, and remove the old one",
		Long: `Moves all replicas of OLD and its catalog vote to NEW, waits for that to finish, and removes OLD
from the cluster permanently. First run nyala node add NEW, and start NEW. If a backup or an export
names OLD, change its node in the definition too.

If the command is interrupted, run it again to resume, or cancel with nyala node undrain OLD.`,
		Example: "  nyala node replace n2 n5",
		Args:    arguments("OLD", "NEW"),
	}
	return p.removing(c, "replace", func(args []string) (string, url.Values) {
		const what = "Node %[2]s will take over all replicas of node %[1]s, and %[1]s will leave the cluster permanently."
		return fmt.Sprintf(what, args[0], args[1]), url.Values{"by": {args[1]}}
	})
}

// removing completes a command that removes the node in its first argument, after the user has
// retyped its name. plan returns the prompt, and the query for route.
func (p *program) removing(c *cobra.Command, route string, plan func(args []string) (string, url.Values)) *cobra.Command {
	yes := c.Flags().Bool("yes", false, "skip confirmation")
	c.RunE = p.target(c).withClient(func(ctx context.Context, client *api.Client, args []string) error {
		what, query := plan(args)
		if !*yes {
			if !isTerminal(p.stdin) {
				return usageError("to remove node %s without confirmation, pass --yes", args[0])
			}
			if err := p.promptName(args[0], what); err != nil {
				return err
			}
		}
		return p.removeNode(ctx, client, args[0], route, query)
	})
	return c
}

func (p *program) promptName(name, what string) error {
	fmt.Fprintf(p.stderr, "%s Type %s to continue: ", what, name)
	answer, err := p.readAnswer()
	if answer != name {
		return fmt.Errorf("node %s was not removed: got %q, want its name", name, answer)
	}
	return err
}

// removeNode removes a node from the cluster. If the node is still in use, it is first emptied by a
// request to route.
func (p *program) removeNode(ctx context.Context, client *api.Client, name, route string, query url.Values) error {
	_, err := changeNode(ctx, client, http.MethodDelete, name, nil)
	if remote := (*api.RemoteError)(nil); errors.As(err, &remote) && remote.Code == "node_in_use" {
		n, failed := changeNode(ctx, client, http.MethodPost, name+"/"+route, query)
		if failed == nil {
			_, failed = p.awaitDrained(ctx, client, n, func(n *api.Node) bool { return n.Placed+n.Leaving == 0 && n.Catalog == "" })
		}
		if failed != nil {
			return failed
		}
		_, err = changeNode(ctx, client, http.MethodDelete, name, nil)
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(p.stdout,
		"Node %s has left the cluster. Now remove it from the configuration files that list it, and delete its data directory.\n",
		name)
	return err
}
