package command

// The nyala table release-archive command.

import (
	"fmt"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"
)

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
