package command

// Nyala sql.

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"nyala/connector/api"
	"nyala/connector/live"
)

// sqlFormats are DuckDB's arguments for each --format.
var sqlFormats = map[string][]string{"table": nil, "csv": {"-csv", "-nullvalue", ""}, "ndjson": {"-cmd", ".mode jsonlines"}}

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
	c.Flags().StringVar(&format, "format", "table", "table, csv, ndjson")
	c.RunE = func(c *cobra.Command, query []string) error {
		mode, ok := sqlFormats[strings.ToLower(format)]
		if !ok {
			return wrongUse("got the format %q, want table, csv or ndjson", format)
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
		args := append([]string{"-cmd", attachStatement(client.Server)}, mode...)
		if len(query) > 0 {
			args = append(args, "-bail", "-c", query[0])
		}
		return p.handOver(exec.Command(duckdb, args...))
	}
	return c
}

// attachStatement names the default schema, because DuckDB finds no namespace main otherwise.
func attachStatement(server string) string {
	endpoint := url.URL{Scheme: "http", Host: server, Path: live.CatalogPath}
	return fmt.Sprintf("ATTACH '' AS nyala (TYPE iceberg, ENDPOINT '%s', AUTHORIZATION_TYPE 'none', DEFAULT_SCHEMA 'main'); USE nyala.main;",
		strings.ReplaceAll(endpoint.String(), "'", "''"))
}

// handOver runs a program on this one's terminal. Ctrl-C reaches it from there, and ends only its query.
func (p *program) handOver(cmd *exec.Cmd) error {
	cmd.Stdin, cmd.Stdout, cmd.Stderr = p.stdin, p.stdout, p.stderr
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
