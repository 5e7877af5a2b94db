package command

// The command tree and its help pages.

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// The command groups on the top-level help page.
const (
	groupNode    = "node"
	groupRead    = "read"
	groupOffline = "offline"
)

// usageTemplate is cobra's template, without the usage line for a command that only has
// subcommands.
const usageTemplate = `Usage:{{if .HasAvailableSubCommands}}
  {{.CommandPath}} COMMAND{{else}}
  {{.UseLine}}{{end}}{{if .HasExample}}

Examples:
{{.Example}}{{end}}{{if .HasAvailableSubCommands}}{{$commands := .Commands}}{{range $group := .Groups}}

{{.Title}}{{range $commands}}{{if and (eq .GroupID $group.ID) .IsAvailableCommand}}
  {{rpad .Name .NamePadding}}  {{.Short}}{{end}}{{end}}{{end}}{{if not .AllChildCommandsHaveGroup}}

{{if .Groups}}Others:{{else}}Commands:{{end}}{{range $commands}}{{if and (eq .GroupID "") .IsAvailableCommand}}
  {{rpad .Name .NamePadding}}  {{.Short}}{{end}}{{end}}{{end}}{{end}}{{if .HasAvailableLocalFlags}}

Flags:
{{.LocalFlags.FlagUsages | trimTrailingWhitespaces}}{{end}}
`

// Tools are the commands that are not part of a node. They depend on nodes and on this package's
// commands, so they are passed to Main. A nil tool is omitted.
type Tools struct {
	Demo, Perf func() *cobra.Command
}

// newRoot builds the command tree.
func newRoot(p *program, tools Tools) *cobra.Command {
	root := &cobra.Command{
		Use:   "nyala",
		Short: "Kafka topics as replicated, updatable, columnar tables",
		Long: `Nyala ingests Kafka topics into replicated, updatable, columnar tables that are stored as Parquet.
Each record reaches its table exactly once, and is readable within milliseconds.`,
		Version:           Version(),
		SilenceErrors:     true,
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{HiddenDefaultCmd: true},
	}
	onlyCommands(root)
	root.SetIn(p.stdin)
	root.SetOut(unescaped(p.stdout)) // for help pages and Tools
	root.SetErr(unescaped(p.stderr))
	root.SetUsageTemplate(usageTemplate)
	root.SetVersionTemplate("nyala {{.Version}}\n")
	root.AddGroup(
		&cobra.Group{ID: groupNode, Title: "Run:"},
		&cobra.Group{ID: groupRead, Title: "Query and manage a cluster:"},
		&cobra.Group{ID: groupOffline, Title: "Inspect a node's files:"},
	)
	add := func(group string, commands ...*cobra.Command) {
		for _, c := range commands {
			c.GroupID = group
			root.AddCommand(c)
		}
	}
	add(groupNode, p.runCommand(), p.configCommand())
	add(groupNode, p.accessCommand(), p.tokenCommand())
	add(groupRead, p.statusCommand(), p.nodeCommand(), p.tableCommand(), p.tabletCommand(), p.scanCommand(), p.sqlCommand(),
		p.getCommand(), p.exportCommand(), p.loadCommand(), p.verifyCommand(), p.traceCommand(),
		p.offsetsCommand(), p.deadLettersCommand(), p.gapsCommand(),
		p.clockCommand(), p.unsafeCommand())
	add(groupRead, p.applyCommand(), p.connectorCommand(), p.deleteCommand())
	add(groupRead, p.backupCommand(), p.restoreCommand(), p.jobCommand())
	add(groupRead, p.debugCommand())
	add(groupOffline, p.checkCommand(), p.dumpCommand())
	if tools.Perf != nil {
		perf := tools.Perf()
		perf.PersistentPreRun = func(*cobra.Command, []string) { tuneScheduler(p.env) } // as `run` does
		add("", perf)
	}
	add("", p.versionCommand())
	untilSignal(root)
	// Commands that handle signals themselves are added here.
	if tools.Demo != nil {
		add(groupNode, tools.Demo())
	}
	p.markBegin(root)
	decimalNumbers(root)
	return root
}

// onlyCommands configures c as a pure group of subcommands. By default, cobra responds to a
// mistyped subcommand with a help page and exit status 0.
func onlyCommands(c *cobra.Command, subs ...*cobra.Command) *cobra.Command {
	c.AddCommand(subs...)
	c.Args = cobra.ArbitraryArgs
	c.SuggestionsMinimumDistance = 2
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return c.Help()
		}
		hint := ""
		if near := c.SuggestionsFor(args[0]); len(near) > 0 {
			hint = fmt.Sprintf(", did you mean %s?", strings.Join(near, " or "))
		}
		return usageError("%s has no command %q%s", c.CommandPath(), args[0], hint)
	}
	return c
}

// arguments checks the number of a command's arguments, and refers to them by name in errors.
func arguments(names ...string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) == len(names) {
			return nil
		}
		if len(names) == 0 {
			return usageError("%s takes no arguments, got %q", c.CommandPath(), args)
		}
		if len(args) < len(names) {
			return usageError("%s needs %s", c.CommandPath(), strings.Join(names[len(args):], " and "))
		}
		return usageError("%s takes only %s, but also got %q", c.CommandPath(), strings.Join(names, " and "), args[len(names):])
	}
}

// atLeast is arguments for a command whose last argument may be repeated.
func atLeast(names ...string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		return arguments(names...)(c, args[:min(len(args), len(names))])
	}
}
