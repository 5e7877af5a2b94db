package command

// The nyala tablet offload command.

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"nyala/connector/api"
)

// offloadWork sends few requests at a time, because the uploads share the network with replication.
// The status lists a table's tablets by range, so the oldest range moves first.
var offloadWork = tabletRequests{route: "offload", atOnce: 4, stopAt: []string{"no_cold_ranges", "cold_unavailable"}}

func (p *program) tabletOffloadCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "offload TABLET|TABLE",
		Short: "Move the ranges that are due to cold storage now",
		Long: `Moves the files of a table's old ranges to cold storage, oldest first, and waits for that to finish.
The table needs range.cold, and a range is due once it ended range.cold.after ago. Newer ranges stay
on the local disks.

Ranges that are due also move automatically. Use this command if you need the disk space now, or to
check that a new destination works.`,
		Example: "  nyala tablet offload events\n  nyala tablet offload 16",
		Args:    arguments("TABLET|TABLE"),
	}
	t := p.target(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print the results as JSON")
	c.RunE = t.withClient(func(ctx context.Context, client *api.Client, args []string) error {
		_, tablets, err := fetchTablets(ctx, client, args[0])
		if err != nil {
			return err
		}
		done, failed := p.workOn(ctx, client, tablets, offloadWork)
		if asJSON {
			return cmp.Or(p.printJSON(done), failed)
		}
		if moved := slices.DeleteFunc(done, func(w api.TabletWork) bool { return !w.Done }); len(moved) > 0 {
			return cmp.Or(p.printOffloaded(moved), failed)
		}
		if failed != nil {
			return failed
		}
		tables, tablets, err := fetchTablets(ctx, client, args[0]) // the cluster may have moved them meanwhile
		if err == nil {
			fmt.Fprintln(p.stderr, whyNothingMoved(tables, tablets))
		}
		return err
	})
	return c
}

func (p *program) printOffloaded(moved []api.TabletWork) error {
	g := newGrid("TABLET", "TABLE", "RANGE", ">BUCKET", ">LOCAL", ">COLD")
	var bytes int64
	for _, w := range moved {
		bytes += max(0, w.After.ColdBytes-w.Before.ColdBytes)
		g.add(w.Tablet, w.Table, dash(shortRange(w.Range)), w.Bucket,
			change(size(w.Before.Bytes), size(w.After.Bytes)), change(size(w.Before.ColdBytes), size(w.After.ColdBytes)))
	}
	if err := g.write(p.stdout); err != nil {
		return err
	}
	fmt.Fprintf(p.stderr, "Moved %s of %s to cold storage.\n", size(bytes), plural(len(moved), "tablet"))
	return nil
}

// whyNothingMoved explains an offload without effect. It relies on the cluster's figures, because
// the client's clock may differ from the one that decides which ranges are due.
func whyNothingMoved(tables []api.Table, tablets []api.Tablet) string {
	if len(tablets) == 0 {
		return "Nothing moved, because the table has no ranges yet."
	}
	name := tablets[0].Table
	var setting *api.Cold
	if i := slices.IndexFunc(tables, func(t api.Table) bool { return t.Name == name }); i >= 0 {
		setting = tables[i].Cold
	}
	var cold, pending int64
	for _, t := range tablets {
		cold, pending = cold+t.ColdBytes, pending+t.PendingBytes
	}
	oldestLocal := slices.IndexFunc(tablets, func(t api.Tablet) bool { return t.Rows > 0 && t.ColdBytes == 0 })
	switch {
	case setting == nil:
		return fmt.Sprintf("Nothing moved, because table %s has no range.cold.", name)
	case setting.None:
		return fmt.Sprintf("Nothing moved, because table %s has cold: none, which keeps its ranges on the local disks.", name)
	case pending > 0:
		return fmt.Sprintf("Nothing moved, although %s is due. Check nyala status, and try again.", size(pending))
	case cold > 0:
		return fmt.Sprintf("Nothing moved, because the ranges that are due are already in %s. Others move %s after their end.",
			setting.To, setting.After)
	case oldestLocal < 0:
		return "Nothing moved, because there are no rows."
	}
	return fmt.Sprintf("No range is due yet. A range of table %s moves %s after its end, and the oldest range with rows is %s.",
		name, setting.After, shortRange(tablets[oldestLocal].Range))
}
