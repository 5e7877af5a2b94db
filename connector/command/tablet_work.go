package command

// The nyala tablet flush and nyala tablet compact commands.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"nyala/connector/api"
)

// tabletRequests describes the requests that a command sends for its tablets.
type tabletRequests struct {
	route  string // the last element of the path
	atOnce int
	stopAt []string // the codes of errors that the remaining tablets would have too
}

func (q tabletRequests) stops(err error) bool {
	remote, ok := errors.AsType[*api.RemoteError](err)
	return ok && slices.Contains(q.stopAt, remote.Code)
}

// workConcurrency is the number of concurrent tablet requests. A node compacts one tablet at a
// time, but the tablets have leaders on different nodes.
const workConcurrency = 8

func (p *program) tabletFlushCommand() *cobra.Command {
	return p.tabletWorkCommand(&cobra.Command{
		Use:   "flush TABLET|TABLE",
		Short: "Flush the rows in memory to files now",
		Long: `Flushes the in-memory rows of a tablet, or of all tablets of a table, to files, and waits for that
to finish. Tablets flush automatically within two minutes.`,
		Example: "  nyala tablet flush events",
	}, "flush", "There are no rows in memory: nothing to do for %s.\n")
}

func (p *program) tabletCompactCommand() *cobra.Command {
	return p.tabletWorkCommand(&cobra.Command{
		Use:   "compact TABLET|TABLE",
		Short: "Compact files now, and reclaim the space of dead rows",
		Long: `Compacts all small files of a tablet, or of each tablet of a table, into one, and waits for that to
finish. Larger files are rewritten if they contain replaced or deleted rows or a dropped column, or
have another page size. Sleeping tablets are woken for that, and all of them if the table sets
page_size. Tablets compact automatically when it is worthwhile. This
command is more thorough, and writes more. A replaced row is removed only once it is older than the
table's history.`,
		Example: "  nyala tablet compact events\n  nyala tablet compact 16",
	}, "compact", "There are no small files to compact and no dead rows to remove: nothing to do for %s.\n")
}

// tabletWorkCommand completes a command that posts to route for each selected tablet.
func (p *program) tabletWorkCommand(c *cobra.Command, route, nothing string) *cobra.Command {
	var asJSON bool
	c.Args = arguments("TABLET|TABLE")
	t := p.target(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print the results as JSON")
	c.RunE = t.withClient(func(ctx context.Context, client *api.Client, args []string) error {
		_, tablets, err := fetchTablets(ctx, client, args[0])
		if err != nil {
			return err
		}
		done, failed := p.workOn(ctx, client, tablets, tabletRequests{route: route, atOnce: workConcurrency})
		if asJSON {
			return cmp.Or(p.printJSON(done), failed)
		}
		return cmp.Or(p.printWork(done, route, nothing), failed)
	})
	return c
}

// fetchTablets returns all tables, and the tablets that a command's argument names.
func fetchTablets(ctx context.Context, client *api.Client, name string) ([]api.Table, []api.Tablet, error) {
	var s api.Status
	if _, err := get(ctx, client, "/api/v1/status", &s); err != nil {
		return nil, nil, err
	}
	tablets, err := tabletsNamed(&s, name)
	return s.Tables, tablets, err
}

// tabletsNamed returns the tablets of the table with that name, or the tablet with that id.
func tabletsNamed(s *api.Status, name string) ([]api.Tablet, error) {
	table := slices.ContainsFunc(s.Tables, func(t api.Table) bool { return t.Name == name })
	tablets := slices.DeleteFunc(s.Tablets, func(t api.Tablet) bool { return table && t.Table != name || !table && t.ID != name })
	if !table && len(tablets) == 0 {
		return nil, usageError("no table or tablet is named %s: nyala tablet list shows them", name)
	}
	return tablets, nil
}

// workOn sends the request for each tablet, in their order. It continues after a failure whose
// code is not in stopAt, and returns the first error.
func (p *program) workOn(ctx context.Context, client *api.Client, tablets []api.Tablet, q tabletRequests) ([]api.TabletWork, error) {
	done, failed := make([]api.TabletWork, len(tablets)), make([]error, len(tablets))
	var mu sync.Mutex
	ready := 0
	var g errgroup.Group
	var stopped atomic.Bool
	g.SetLimit(q.atOnce)
	p.showProgress("0 of %s ", plural(len(tablets), "tablet"))
	for i, t := range tablets {
		g.Go(func() error {
			if stopped.Load() {
				return nil
			}
			_, err := call(ctx, client, http.MethodPost, "/api/v1/tablets/"+t.ID+"/"+q.route, nil, &done[i])
			if err != nil {
				failed[i] = fmt.Errorf("tablet %s: %w", t.ID, err)
			}
			if q.stops(err) {
				stopped.Store(true)
			}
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
	switch {
	case len(failed) == 0:
		return done, nil
	case stopped.Load():
		return done, failed[slices.IndexFunc(failed, q.stops)]
	case len(failed) == 1:
		return done, failed[0]
	}
	return done, fmt.Errorf("%w (%s more also failed)", failed[0], plural(len(failed)-1, "tablet"))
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
			change(size(w.Before.Bytes+w.Before.ColdBytes), size(w.After.Bytes+w.After.ColdBytes)),
			change(count(w.Before.DeadRows), count(w.After.DeadRows)))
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
		fmt.Fprintf(p.stdout, "%s kept: reads at earlier timestamps may still need them, as far back as the table's `history`.\n",
			plural(int(dead), "dead row"))
	}
	return nil
}

// change formats a value before and after an operation.
func change(before, after string) string {
	if before == after {
		return after
	}
	return before + " -> " + after
}
