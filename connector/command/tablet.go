package command

// The nyala tablet list command.

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"nyala/connector/api"
)

func (p *program) tabletCommand() *cobra.Command {
	return onlyCommands(&cobra.Command{Use: "tablet", Short: "List, flush, compact and offload the tablets that store the tables"},
		p.tabletListCommand(), p.tabletFlushCommand(), p.tabletCompactCommand(), p.tabletOffloadCommand(), p.tabletSweepCommand())
}

func (p *program) tabletListCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "list [TABLE]",
		Short: "List the tablets with their rows and files",
		Long: `Lists the tablets of one table or of all tables. FILES counts Parquet files, which are compacted in
the background. HEIGHT is the number of files that a lookup of one key may have to check. DEAD
counts the replaced or deleted rows in the files. Compaction reclaims their space.

A tablet that receives no writes sleeps. It needs no leader and no memory, can still be read, and
wakes when rows arrive. Its files are not counted. A figure that is not known is shown as "-".

For a table with cold ranges, LOCAL is the size on one replica's disk, and COLD the size in cold
storage. PENDING is the part of LOCAL that is due to move there.`,
		Example: "  nyala tablet list events",
		Args:    cobra.MaximumNArgs(1),
	}
	t := p.target(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print all details as JSON")
	c.RunE = t.withClient(func(ctx context.Context, client *api.Client, args []string) error {
		var s api.Status
		if _, err := get(ctx, client, "/api/v1/status", &s); err != nil {
			return err
		}
		tables, tablets := s.Tables, s.Tablets
		if len(args) == 1 {
			tables = slices.DeleteFunc(tables, func(t api.Table) bool { return t.Name != args[0] })
			if len(tables) == 0 {
				return usageError("table %s does not exist: nyala status lists all tables", args[0])
			}
			tablets = slices.DeleteFunc(tablets, func(t api.Tablet) bool { return t.Table != args[0] })
		}
		if asJSON {
			return p.printJSON(tablets)
		}
		sizes := sizeColumnsOf(tables)
		names := append([]string{"TABLET", "TABLE", "RANGE", ">BUCKET", "LEADER", ">ROWS", ">DEAD"}, sizes.names()...)
		g := newGrid(append(names, ">FILES", ">HEIGHT")...)
		for _, t := range tablets {
			leader := dash(t.Leader)
			if t.Asleep {
				leader = "(asleep)"
			}
			g.add(append([]any{t.ID, t.Table, dash(shortRange(t.Range)), t.Bucket, leader}, tabletFigures(t, sizes)...)...)
		}
		return g.write(p.stdout)
	})
	return c
}

// tabletFigures returns the cells ROWS, DEAD, the sizes, FILES and HEIGHT.
func tabletFigures(t api.Tablet, columns sizeColumns) []any {
	r, ok := reportingReplica(t)
	sizes := columns.cells(t.Bytes, t.ColdBytes, t.PendingBytes)
	switch {
	case t.Asleep && ok:
		return slices.Concat([]any{count(t.Rows), count(r.DeadRows)}, sizes, []any{"-", "-"})
	case t.Asleep:
		return slices.Concat([]any{count(t.Rows), "-"}, sizes, []any{"-", "-"})
	case ok:
		return slices.Concat([]any{count(t.Rows), count(r.DeadRows)}, sizes, []any{r.DiskRowSets, r.Height})
	}
	return slices.Concat([]any{"-", "-"}, columns.unknown("-"), []any{"-", "-"})
}

// reportingReplica returns the leader, a sleeping replica, or else the one that has applied the most.
func reportingReplica(t api.Tablet) (best api.Replica, ok bool) {
	for _, r := range t.Replicas {
		if r.Leader || r.State == api.ReplicaAsleep {
			return r, true
		}
		if r.AppliedIndex > best.AppliedIndex {
			best, ok = r, true
		}
	}
	return best, ok
}
