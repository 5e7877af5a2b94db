package command

// The command tree, its help pages, the parsing of integer flags, and nyala version.

import (
	"context"
	"fmt"
	"io/fs"
	"net"
	"regexp"
	"runtime"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"nyala/connector/export/place"
	"nyala/internal/release"
	"nyala/store/vfs"
)

// The command groups on the top-level help page.
const (
	groupEveryday = "everyday"
	groupRows     = "rows"
	groupIngest   = "ingest"
	groupCluster  = "cluster"
	groupRare     = "rare"
)

// usageTemplate is cobra's template, without the usage line for a command that only has
// subcommands. One that also runs by itself has the annotation "standalone".
const usageTemplate = `Usage:{{if or (not .HasAvailableSubCommands) (index .Annotations "standalone")}}
  {{.UseLine}}{{end}}{{if .HasAvailableSubCommands}}
  {{.CommandPath}} COMMAND{{end}}{{if .HasExample}}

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
	// Manual is the connector.Options.Manual of nyala run. Only the root package can embed it.
	Manual fs.FS
	// Dial, if set, connects the commands to a cluster that runs in the caller's process, as in tests.
	// Signals are then left to the caller.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Shared, if set, replaces this machine's file system for the directories of backups and of cold storage,
	// which such a cluster has in memory.
	Shared vfs.FS
}

// places returns the options with which a command opens a destination itself.
func (p *program) places() place.Options {
	if p.tools.Shared != nil {
		return place.Options{FS: p.tools.Shared, Env: p.env}
	}
	return place.Options{FS: vfs.OS(), Env: p.env}
}

// newRoot builds the command tree.
func newRoot(p *program, tools Tools) *cobra.Command {
	root := &cobra.Command{
		Use:   "nyala",
		Short: "Kafka topics as replicated, updatable, columnar tables",
		Long: `Nyala ingests Kafka topics into replicated, updatable, columnar tables that are stored as Parquet.
Each record reaches its table exactly once, and is readable within milliseconds.`,
		Example: `  nyala demo                                          # a cluster with generated events
  nyala run --brokers localhost:9092 --topic orders   # your own topic as a table
  nyala scan --help                                   # the help of a command`,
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
		&cobra.Group{ID: groupEveryday, Title: "Everyday commands:"},
		&cobra.Group{ID: groupRows, Title: "Read and write rows:"},
		&cobra.Group{ID: groupIngest, Title: "Check what was read from Kafka:"},
		&cobra.Group{ID: groupCluster, Title: "Operate a cluster:"},
		&cobra.Group{ID: groupRare, Title: "Diagnose and repair (rarely needed):"},
	)
	root.SetHelpCommandGroupID(groupRare) // it is not listed, but without a group it would get an empty heading
	add := func(group string, commands ...*cobra.Command) {
		for _, c := range commands {
			c.GroupID = group
			root.AddCommand(c)
		}
	}
	add(groupEveryday, p.runCommand(), p.configCommand(), p.applyCommand(), p.statusCommand(), p.tableCommand(), p.scanCommand(),
		p.sqlCommand(), p.connectorCommand(), p.deadLettersCommand())
	add(groupRows, p.getCommand(), p.loadCommand(), p.exportCommand(), p.waitCommand(), p.deleteCommand())
	add(groupIngest, p.verifyCommand(), p.traceCommand(), p.offsetsCommand(), p.gapsCommand())
	add(groupCluster, p.nodeCommand(), p.accessCommand(), p.tokenCommand(), p.backupCommand(), p.restoreCommand(), p.jobCommand(),
		p.versionCommand())
	add(groupRare, p.debugCommand(), p.tabletCommand(), p.clockCommand(), p.unsafeCommand(), p.checkCommand(), p.dumpCommand())
	if tools.Perf != nil {
		perf := tools.Perf()
		perf.PersistentPreRun = func(*cobra.Command, []string) { tuneScheduler(p.env) } // as `run` does
		add(groupRare, perf)
	}
	if tools.Dial == nil {
		untilSignal(root)
	}
	// Commands that handle signals themselves are added here.
	if tools.Demo != nil {
		add(groupEveryday, tools.Demo())
	}
	p.markBegin(root)
	decimalNumbers(root)
	explainConflicts(root)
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

// decimal wraps an integer flag so that it accepts only decimal digits. pflag itself would read
// 0010 as eight and 0x10 as sixteen.
type decimal struct{ pflag.Value }

var integerPattern = regexp.MustCompile(`^([+-]?)0*([0-9]+)$`)

// Set implements pflag.Value.
func (d decimal) Set(text string) error {
	m := integerPattern.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return fmt.Errorf("want an integer, such as 10")
	}
	return d.Value.Set(m[1] + m[2])
}

// decimalNumbers wraps every integer flag of c and its subcommands in a decimal.
func decimalNumbers(c *cobra.Command) {
	for _, flags := range []*pflag.FlagSet{c.Flags(), c.PersistentFlags()} {
		flags.VisitAll(func(f *pflag.Flag) {
			switch f.Value.Type() {
			case "int", "int8", "int16", "int32", "int64", "uint", "uint8", "uint16", "uint32", "uint64":
				if _, done := f.Value.(decimal); !done {
					f.Value = decimal{f.Value}
				}
			}
		})
	}
	for _, sub := range c.Commands() {
		decimalNumbers(sub)
	}
}

// version is the VERSION of make dist and make image:
// -ldflags "-X nyala/connector/command.version=v1.2.3".
var version string

// Version returns the version of this binary: its release, and its commit if that is known, unless
// the build was given another version.
func Version() string {
	if version != "" && version != release.Number {
		return version
	}
	return release.Version()
}

func (p *program) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  arguments(),
		RunE: func(*cobra.Command, []string) error {
			_, err := fmt.Fprintf(p.stdout, "nyala %s, %s, %s/%s\n", Version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
			return err
		},
	}
}
