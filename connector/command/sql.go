package command

// Nyala sql.

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"nyala/connector/api"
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
		Short: "SQL over the live tables, by DuckDB",
		Long: `Starts the duckdb that is on the PATH, with all tables of the cluster attached as they are now. It runs QUERY and ends.
Without QUERY it reads statements from its input, or gives you its prompt.

The tables are read-only. Dead letters and gaps are nyala.system.dead_letters and nyala.system.gaps. At its first start
DuckDB downloads its extensions iceberg, avro and httpfs.`,
		Example: `  nyala sql "select tenant, count(*) from events group by 1"
  nyala sql --format csv < report.sql`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return wrongUse(`%s takes one QUERY, got %d words: put it in quotes, as "select * from events"`, c.CommandPath(), len(args))
			}
			return nil
		},
	}
	t := p.target(c)
	c.Flags().StringVar(&format, "format", "table", "table, csv, csv-safe, ndjson")
	c.RunE = func(c *cobra.Command, statements []string) error {
		if format = strings.ToLower(format); format != "table" && sqlFormats[format] == nil {
			return wrongUse("got the format %q, want table, csv, csv-safe or ndjson", format)
		}
		duckdb, err := exec.LookPath("duckdb")
		if err != nil {
			return errors.New("there is no duckdb on the PATH: install it by `pip install duckdb-cli` or `brew install duckdb`, or from https://duckdb.org/install")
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
		cmd := exec.Command(duckdb, append([]string{"-cmd", attachStatement(client.Server)}, sqlFormats[format]...)...)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = p.stdin, p.stdout, p.stderr
		if len(statements) == 0 && isTerminal(p.stdin) { // its prompt needs the terminal itself
			if format == query.SafeCSV {
				return wrongUse("--format %s needs a QUERY, or statements from a file or a pipe", format)
			}
			cmd.Stdout, cmd.Stderr = unescaped(p.stdout), unescaped(p.stderr)
			return handOver(cmd)
		}
		return runBatch(cmd, format, statements)
	}
	return c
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

// runBatch has DuckDB run one query, or else its input.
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
		if cmd.Stdout = csv; !dotCommand.Match(script) { // else the marker could end up in a file
			csv.null = rand.Text()
			cmd.Args = append(cmd.Args, "-nullvalue", csv.null)
		}
	}
	if len(statements) > 0 {
		cmd.Args = append(cmd.Args, "-bail", "-c", statements[0])
	}
	err := handOver(cmd)
	if csv != nil && err == nil {
		err = csv.flush()
	}
	return err
}

// attachStatement names the default schema, because DuckDB finds no namespace main otherwise.
func attachStatement(server string) string {
	endpoint := url.URL{Scheme: "http", Host: server, Path: live.CatalogPath}
	return fmt.Sprintf("ATTACH '' AS nyala (TYPE iceberg, ENDPOINT '%s', AUTHORIZATION_TYPE 'none', DEFAULT_SCHEMA 'main'); USE nyala.main;",
		strings.ReplaceAll(endpoint.String(), "'", "''"))
}

// handOver runs a program on this one's terminal. Ctrl-C reaches it from there, and ends only its query.
func handOver(cmd *exec.Cmd) error {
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
				_ = cmd.Process.Signal(s) // an error means that it has ended
			}
		case err := <-done:
			if err == nil {
				return nil
			}
			if cmd.ProcessState.ExitCode() > 0 {
				return &exitError{code: exitFailed} // it has said why
			}
			return fmt.Errorf("%s: %v", cmd.Path, err)
		}
	}
}
