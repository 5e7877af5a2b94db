package command

// The nyala unsafe forget-cold command.

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"nyala/connector/api"
)

const forgetColdWarning = `The cluster will send no more requests to %s.
Any objects that it has left there stay, with their rows, and no purge reaches them.
`

func (p *program) forgetColdCommand() *cobra.Command {
	var yes, dryRun, asJSON bool
	c := &cobra.Command{
		Use:   "forget-cold LOCATION",
		Short: "Stop using a location of cold storage that does not exist any more",
		Long: `After the last table has left a location of cold storage, the cluster still has to delete its objects
there. If the bucket was deleted, or its name was mistyped, that never succeeds. The cluster then
stays unhealthy, and purges are not complete.

This command makes the cluster give up. Any objects that are left in the location stay, so delete
them yourself. It is rejected while a table may have rows there: set cold: none for that table, or
drop it.`,
		Example: "  nyala unsafe forget-cold s3://laek/cold --dry-run\n  nyala unsafe forget-cold s3://laek/cold",
		Args:    arguments("LOCATION"),
	}
	t := p.target(c)
	c.Flags().BoolVar(&yes, "yes", false, "skip confirmation")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only say what would happen")
	c.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")

	c.RunE = t.withClient(func(ctx context.Context, client *api.Client, args []string) error {
		var out api.ColdForget
		forget := func(isDry bool) error {
			query := url.Values{"to": {args[0]}, "dry_run": {fmt.Sprint(isDry)}}
			_, err := call(ctx, client, http.MethodPost, "/api/v1/cold/forget", query, &out)
			return err
		}
		if err := forget(true); err != nil {
			return err
		}
		fmt.Fprintf(p.stderr, forgetColdWarning, out.Prefix)

		if !dryRun && !yes {
			if err := p.confirm(ctx, "Forget the location?"); err != nil {
				return err
			}
		}
		if !dryRun {
			if err := forget(false); err != nil {
				return err
			}
			fmt.Fprintf(p.stderr, "The cluster has forgotten %s.\n", args[0])
		}
		if asJSON {
			return p.printJSON(out)
		}
		return nil
	})
	return c
}
