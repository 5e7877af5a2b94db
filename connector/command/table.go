package command

// The nyala table list, describe and release-archive commands.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nyala/connector/api"
)

func (p *program) tableCommand() *cobra.Command {
	return onlyCommands(&cobra.Command{Use: "table", Short: "List, describe and drop tables"},
		p.tableListCommand(), p.tableDescribeCommand(), p.tableDropCommand(), p.cancelRebuildCommand(), p.releaseArchiveCommand(),
		p.deleteSourceCommand())
}

func (p *program) tableListCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "list",
		Short: "List the tables with their row counts and sizes",
		Long: `Lists all tables. SIZE counts one replica of each tablet.

If a table has cold ranges, LOCAL replaces SIZE, and COLD is the size in cold storage. PENDING is the
part of LOCAL that is due to move there.`,
		Example: "  nyala table list",
		Args:    arguments(),
	}
	return showing(p, c, "/api/v1/tables", "print the tables as JSON", func(tables []api.Table) error {
		return tablesGrid(tables, strconv.Itoa, false).write(p.stdout)
	})
}

// tablesGrid lists tables with their sizes. format prints the number of tablets.
func tablesGrid(tables []api.Table, format func(int) string, withTimes bool) grid {
	columns := sizeColumnsOf(tables)
	names := slices.Concat([]string{"TABLE", ">ROWS"}, columns.names(), []string{">TABLETS"})
	if withTimes {
		names = append(names, "COMPLETE THROUGH")
	}
	g := newGrid(names...)
	for _, t := range tables {
		rows, sizes := count(t.Rows), columns.cells(t.Bytes, t.ColdBytes, t.PendingBytes)
		if t.SizeUnknown {
			rows, sizes = "unknown", columns.unknown("unknown")
		}
		cells := slices.Concat([]any{t.Name, rows}, sizes, []any{format(t.Tablets), instantText(t.CompleteThrough)})
		g.add(cells[:len(names)]...)
	}
	return g
}

