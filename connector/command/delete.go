package command

// The commands nyala delete and nyala dead-letters delete.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"nyala/connector/api"
	"nyala/store/schema"
	"nyala/store/where"
)

// deleteFlags are the flags of both commands.
type deleteFlags struct {
	api.DeleteRequest
	yes, asJSON bool
}

func (f *deleteFlags) addTo(c *cobra.Command, contains string) {
	s := c.Flags()
	s.StringArrayVar(&f.Where, "where", nil, "delete what matches this `condition`; if repeated, all must hold")
	s.StringArrayVar(&f.Contains, "contains", nil, contains)
	s.BoolVar(&f.Purge, "purge", false, "also remove the bytes from all files, logs and scheduled exports")
	s.BoolVar(&f.DryRun, "dry-run", false, "only count, and list the dead letters")
	s.BoolVar(&f.yes, "yes", false, "skip confirmation")
	s.BoolVar(&f.asJSON, "json", false, "print the result as JSON")
}

func (p *program) deleteCommand() *cobra.Command {
	var f deleteFlags
	c := &cobra.Command{
		Use:   "delete TABLE --where CONDITION",
		Short: "Delete the rows that match a condition, and optionally purge their bytes",
		Long: `Counts the rows that match a condition, and deletes them after confirmation. If the command is
interrupted, run it again. Deleted rows stay readable for the table's history, and stay in files
until those are compacted.

With --purge, the command returns when the rows and their earlier versions are in no file of any
node or scheduled export. It also purges the table's dead letters whose fields match the
condition. The affected tablets lose their history, and the exports their earlier snapshots.

It lists the copies that it cannot reach, such as Kafka and backups. The exit status is 3 if Nyala
itself still stores something, for example on a node that is down.

A dead letter or rescued value that merely contains the condition's values is listed, and stays.
To purge it too, pass --contains.

--contains finds a text in the same case, also with JSON's escapes. A number, or a text below 8 bytes,
must be a word: 42 is not in 142, 1.42 or 10:42:00.

For a hashed column, pass the clear value or its hash. A condition may test paths into nested and
json columns, as in nyala scan. A value that is also the name of a column needs single quotes.`,
		Example: `  nyala delete events --where 'user_id = 42' --dry-run
  nyala delete events --where 'user_id = 42' --purge --contains ann@example.com
  nyala delete events --where "props['email'] = 'ann@example.com'" --purge`,
		Args: arguments("TABLE"),
	}
	t := p.target(c)
	f.addTo(c, "with --purge: also purge the table's dead letters and rescued values that contain this `text`")
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(f.Where) == 0 {
			return usageError("pass a condition, such as --where 'user_id = 42'")
		}
		return p.delete(c.Context(), t, args[0], f)
	}
	return c
}

func (p *program) deleteLettersCommand() *cobra.Command {
	var f deleteFlags
	var all bool
	c := &cobra.Command{
		Use:   "delete",
		Short: "Delete dead letters",
		Long: `Counts the selected dead letters, and deletes them after confirmation. They can no longer be
replayed, and rows that were already replayed stay. --where refers to the columns of
nyala.dead_letters. To delete old dead letters regularly, set dead_letters.retain.`,
		Example: `  nyala dead-letters delete --connector app-events --where 'time < 2026-11-01'
  nyala dead-letters delete --contains ann@example.com --purge`,
		Args: arguments(),
	}
	t := p.target(c)
	f.addTo(c, "delete those that contain this `text` in their key, value or headers; if repeated, any")
	c.Flags().String("connector", "", "delete only dead letters from this `connector`")
	c.Flags().String("topic", "", "delete only dead letters from this `topic`")
	c.Flags().BoolVar(&all, "all", false, "delete all dead letters")
	c.RunE = func(c *cobra.Command, _ []string) error {
		for _, column := range []string{"connector", "topic"} {
			if flag := c.Flags().Lookup(column); flag.Changed {
				f.Where = append(f.Where, column+" = "+where.Quote(flag.Value.String()))
			}
		}
		if all == (len(f.Where)+len(f.Contains) > 0) {
			return usageError("pass either --all, or any of --connector, --topic, --where and --contains")
		} else if all {
			f.Where = []string{"offset >= 0"}
		}
		return p.delete(c.Context(), t, schema.DeadLettersTable, f)
	}
	return c
}

