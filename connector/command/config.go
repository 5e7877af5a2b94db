package command

// The nyala config check and nyala config print commands.

import (
	"fmt"

	"github.com/spf13/cobra"

	"nyala/configs"
	"nyala/connector/control"
)

func (p *program) configCommand() *cobra.Command {
	check := &cobra.Command{
		Use:   "check FILE",
		Short: "Report all errors in a configuration file",
		Long: `Reports every error in a configuration file with its line and column, and suggests the closest valid
name. Also warns about settings that may be unintended. Starts nothing. The exit
status is 0 if the file is valid, and 2 if it is not.

With --server or --config, it also checks that the cluster can follow the file, as nyala apply does.
If the cluster has yet to be upgraded to this binary, it lists what the upgrade changes for it.`,
		Args: arguments("FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			c, err := configs.Load(args[0], control.DecodingChecks(),
				configs.Doubts(func(f configs.Fault) { fmt.Fprintf(p.stderr, "%v\n\n", f) }))
			if err != nil {
				return err
			}
			if err := p.checkAccessFiles(args[0], c); err != nil {
				return err
			}
			fmt.Fprintf(p.stderr, "%s is valid: cluster %s with %s, %s, %s\n", args[0], c.Cluster.Name,
				plural(len(c.Cluster.Nodes), "node"), plural(len(c.Tables), "table"),
				plural(len(c.Connectors)+len(c.Creators), "connector"))
			return nil
		},
	}
	cluster, alone := p.target(check), check.RunE
	check.Flags().Lookup("server").Usage = "also check against the cluster of the node at `host:port`"
	check.Flags().Lookup("config").Usage = "also check against the cluster of this configuration `file`"
	check.RunE = func(c *cobra.Command, args []string) error {
		if c.Flags().NFlag() == 0 { // NYALA_SERVER alone must not make the check need a cluster
			return alone(c, args)
		}
		return cluster.withClient(p.checkWithCluster)(c, args)
	}
	printing := &cobra.Command{
		Use:   "print FILE",
		Short: "Print the effective settings, with defaults filled in and secrets hidden",
		Args:  arguments("FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			c, err := configs.Load(args[0], control.DecodingChecks())
			if err != nil {
				return err
			}
			return c.Print(p.stdout)
		},
	}
	return onlyCommands(&cobra.Command{Use: "config", Short: "Check, print or infer a configuration, or show the cluster's"}, check,
		printing, p.inferCommand(), p.pullCommand(), p.historyCommand())
}
