package command

// Nyala tablet flush, nyala tablet compact.

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"nyala/connector/api"
)

// worksAtOnce is how many tablets are asked at once. A node merges the files of one at a time, but
// different nodes lead them.
const worksAtOnce = 8

func (p *program) tabletFlushCommand() *cobra.Command {
	return p.tabletWorkCommand(&cobra.Command{
		Use:   "flush TABLET|TABLE",
		Short: "Write the rows in memory into files now",
		Long: `Writes the rows that a tablet, or all tablets of a table, have in memory into files, and waits until that is done. They do
so by themselves after two minutes at most.`,
		Example: "  nyala tablet flush events",
	}, "flush", "There are no rows in memory: nothing to do for %s.\n")
}

func (p *program) tabletCompactCommand() *cobra.Command {
	return p.tabletWorkCommand(&cobra.Command{
		Use:   "compact TABLET|TABLE",
		Short: "Merge files now, and give back the space of dead rows",
		Long: `Merges all small files of a tablet, or of each tablet of a table, into one, and waits until that is done. Larger files are
written again if they have rows that were replaced or deleted. Tablets merge their files by themselves when it pays: this does
more, and writes more. A row that was replaced goes when it is older than the table's history.`,
		Example: "  nyala tablet compact events\n  nyala tablet compact 16",
	}, "compact", "There are no small files to merge and no dead rows to leave out: nothing to do for %s.\n")
}

// tabletWorkCommand has the leaders of tablets do what their route says.
func (p *program) tabletWorkCommand(c *cobra.Command, route, nothing string) *cobra.Command {
	var asJSON bool
	c.Args = arguments("TABLET|TABLE")
	t := p.target(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print what was done as JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		client, err := t.client(c.Context())
		if err != nil {
			return err
		}
		var s api.Status
		if _, err := get(c.Context(), client, "/api/v1/status", &s); err != nil {
			return err
		}
		tablets, err := tabletsNamed(&s, args[0])
		if err != nil {
			return err
		}
		done, failed := p.workOn(c.Context(), client, tablets, route)
		if asJSON {
			raw, err := json.Marshal(done)
			if err == nil {
				err = p.printJSON(raw)
			}
			if err != nil {
				return err
			}
		} else if err := p.printWork(done, route, nothing); err != nil {
			return err
		}
		return failed
	}
	return c
}

// tabletsNamed are the tablets of the table of that name, or the one with that id.
func tabletsNamed(s *api.Status, name string) ([]api.Tablet, error) {
	table := slices.ContainsFunc(s.Tables, func(t api.Table) bool { return t.Name == name })
	tablets := slices.DeleteFunc(s.Tablets, func(t api.Tablet) bool { return table && t.Table != name || !table && t.ID != name })
	if !table && len(tablets) == 0 {
		return nil, wrongUse("there is no table and no tablet %s: nyala tablet list shows them", name)
	}
	return tablets, nil
}

// workOn asks for work on each tablet. It goes on when one fails, and tells the first error.
func (p *program) workOn(ctx context.Context, client *api.Client, tablets []api.Tablet, route string) ([]api.TabletWork, error) {
	done, failed := make([]api.TabletWork, len(tablets)), make([]error, len(tablets))
	var mu sync.Mutex
	ready := 0
	var g errgroup.Group
	g.SetLimit(worksAtOnce)
	for i, t := range tablets {
		g.Go(func() error {
			failed[i] = p.workOnOne(ctx, client, t.ID, route, &done[i])
			mu.Lock()
			defer mu.Unlock()
			ready++
			p.showProgress("%d of %s ", ready, plural(len(tablets), "tablet"))
			return nil
		})
	}
	g.Wait()
	p.showProgress("")
	done = slices.DeleteFunc(done, func(w api.TabletWork) bool { return w.Tablet == "" })
	failed = slices.DeleteFunc(failed, func(err error) bool { return err == nil })
	switch len(failed) {
	case 0:
		return done, nil
	case 1:
		return done, failed[0]
	}
	return done, fmt.Errorf("%w (and so for %s more)", failed[0], plural(len(failed)-1, "tablet"))
}

func (p *program) workOnOne(ctx context.Context, client *api.Client, tablet, route string, out *api.TabletWork) error {
	res, err := client.Do(ctx, http.MethodPost, "/api/v1/tablets/"+tablet+"/"+route, nil, nil)
	if err != nil {
		return fmt.Errorf("tablet %s: %w", tablet, err)
	}
	defer res.Body.Close()
	if err := json.NewDecoder(res.Body).Decode(out); err != nil {
		return fmt.Errorf("tablet %s: cannot read the answer of %s: %w", tablet, client.Server, err)
	}
	return nil
}

func (p *program) printWork(done []api.TabletWork, route, nothing string) error {
	g := newGrid("TABLET", "TABLE", "RANGE", ">BUCKET", "LEADER", ">FILES", ">SIZE", ">DEAD")
	idle, dead := 0, int64(0)
	for _, w := range done {
		dead += w.After.DeadRows
		if !w.Done {
			idle++
			continue
		}
		g.add(w.Tablet, w.Table, dash(shortRange(w.Range)), w.Bucket, w.Node,
			change(count(int64(w.Before.DiskRowSets)), count(int64(w.After.DiskRowSets))),
			change(size(w.Before.Bytes), size(w.After.Bytes)), change(count(w.Before.DeadRows), count(w.After.DeadRows)))
	}
	if idle < len(done) {
		if err := g.write(p.stdout); err != nil {
			return err
		}
	}
	if idle > 0 {
		fmt.Fprintf(p.stdout, nothing, plural(idle, "tablet"))
	}
	if dead > 0 && route == "compact" {
		fmt.Fprintf(p.stdout, "%s stay: reads of the past may still ask for them, as far back as the table's `history`.\n", plural(int(dead), "dead row"))
	}
	return nil
}

// change prints a value of before and of after.
func change(before, after string) string {
	if before == after {
		return after
	}
	return before + " -> " + after
}
