package command

// Nyala config check and print.

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"nyala/configs"
	"nyala/connector/control"
)

func (p *program) configCommand() *cobra.Command {
	check := &cobra.Command{
		Use:   "check FILE",
		Short: "Find every mistake in a configuration",
		Long: `Names every mistake in a configuration with its file, line and column, and the nearest right name. Also names settings
that have no effect, or may not be what you meant. Starts nothing. The exit status is 0 without a mistake, and 2 with one.`,
		Args: arguments("FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			c, err := configs.Load(args[0], control.DecodingChecks(), configs.Doubts(func(f configs.Fault) { fmt.Fprintf(p.stderr, "%v\n\n", f) }))
			if err != nil {
				return err
			}
			p.recommendEdition(c)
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

// recommendEdition names the connectors that have not chosen an edition.
func (p *program) recommendEdition(c *configs.Config) {
	var names []string
	for _, k := range c.Connectors {
		if k.Edition == 0 {
			names = append(names, k.Name)
		}
	}
	if len(names) > 0 {
		fmt.Fprintf(p.stderr, "note: edition: %d is recommended for %s (%s). "+
			"It keeps nulls, text in bytes, renamed fields and the fields of keys.\n"+
			"Read \"Editions\" in docs/configuration.md before you change a connector that has rows; edition: 1 keeps it as it is.\n\n",
			configs.NewestEdition, plural(len(names), "connector"), strings.Join(names, ", "))
	}
}
