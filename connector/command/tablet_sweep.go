package command

// The nyala tablet sweep command, and its table in the status.

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"nyala/connector/api"
)

func (p *program) tabletSweepCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "sweep",
		Short: "List cold storage now, delete its garbage, and name its unknown objects",
		Long: `Lists the cluster's objects in cold storage, and deletes the replaced and dropped ones whose grace has
passed. The cluster also does that by itself, at least once a day. Use this command after you have
corrected what kept an object from being deleted, or after you have deleted objects by hand.

It prints the location of each object that no tablet explains, one per line. It never deletes those.`,
		Example: "  nyala tablet sweep\n  nyala tablet sweep > unknown.txt",
		Args:    arguments(),
	}
	t := p.target(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")

	c.RunE = t.withClient(func(ctx context.Context, client *api.Client, _ []string) error {
		var out api.ColdSweep
		if _, err := call(ctx, client, http.MethodPost, "/api/v1/cold/sweep", nil, &out); err != nil {
			return err
		}
		if asJSON {
			return p.printJSON(out)
		}

		for _, o := range out.Unknown {
			fmt.Fprintln(p.stdout, o.Location)
		}
		for _, d := range out.Destinations {
			unknown := plural(d.UnknownObjects, "unknown object")
			fmt.Fprintf(p.stderr, "%s has %s of garbage left, and %s.\n", d.To, size(d.GarbageBytes), unknown)
		}
		if len(out.Destinations) == 0 {
			fmt.Fprintln(p.stderr, "The cluster has nothing in cold storage.")
		}
		return nil
	})
	return c
}

func (p *page) coldStorage(destinations []api.ColdDestination) {
	g := newGrid("TO", "LISTED", ">GARBAGE", ">OLDEST", ">UNKNOWN")
	for _, d := range destinations {
		switch {
		case d.Listed == "":
			g.add(d.To, "-", "-", "-", "-")
		case d.GarbageObjects == 0:
			g.add(d.To, d.Listed, size(0), "-", size(d.UnknownBytes))
		default:
			g.add(d.To, d.Listed, size(d.GarbageBytes), time.Duration(d.OldestGarbageSeconds)*time.Second, size(d.UnknownBytes))
		}
	}
	p.section("Cold storage", g)
}
