package command

// Nyala config check and print.

import (
	"fmt"

	"github.com/spf13/cobra"

	"nyala/configs"
	"nyala/connector/control"
)

func (p *program) configCommand() *cobra.Command {
	check := &cobra.Command{
		Use:   "check FILE",
		Short: "Find every mistake in a configuration",
		Long: `Names every mistake in a configuration with its file, line and column, and the nearest right name. Also names settings
that are allowed but may not be what you meant. Starts nothing. The exit status is 0 without a mistake, and 2 with one.`,
		Args: arguments("FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			c, err := configs.Load(args[0], control.DecodingChecks(), configs.Doubts(func(f configs.Fault) { fmt.Fprintf(p.stderr, "%v\n\n", f) }))
			if err != nil {
				return err
			}
			fmt.Fprintf(p.stderr, "%s is right: cluster %s of %s, %s, %s\n", args[0], c.Cluster.Name,
				plural(len(c.Cluster.Nodes), "node"), plural(len(c.Tables), "table"), plural(len(c.Connectors), "connector"))
			return nil
		},
	}
	printing := &cobra.Command{
		Use:   "print FILE",
		Short: "Print all settings with their defaults; secrets are hidden",
		Args:  arguments("FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			c, err := configs.Load(args[0], control.DecodingChecks())
			if err != nil {
				return err
			}
			return c.Print(p.stdout)
		},
	}
	return onlyCommands(&cobra.Command{Use: "config", Short: "Check or print a configuration, or infer one from a topic"}, check, printing, p.inferCommand())
}
