package command

// The nyala sql command.

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"nyala/connector/api"
	"nyala/connector/internal/gateway/engine"
	"nyala/connector/live"
	"nyala/connector/read/query"
)

// sqlFormats are DuckDB's arguments for each --format.
var sqlFormats = map[string][]string{
	"table": nil, "csv": {"-csv", "-nullvalue", ""}, query.SafeCSV: {"-csv", "-nullvalue", ""}, "ndjson": {"-cmd", ".mode jsonlines"},
}

func (p *program) sqlCommand() *cobra.Command {
	var format string
	c := &cobra.Command{
		Use:   "sql [QUERY]",
		Short: "Run SQL on the live tables with DuckDB",
		Long: `Runs the duckdb on the PATH with the cluster's live tables attached. With a QUERY, DuckDB runs it
and exits. Otherwise it reads statements from standard input, or shows its prompt.

The tables are read-only. Dead letters and gaps are in nyala.system.dead_letters and
nyala.system.gaps.

Times are shown, and days begin, in UTC. For another zone, start with SET TimeZone = 'Europe/Berlin';

In a QUERY or a script, a json column has DuckDB's JSON type, through a temporary view with the
table's name. At the prompt and in nyala.main.TABLE, it is text. To compare or sort a value in it,
name its type, as in (props->>'plan') = 'pro' or (props->>'revenue')::double > 100.

In CSV, null is an empty field and the empty string is "", unless the script has dot commands.

The tested version is DuckDB ` + engine.TestedVersion + `. On its first run, DuckDB downloads its iceberg, avro and httpfs
extensions. Once they are in ~/.duckdb/extensions, it needs no internet access. docs/query/engines.md
shows how to install them offline.`,
		Example: `  nyala sql "select tenant, count(*) from events group by 1"
  nyala sql --format csv < report.sql`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return usageError(`%s takes one QUERY, got %d words: put it in quotes, as "select * from events"`,
					c.CommandPath(), len(args))
			}
			return nil
		},
	}
	t := p.target(c)
	c.Flags().StringVar(&format, "format", "table", "output format: table, csv, csv-safe, ndjson")
	c.RunE = func(c *cobra.Command, statements []string) error {
		format = strings.ToLower(format)
		if format != "table" && sqlFormats[format] == nil {
			return usageError("invalid format %q: want table, csv, csv-safe or ndjson", format)
		}
		duckdb, err := exec.LookPath("duckdb")
		if err != nil {
			return fmt.Errorf("duckdb is not on the PATH: install the tested version with `pip install duckdb-cli==%s`, or from "+
				"https://duckdb.org/install", engine.TestedVersion)
		}
		client, err := t.client(c.Context())
		if err != nil {
			return err
		}
		err = client.Get(c.Context(), live.CatalogPath+"/v1/config", nil, new(struct{}))
		if remote := (*api.RemoteError)(nil); errors.As(err, &remote) && remote.Code == "not_found" {
			return fmt.Errorf("the node at %s has no Iceberg catalog: upgrade it", client.Server)
		}
		if err != nil {
			return err
		}
		views, stdin, err := p.prepareJSON(c.Context(), client, statements, format == "ndjson")
		if err != nil {
			return err
		}
		macros, err := p.timeMacros(c.Context(), client, duckdb, statements)
		if err != nil {
			return err
		}
		attach := []string{"-cmd", attachStatement(client, t.caFile) + views}
		if client.Token != "" { // CREATE SECRET prints a row
			attach = slices.Concat([]string{"-cmd", ".output " + os.DevNull}, attach, []string{"-cmd", ".output"})
		}
		cmd := exec.Command(duckdb, slices.Concat(attach, macros, sqlFormats[format])...)
		cmd.Env = append(os.Environ(), "NYALA_TOKEN="+client.Token)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, p.stdout, p.stderr
		if len(statements) == 0 && isTerminal(p.stdin) { // DuckDB's prompt needs the real terminal
			if format == query.SafeCSV {
				return usageError("--format %s needs a QUERY, or statements from a file or a pipe", format)
			}
			cmd.Stdout, cmd.Stderr = unescaped(p.stdout), unescaped(p.stderr)
			return runAttached(cmd)
		}
		return runBatch(cmd, format, statements)
	}
	return p.withListen(c, t)
}

