package erase

// Lists what a purge has not removed.

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/store/batch"
)

func (r *run) listNodes(view *catalog.Snapshot, said map[string]api.Local) {
	for _, n := range view.Nodes {
		switch fault := said[n.Name].Node.DiskFault; {
		case n.PurgeDue != 0:
			r.remains("node %s is down: it purges its disks before it serves again; if it never returns, wipe them", n.Name)
		case fault != "":
			r.remains("node %s cannot purge a failed disk: wipe it (%s)", n.Name, fault)
		default:
			r.update(func(d *api.Deletion) { d.Nodes = append(d.Nodes, n.Name) })
		}
	}
}

// listLetters lists the dead letters and replayed rows that stay, although they may have the values.
func (r *run) listLetters(ctx context.Context) error {
	view, s := r.System.Catalog.Snapshot(), r.selected
	var unsearched, binary, foreign, rebuilt int
	err := r.eachInTable(ctx, &selection{table: s.letters.table, plan: s.letters.plan}, func(b *batch.Batch, row int) {
		switch parts := letterRecord(b, row); {
		case s.letters.test(b, row):
		case !writes(view, sourceOf(b, row), r.Table):
			if s.search != nil && s.search(parts) {
				foreign++
			}
		case s.search == nil:
			unsearched++
		case slices.ContainsFunc(parts, isBinary):
			binary++
		}
	})
	if err == nil && s.rows.table.Rebuilt.At != 0 {
		err = r.eachInTable(ctx, &selection{table: s.replays.table, plan: s.replays.plan}, func(b *batch.Batch, row int) {
			_, known := replayMatches(s.rows.plan, cell(replaySchema, b, "row", row).Bytes)
			if !known && writes(view, sourceOf(b, row), r.Table) && !s.replays.test(b, row) {
				rebuilt++
			}
		})
	}
	list := func(to func(string, ...any), n int, what string) {
		if n > 0 {
			to("%s %s", english.Plural(n, "dead letter", ""), what)
		}
	}
	list(r.remains, unsearched, "not searched, because the condition is not = or in on text, integers or UUIDs: add --contains TEXT")
	list(r.outOfReach, binary, "with binary data, in which only text can be found: review with nyala dead-letters list")
	list(r.outOfReach, foreign, "of other tables with these values: see nyala dead-letters delete --contains TEXT --purge")
	list(r.outOfReach, rebuilt, "replayed before the rebuild, in whose copy in nyala.replays only text can be found")
	return err
}

// listOldTables lists what rebuilds have left of the rows.
func (r *run) listOldTables(ctx context.Context) error {
	view := r.System.Catalog.Snapshot()
	for _, t := range view.Tables {
		if !t.Retired || !strings.HasPrefix(t.Name, r.Table+"_before_") && !strings.HasPrefix(t.Name, r.target().FormerName+"_before_") &&
			t.ID != r.target().Rebuilt.Origin {
			continue
		}
		var s *read.Settled
		old, err := r.selectFrom(view, t.Name, r.Where, nil)
		if err == nil {
			s, err = r.settle(ctx, t, func(t *catalog.Table) []catalog.TabletID { return read.Candidates(t, old.plan) })
		}
		if err != nil || r.mayStore(ctx, old, slices.Concat(s.Tablets, droppedTablets(t)), s.Timestamp) {
			r.remains("table %s, which a rebuild left, may have the rows too: purge or drop it, and repeat the command", t.Name)
		}
	}
	if view.RebuildFailed(r.Table) {
		r.remains("the error of the last rebuild may quote a row: run nyala table cancel-rebuild %s, and repeat the command", r.Table)
	}
	return ctx.Err()
}

// listCopies lists the copies outside the cluster.
func (r *run) listCopies() {
	view, config := r.System.Catalog.Snapshot(), r.Config()
	var topics, former []string
	for _, k := range view.Connectors {
		if k.Table == r.Table || r.selected.rows == nil {
			topics = append(topics, k.Topics...)
		}
	}
	for _, k := range config.Connectors {
		if k.Table == r.Table || r.selected.rows == nil {
			topics = slices.Concat(topics, k.Topics, strings.Fields(k.DeadLetterTopic))
		}
	}
	if slices.Sort(topics); len(topics) > 0 {
		r.outOfReach("Kafka: the records in %s; a seek or a recovery can read them again", strings.Join(slices.Compact(topics), ", "))
	}
	for _, b := range config.Backups {
		r.outOfReach("the backups in %s: those of this cluster up to now are deleted by about %s, if later ones succeed", b.To,
			time.UnixMicro(int64(r.Times().Now)).Add(b.Keep+b.Every).UTC().Format(time.RFC3339))
		if strings.HasPrefix(b.To, "s3://") {
			r.outOfReach("earlier object versions and incomplete uploads in %s, if the bucket keeps them", b.To)
		}
	}
	for _, e := range config.Exports {
		switch {
		case r.selected.of(e.Table) == nil:
		case strings.HasPrefix(e.To, "s3://"):
			r.outOfReach("earlier object versions and incomplete uploads in %s, if the bucket keeps them", e.Location())
		case e.Node == "" && len(view.Nodes) > 1:
			r.outOfReach("the copies of %s on other nodes, unless all nodes share that directory", e.Location())
		}
	}
	for _, n := range view.Nodes {
		if len(n.Past) > 0 {
			former = append(former, n.Name)
		}
	}
	for _, n := range view.RemovedNodes {
		former = append(former, n.Name)
	}
	if len(former) > 0 {
		r.outOfReach("the former data directories of %s", strings.Join(former, ", "))
	}
	if r.selected.rows == nil {
		r.outOfReach("the rows of replayed dead letters: purge them with nyala delete")
	}
	r.outOfReach("manual backups and exports, exports that are no longer configured, other tables, and what readers have copied")
}