func (p *program) tableDescribeCommand() *cobra.Command {
	var asJSON bool
	var sql ddlOptions
	c := &cobra.Command{
		Use:   "describe TABLE",
		Short: "Show a table's columns, key, partitions and connectors",
		Long: `Shows a table's columns, primary key, partitions and replicas, and the connectors that write to it.

With --ddl, it prints the SQL statements that declare the table's export with format: parquet as a
table of that engine. Notes about them go to standard error.`,
		Example: "  nyala table describe events\n  nyala table describe events --ddl spark > events.sql",
		Args:    arguments("TABLE"),
	}
	t := p.target(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print the table as JSON, with all of its partitions")
	c.Flags().StringVar(&sql.engine, "ddl", "", "print the statements that declare its Parquet export to this `engine`: "+
		"hive, spark, impala or athena")
	c.Flags().StringVar(&sql.export, "export", "", "with --ddl, the `destination` of the export, if the table has several")
	c.MarkFlagsMutuallyExclusive("json", "ddl")
	c.PreRunE = func(c *cobra.Command, _ []string) error { return sql.check(c.Flags().Changed("ddl")) }
	c.RunE = t.withClient(func(ctx context.Context, client *api.Client, args []string) error {
		var d api.TableDetail
		text, err := get(ctx, client, "/api/v1/tables/"+args[0], &d)
		if err != nil {
			return err
		}
		if asJSON {
			return p.printJSON(text)
		}
		if sql.engine != "" {
			return p.printDDL(&d, sql)
		}
		var s api.Status
		_, err = getStatus(ctx, client, api.TabletsNone, &s)
		if remote, ok := errors.AsType[*api.RemoteError](err); ok && (remote.Code == "forbidden" || remote.Code == "unauthorized") {
			_, err = get(ctx, client, "/api/v1/tables", &s.Tables) // a reader sees all but the connectors
		}
		if err != nil {
			return err
		}
		return p.describe(&d, &s)
	})
	return c
}

// deadRowsOf describes the age of the deleted and replaced rows in a table's files.
func deadRowsOf(t api.Table) string {
	duration := func(seconds int64) string { return shortDuration(time.Duration(seconds) * time.Second) }
	switch {
	case t.DeadRowsOverdueSeconds > 0:
		return fmt.Sprintf("the oldest has been dead for %s, and is %s overdue: see nyala status",
			duration(t.OldestDeadRowSeconds), duration(t.DeadRowsOverdueSeconds))
	case t.DeadRowsAgeUnknown:
		return "unknown, because a replica does not report their age"
	case t.OldestDeadRowSeconds > 0:
		return "the oldest has been dead for " + duration(t.OldestDeadRowSeconds)
	}
	return "none in the files"
}

// describe prints a human-readable description of a table.
func (p *program) describe(d *api.TableDetail, s *api.Status) error {
	var out strings.Builder
	line := func(name, format string, args ...any) {
		fmt.Fprintf(&out, "%-12s "+format+"\n", append([]any{name}, args...)...)
	}
	var t api.Table
	if i := slices.IndexFunc(s.Tables, func(t api.Table) bool { return t.Name == d.Name }); i >= 0 {
		t = s.Tables[i]
		line("Table", "%s: %s, %s, %s of %s", d.Name, rowsOf(t), sizeText(t), plural(t.Tablets, "tablet"),
			plural(d.Replicas, "replica"))
	}
	line("Primary key", "%s", strings.Join(d.Schema.PrimaryKey, ", "))
	if d.VersionColumn != "" {
		if d.CellVersions != "" {
			d.VersionColumn += ", of each cell"
		}
		line("Version", "%s; %s ignored since the nodes started", d.VersionColumn, plural(t.IgnoredWrites, "older write"))
	}
	line("Buckets", "%d, by the hash of %s", d.Buckets, strings.Join(d.Hash, ", "))
	for _, r := range d.MoreHashes {
		line("Split into", "%d each, by the hash of %s", r.Buckets, strings.Join(r.Hash, ", "))
	}
	if n := len(d.Partitions); d.RangeColumn != "" && n > 0 {
		line("Ranges", "%d, by %s: the first is %s, the last %s", n, d.RangeColumn, shortRange(d.Partitions[0].Range),
			shortRange(d.Partitions[n-1].Range))
	} else if d.RangeColumn != "" {
		line("Ranges", "none yet, by %s", d.RangeColumn)
	}
	if d.Retain != "" || d.KeptFrom != "" {
		kept := cmp.Or(d.Retain, "forever")
		if d.KeptFrom != "" {
			kept += ", currently from " + shortRange(d.KeptFrom)
		}
		line("Kept", "%s", kept)
	}
	if d.Cold != nil {
		line("Cold", "%s", coldText(*d.Cold, t))
	}
	if e := d.Expire; e != nil {
		line("Expiry", "%s; last pass: %s", e.Text, cmp.Or(e.DeletedAsOf, "none yet"))
		if until := max(e.HeldUntil, e.TableHeldUntil); until != "" {
			line("Held", "by dead letters, until %s at the latest: see nyala status", until)
		}
	}
	for _, b := range d.TimeBounds {
		if b.Of == "column" || b.Of == "default" {
			line("Bounds", "%s: past %s, future %s (%s)", b.Column, b.Past, b.Future, b.Of)
		}
	}
	if history, err := time.ParseDuration(d.History); err == nil && history > 0 {
		line("History", "%s", shortDuration(history))
	}
	if t.Name != "" {
		line("Dead rows", "%s", deadRowsOf(t))
	}
	var writers []string
	for _, c := range s.Connectors {
		if c.Table == d.Name {
			writers = append(writers, c.Name)
		}
	}
	if s.Cluster != "" { // the status was readable
		line("Written by", "%s", dash(strings.Join(writers, ", ")))
	}
	out.WriteByte('\n')
	g := newGrid("COLUMN", "TYPE", "NULL")
	addColumns(&g, "", d.Schema.Columns)
	if err := g.write(&out); err != nil {
		return err
	}
	_, err := p.stdout.Write([]byte(out.String()))
	return err
}

// shortRange omits the time of day if it is midnight.
func shortRange(r string) string { return strings.ReplaceAll(r, "T00:00:00Z", "") }

// shortDuration omits minutes and seconds that are zero.
func shortDuration(d time.Duration) string {
	text := d.String()
	if whole, ok := strings.CutSuffix(text, "m0s"); ok {
		text = whole + "m"
	}
	if whole, ok := strings.CutSuffix(text, "h0m"); ok {
		text = whole + "h"
	}
	return text
}

// addColumns adds a line for each column, and for each field of a struct inside it.
func addColumns(g *grid, prefix string, columns []api.ExportColumn) {
	for _, c := range columns {
		null, path := "", prefix+c.Name+"."
		if c.Nullable {
			null = "yes"
		}
		if c.Bloom {
			c.Type += ", bloom"
		}
		shown := c.Type
		for _, setting := range [][2]string{{"merge", c.Merge}, {"by", c.By}, {"round", c.Round}, {"from", c.From}, {"set", c.Set}} {
			if setting[1] != "" {
				shown += ", " + setting[0] + " " + setting[1]
			}
		}
		g.add(prefix+c.Name, shown, null)
		for c.Fields != nil && len(*c.Fields) > 0 && c.Type != "struct" {
			c = (*c.Fields)[len(*c.Fields)-1]
		}
		if c.Fields != nil {
			addColumns(g, path, *c.Fields)
		}
	}
}

func (p *program) releaseArchiveCommand() *cobra.Command {
	var yes, dryRun bool
	c := &cobra.Command{
		Use:   "release-archive TABLE LOCATION",
		Short: "Stop relying on an archive that is lost or no longer wanted",
		Long: `Releases an export with keep_dropped. It deletes no file. nyala status shows the location.

If the definition no longer has the export, expired ranges stop waiting for it, and are deleted
permanently. Otherwise the export continues with whatever its destination has now, even nothing, and
lacks the ranges that were dropped since. Purges no longer wait for the released copy.`,
		Example: "  nyala table release-archive events s3://lake/events",
		Args:    arguments("TABLE", "LOCATION"),
	}
	t := p.target(c)
	c.Flags().BoolVar(&yes, "yes", false, "skip confirmation")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only say what would happen")
	c.RunE = func(c *cobra.Command, args []string) error {
		if !yes && !dryRun && !isTerminal(p.stdin) {
			return usageError("to release the archive without confirmation, pass --yes")
		}
		client, err := t.client(c.Context())
		if err != nil {
			return err
		}
		fmt.Fprintf(p.stderr, "Table %s will no longer rely on %s: expired ranges can be deleted without a copy there.\n", args[0], args[1])
		if dryRun {
			return nil
		}
		if !yes {
			fmt.Fprint(p.stderr, "Type yes to continue: ")
			if answer, _ := p.readAnswer(); answer != "yes" {
				return fmt.Errorf("nothing was released: got %q, want yes", answer)
			}
		}
		route := "/api/v1/tables/" + args[0] + "/release-archive"
		if _, err = call(c.Context(), client, http.MethodPost, route, url.Values{"location": {args[1]}}, &struct{}{}); err == nil {
			fmt.Fprintln(p.stderr, "The archive is released.")
		}
		return err
	}
	return c
}
