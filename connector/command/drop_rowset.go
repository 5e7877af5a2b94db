package command

// The nyala unsafe drop-rowset command.

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"nyala/connector/api"
)

func (p *program) dropRowSetCommand() *cobra.Command {
	var yes, dryRun, asJSON bool
	c := &cobra.Command{
		Use:   "drop-rowset OBJECT",
		Short: "Give up the rows of an object that is lost in cold storage",
		Long: `If an object of a cold range is missing or corrupt, and no backup has it, that range can neither be
read nor written. This command removes the object's rows from the table, so that the rest of the
range works again. The rows are then lost permanently, and nyala gaps lists them.

OBJECT is the path that nyala status names. The command rejects an object that can be read, and one
that may only be out of reach, as in an outage. After an interruption, run it again.`,
		Example: "  nyala unsafe drop-rowset --dry-run s3://lake/cold/CLUSTER_ID/DIRECTORY/TABLET/ROWSET-HASH.parquet",
		Args:    arguments("OBJECT"),
	}
	c.Flags().BoolVar(&yes, "yes", false, "skip confirmation")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only say what would be lost")
	c.Flags().BoolVar(&asJSON, "json", false, "print what is lost as JSON")
	c.RunE = p.target(c).withClient(func(ctx context.Context, client *api.Client, args []string) error {
		const path = "/api/v1/cold/drop-rowset"
		var d api.DroppedRowSet
		if _, err := call(ctx, client, http.MethodPost, path, url.Values{"object": args, "dry_run": {"true"}}, &d); err != nil {
			return err
		}
		if !d.Dropped {
			p.printRowSetLoss(d, args[0])
		}

		if !dryRun && !yes && !d.Dropped {
			if err := p.confirm(ctx, "Give up these rows?"); err != nil {
				return err
			}
		}
		if !dryRun {
			if _, err := call(ctx, client, http.MethodPost, path, url.Values{"object": args}, &d); err != nil {
				return err
			}
		}

		if asJSON {
			return p.printJSON(d)
		}
		if d.Dropped {
			fmt.Fprintf(p.stderr, "The rowset is dropped. Table %s has lost %s, which nyala gaps lists.\n", d.Table, plural(d.Rows, "row"))
		}
		return nil
	})
	return c
}

func (p *program) printRowSetLoss(d api.DroppedRowSet, lost string) {
	fmt.Fprintf(p.stderr, "This permanently removes %s from table %s, in the range %s, bucket %d (tablet %s).\n",
		plural(d.Rows, "row"), d.Table, d.Range, d.Bucket, d.Tablet)
	fmt.Fprintf(p.stderr, "  first key  %s\n  last key   %s\n", d.FirstKey, d.LastKey)
	fmt.Fprintln(p.stderr, "Other rows between these keys stay. The table can then no longer be read as of an earlier time.")
	fmt.Fprintln(p.stderr, "Backups were not searched. One that has the object calls it objects/HASH, where HASH is the end of its name.")

	if rows := d.Objects[0]; rows != lost {
		fmt.Fprintf(p.stderr, "That is the file of keys. %s may still have the rows, but will be deleted too. Copy it first.\n", rows)
	}
	for _, to := range d.Exports {
		fmt.Fprintf(p.stderr, "The export to %s may still have the lost rows, but its next run can remove them. Save them first.\n", to)
	}
}