// delete counts, asks for confirmation, and deletes.
func (p *program) delete(ctx context.Context, t *target, table string, f deleteFlags) error {
	client, err := t.client(ctx)
	if err != nil {
		return err
	}
	dry := f.DeleteRequest
	dry.DryRun = true
	d, err := p.requestDelete(ctx, client, table, dry)
	for _, warning := range d.Warnings {
		fmt.Fprintf(p.stderr, "Warning: %s.\n", warning)
	}
	if err == nil && !f.DryRun {
		fmt.Fprint(p.stderr, deletionText(api.Deletion{Table: d.Table, DryRun: true, Rows: d.Rows, DeadLetters: d.DeadLetters,
			Tablets: d.Tablets, Letters: d.Letters}, f.Purge))
		if !f.yes {
			err = p.confirm(ctx, "This cannot be undone. Continue?")
		}
		if err == nil {
			d, err = p.requestDelete(ctx, client, table, f.DeleteRequest)
		}
	}
	if err != nil {
		return err
	}
	if f.asJSON {
		err = p.printJSON(d)
	} else {
		_, err = io.WriteString(p.stdout, deletionText(d, f.Purge))
	}
	if err == nil && !d.Complete && !d.DryRun {
		return &exitError{code: exitNotHealthy}
	}
	return err
}

func (p *program) requestDelete(ctx context.Context, client *api.Client, table string, q api.DeleteRequest) (d api.Deletion, _ error) {
	res, err := client.Do(ctx, http.MethodPost, "/api/v1/tables/"+table+"/delete", nil, q)
	if err != nil {
		return d, err
	}
	defer res.Body.Close()
	line := progressLine{p: p}
	defer line.end()
	for lines := json.NewDecoder(res.Body); !d.Done; {
		d = api.Deletion{}
		if err := lines.Decode(&d); err != nil || d.Error != "" {
			return d, fmt.Errorf("the delete is not complete: %v: run the command again", cmp.Or(err, errors.New(d.Error)))
		}
		if d.Step != "" {
			line.show(d.Step, d.Progress)
		}
	}
	return d, nil
}

func deletionSummary(d api.Deletion, purge bool) string {
	what := plural(d.Rows, "row") + " of table " + d.Table
	letters := plural(d.DeadLetters, "dead letter")
	if d.Table == schema.DeadLettersTable {
		what = letters
	} else if purge {
		what += " and " + letters
	}
	switch {
	case d.DryRun && purge:
		return fmt.Sprintf("Found %s. A purge ends the history of %s, and of the scheduled exports, whose archived ranges are not counted.",
			what, plural(d.Tablets, "tablet"))
	case d.DryRun:
		return "Found " + what + "."
	case !d.Complete:
		return "Deleted " + what + ". NOT COMPLETE: see below."
	case len(d.UncheckedTables) > 0:
		return "Deleted " + what + ". The rows may remain in table " + strings.Join(d.UncheckedTables, " or ") + ": see below."
	case purge:
		return "Deleted " + what + ". The purge is complete."
	}
	return "Deleted " + what + "."
}

const textMatchesMax = 20

const lettersShownMax = 10

func deletionText(d api.Deletion, purge bool) string {
	text := deletionSummary(d, purge) + "\n"
	list := func(title string, items ...string) {
		if lines := strings.Join(items, "\n  "); lines != "" {
			text += "\n" + title + ":\n  " + lines + "\n"
		}
	}
	var letters []string
	shown := d.Letters
	if d.Table == schema.DeadLettersTable { // the user has selected them, whereas a purge has found them
		shown = shown[:min(len(shown), lettersShownMax)]
	}
	for _, l := range shown {
		letters = append(letters, fmt.Sprintf("%s:%d:%d of connector %s, by %s", l.Topic, l.Partition, l.Offset, l.Connector,
			cmp.Or(l.By, "condition")))
	}
	if more := d.DeadLetters - int64(len(letters)); more > 0 && letters != nil {
		letters = append(letters, fmt.Sprintf("and %d more", more))
	}
	if d.DryRun {
		list("Dead letters to delete", letters...)
	}
	list("Rows that match only by text, and stay", d.TextMatches[:min(len(d.TextMatches), textMatchesMax)]...)
	if len(d.TextMatches) > textMatchesMax {
		text += "  and more: see --json\n"
	}
	list("Purged nodes", strings.Join(d.Nodes, ", "))
	list("Purged exports", d.Exports...)
	list("Still stored", d.Remaining...)
	list("Out of reach", d.OutOfReach...)
	return text
}
