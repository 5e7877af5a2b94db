package erase

// Lists what a purge has not removed.

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/internal/kafkaname"
)

func (r *run) listNodes(view *catalog.Snapshot, reports map[string]api.Local) {
	for _, n := range view.Nodes {
		reported := reports[n.Name].Node
		switch fault := reported.DiskFault; {
		case n.PurgeDue != 0 && isStalled(reported):
			r.remains("node %s cannot purge its disks, because %s: it does once that is repaired", n.Name, reported.Withdrawn.Reason)
		case n.PurgeDue != 0 && r.lacksColdStorage(view, reports[n.Name]):
			r.remains("node %s cannot purge its disks without cold storage: it does once that responds", n.Name)
		case n.PurgeDue != 0:
			r.remains("node %s is down: it purges its disks before it serves again; if it never returns, wipe them", n.Name)
		case fault != "":
			r.remains("node %s cannot purge a failed disk: wipe it (%s)", n.Name, fault)
		default:
			r.update(func(d *api.Deletion) { d.Nodes = append(d.Nodes, n.Name) })
		}
	}
}

// listRebuildError lists the examples of an error that RecordPurge has not removed.
func (r *run) listRebuildError(context.Context) error {
	if what, _, quotes := strings.Cut(r.System.Catalog.Snapshot().RebuildError, "\n"); quotes {
		r.remains("the error of the last rebuild may quote a row: run nyala table cancel-rebuild, and repeat the command (%s)", what)
	}
	return nil
}

// listCopies lists the copies outside the cluster.
func (r *run) listCopies(context.Context) error {
	view, config := r.System.Catalog.Snapshot(), r.Definition.Now().Config
	var former []string
	topics, kafkaOf := map[string][]string{}, map[string]string{}
	for _, k := range r.connectors {
		kafkaOf[k.Name] = k.Kafka
		if k.Table == r.Table || r.selected.rows == nil {
			topics[k.Kafka] = slices.Concat(topics[k.Kafka], k.Topics, strings.Fields(k.DeadLetterTopic))
		}
	}
	for _, k := range view.Connectors {
		if k.Table == r.Table || r.selected.rows == nil {
			topics[kafkaOf[k.Name]] = append(topics[kafkaOf[k.Name]], k.Topics...)
		}
	}
	for _, kafka := range slices.Sorted(maps.Keys(topics)) {
		if names := slices.Compact(slices.Sorted(slices.Values(topics[kafka]))); len(names) > 0 {
			r.outOfReach("%s: the records in %s; a seek or a recovery can read them again",
				kafkaname.Noun(kafka), strings.Join(names, ", "))
		}
	}
	for _, b := range config.Backups {
		r.outOfReach("the backups in %s: those of this cluster up to now are deleted by about %s, if later ones succeed", b.To,
			time.UnixMicro(int64(r.Clocks.Times().Now)).Add(b.Keep+b.Every).UTC().Format(time.RFC3339))
		if strings.HasPrefix(b.To, "s3://") {
			r.outOfReach("earlier object versions and incomplete uploads in %s, if the bucket keeps them", b.To)
		} else if configs.IsHDFS(b.To) {
			r.outOfReach("the HDFS snapshots of %s, if there are any", b.To)
		}
	}
	for _, e := range config.Exports {
		switch {
		case r.selected.of(e.Table) == nil:
		case strings.HasPrefix(e.To, "s3://"):
			r.outOfReach("earlier object versions and incomplete uploads in %s, if the bucket keeps them", e.Location())
		case configs.IsHDFS(e.To):
			r.outOfReach("the HDFS snapshots of %s, if there are any", e.Location())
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
	if r.target().Schema.LastDrop() > 1 {
		r.outOfReach("dropped columns, in rows that the condition does not match: remove them with nyala tablet compact %s", r.Table)
	}
	if to := r.target().ColdDirectory.To; to != "" {
		r.outOfReach("the objects of other clusters in %s, such as one whose backup was restored here", to)
	}
	r.outOfReach("manual backups and exports, exports that are no longer configured, other tables, log messages, " +
		"and what readers have copied")
	return nil
}