// keepSQLComment keeps a QUERY that starts with a comment from being parsed as a flag.
func keepSQLComment(args []string) []string {
	if len(args) == 0 || args[0] != "sql" {
		return args
	}
	args = slices.Clone(args)
	for i, arg := range args {
		if strings.HasPrefix(arg, "--") && strings.Contains(arg, "\n") {
			args[i] = " " + arg
		}
	}
	return args
}

// dotCommand matches a command of DuckDB's shell, such as .mode or .output.
var dotCommand = regexp.MustCompile(`(?m)^\s*\.[a-z]`)

// runBatch runs DuckDB on one query, or on standard input if there is none.
func runBatch(cmd *exec.Cmd, format string, statements []string) error {
	if width := widthOf(cmd.Stdout); width > 0 { // DuckDB sees a pipe
		cmd.Args = append(cmd.Args, "-cmd", fmt.Sprint(".maxwidth ", width))
	}
	var csv *sqlCSV
	if format == "csv" || format == query.SafeCSV {
		script := []byte(strings.Join(statements, ""))
		if len(statements) == 0 && cmd.Stdin != nil {
			var err error
			if script, err = io.ReadAll(cmd.Stdin); err != nil {
				return err
			}
			cmd.Stdin = bytes.NewReader(script)
		}
		csv = &sqlCSV{out: cmd.Stdout, safe: format == query.SafeCSV}
		cmd.Stdout = csv
		if !dotCommand.Match(script) { // a dot command could write the marker to a file
			csv.null = rand.Text()
			cmd.Args = append(cmd.Args, "-nullvalue", csv.null)
		}
	}
	if len(statements) > 0 {
		cmd.Args = append(cmd.Args, "-bail", "-c", statements[0])
	}
	err := runAttached(cmd)
	if csv != nil && err == nil {
		err = csv.flush()
	}
	return err
}

// completeResults makes DuckDB finish a query before it prints a row. In the formats that it streams,
// DuckDB 1.5 does not report an error after the first full buffer, and exits with status 0.
const completeResults = "SET streaming_buffer_size = '1000TB'; "

// attachStatement sets the default schema explicitly, because DuckDB would not find the main
// namespace otherwise. The token is in the environment, because other users can read arguments.
func attachStatement(client *api.Client, caFile string) string {
	quoted := func(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
	before, login := "SET TimeZone = 'UTC'; "+completeResults, "AUTHORIZATION_TYPE 'none'"
	if client.Token != "" {
		before, login = before+"CREATE SECRET nyala (TYPE iceberg, TOKEN getenv('NYALA_TOKEN')); ", "SECRET nyala"
	}
	if client.TLS && caFile != "" {
		before += "SET ca_cert_file = " + quoted(caFile) + "; "
	}
	return fmt.Sprintf("%sATTACH '' AS nyala (TYPE iceberg, ENDPOINT %s, %s, DEFAULT_SCHEMA 'main'); USE nyala.main;",
		before, quoted(client.URL(live.CatalogPath, nil)), login)
}

// runAttached runs a program on this process's terminal. The terminal delivers Ctrl-C to the
// program, which cancels only its current query.
func runAttached(cmd *exec.Cmd) error {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(signals)
	if err := cmd.Start(); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	for {
		select {
		case s := <-signals:
			if s == syscall.SIGTERM {
				_ = cmd.Process.Signal(s) // fails only if the process has exited
			}
		case err := <-done:
			if err == nil {
				return nil
			}
			if cmd.ProcessState.ExitCode() > 0 {
				return &exitError{code: exitFailed} // the program has printed the reason
			}
			return fmt.Errorf("%s: %v", cmd.Path, err)
		}
	}
}
