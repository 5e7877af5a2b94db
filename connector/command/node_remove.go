package command

// The nyala node remove and nyala node replace commands.

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"nyala/connector/api"
)

func (p *program) nodeRemoveCommand() *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a node from the cluster permanently",
		Long: `Moves all replicas of a node to other nodes, waits for that to finish, and removes the node from the
cluster permanently. Afterwards, also remove it from the configuration file on every node. If the
node is down, its replicas are re-replicated after cluster.repair_after. The request is rejected if
too few nodes would remain for a table.

If the command is interrupted, run it again to resume, or cancel with nyala node undrain.`,
		Example: "  nyala node remove n4",
		Args:    arguments("NODE"),
	}
	t := p.target(c)
	c.Flags().BoolVar(&yes, "yes", false, "skip confirmation")
	c.RunE = func(c *cobra.Command, args []string) error {
		client, err := t.client(c.Context())
		if err == nil {
			err = p.confirmNode(args[0], yes, "Other nodes will take over all replicas of node "+args[0]+", and it will leave the cluster permanently.")
		}
		if err != nil {
			return err
		}
		return p.removeNode(c.Context(), client, args[0], "drain", nil)
	}
	return c
}

func (p *program) nodeReplaceCommand() *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "replace OLD NEW",
		Short: "Move all replicas of a node to a new node, and remove the old one",
		Long: `Moves all replicas of OLD and its catalog vote to NEW, waits for that to finish, and removes OLD
from the cluster permanently. First add NEW to the configuration file on every node, restart the
nodes one at a time, and start NEW.

If the command is interrupted, run it again to resume, or cancel with nyala node undrain OLD.`,
		Example: "  nyala node replace n2 n5",
		Args:    arguments("OLD", "NEW"),
	}
	t := p.target(c)
	c.Flags().BoolVar(&yes, "yes", false, "skip confirmation")
	c.RunE = func(c *cobra.Command, args []string) error {
		client, err := t.client(c.Context())
		if err == nil {
			err = p.confirmNode(args[0], yes, "Node "+args[1]+" will take over all replicas of node "+args[0]+", and "+args[0]+" will leave the cluster permanently.")
		}
		if err != nil {
			return err
		}
		return p.removeNode(c.Context(), client, args[0], "replace", url.Values{"by": {args[1]}})
	}
	return c
}

// confirmNode prompts the user to retype a node's name, unless --yes was passed.
func (p *program) confirmNode(name string, yes bool, what string) error {
	if yes {
		return nil
	}
	if !isTerminal(p.stdin) {
		return usageError("to remove node %s without confirmation, pass --yes", name)
	}
	return p.promptName(name, what)
}

func (p *program) promptName(name, what string) error {
	fmt.Fprintf(p.stderr, "%s Type %s to continue: ", what, name)
	answer, err := bufio.NewReader(p.stdin).ReadString('\n')
	if answer = strings.TrimSpace(answer); answer != name {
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
	_, err = fmt.Fprintf(p.stdout, "Node %s has left the cluster. Now remove it from the configuration file on every node, and delete its data directory.\n", name)
	return err
}
