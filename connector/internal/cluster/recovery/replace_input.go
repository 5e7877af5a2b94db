package recovery

// What backups and Kafka still have for the tablets without a replica.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/job/backup"
	"nyala/connector/internal/job/vault"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/offsets"
)

// searchLimit bounds the queries of one connector's Kafka. It may have been lost with the nodes.
const searchLimit = 10 * time.Second

// connectorLogs is what a connector has read, and what Kafka has of it.
type connectorLogs struct {
	connector *catalog.Connector
	config    configs.Connector // zero if it was removed

	checkpoints []catalog.Checkpoint
	begun       map[offsets.Source]int64

	partitions map[offsets.Source]ingest.Log // those that the connector reads now
	compacted  map[string]time.Duration      // by topic: how long compaction keeps its tombstones
	unknown    error                         // why Kafka could not be queried

	hasRegistry bool           // it may read schemas from a registry
	now         catalog.Micros // the timestamp of the query
}

func (l *connectorLogs) followsKeys() bool { return l.config.Write == configs.WriteChanges }

// replacesRows reports whether each of the connector's records replaces the entire row.
func (l *connectorLogs) replacesRows() bool {
	return l.followsKeys() || l.config.Write == configs.WriteUpsert
}

// listLogs returns no partitions for a removed connector, because it reads nothing again.
func (r *Recoverer) listLogs(ctx context.Context, k *catalog.Connector) *connectorLogs {
	logs := &connectorLogs{connector: k, begun: map[offsets.Source]int64{}, partitions: map[offsets.Source]ingest.Log{}}
	logs.now = r.Clocks.Times().Timestamp
	for _, c := range r.Catalog.Checkpoints() {
		if c.Source.Connector == k.Name {
			logs.checkpoints = append(logs.checkpoints, c)
			logs.begun[c.Source], _ = r.Catalog.Begun(c.Source)
		}
	}

	configured := r.Definition.Connectors()
	if i := slices.IndexFunc(configured, func(c configs.Connector) bool { return c.Name == k.Name }); i >= 0 && !k.Removed {
		logs.config = configured[i]
		logs.unknown = r.queryLogs(ctx, k, configured[i], logs)
	}
	return logs
}

func (r *Recoverer) queryLogs(ctx context.Context, k *catalog.Connector, c configs.Connector, out *connectorLogs) error {
	ctx, cancel := context.WithTimeout(ctx, searchLimit)
	defer cancel()
	options, err := r.OptionsOf(c)
	if err != nil {
		return err
	}
	out.hasRegistry = options.Kafka.Registry != nil
	logs, err := ingest.OpenLogs(ctx, options)
	if err != nil {
		return err
	}
	defer logs.Close()
	if k.Kafka != "" && k.Kafka != logs.Kafka {
		return errors.New("its brokers belong to another Kafka cluster")
	}
	for _, p := range logs.Partitions {
		out.partitions[p.Source] = p
	}
	out.compacted, err = logs.TombstonesKept(ctx)
	return err
}

// isCompactedFor reports whether the compaction of a topic may have removed a record that a tablet needs.
// One that follows the changes of keys needs only the last of each, and the tombstones of its saved rows.
func (l *connectorLogs) isCompactedFor(e *emptied, topic string) bool {
	kept, isCompacted := l.compacted[topic]
	lacksTombstones := e.saved != nil && l.now-e.backedUp > catalog.Micros(kept.Microseconds())
	return isCompacted && (!l.followsKeys() || e.table.Schema.Combines() || lacksTombstones)
}

// findBackup gives the emptied tablets what the most useful backup has of them. A backup that was
// requested must exist. A failure at a scheduled location is only a warning, because it may have been
// lost with the nodes.
func (r *Recoverer) findBackup(ctx context.Context, p *recoveryPlan, view *catalog.Snapshot, q request) error {
	isRequested := q.From != "" && q.From != api.NoBackup
	if q.Backup != "" && !isRequested {
		return web.BadRequest("--backup needs --from with the location of the backup")
	}
	if len(p.emptied) == 0 || q.From == api.NoBackup {
		return nil
	}

	var locations []string
	if isRequested {
		from, err := backup.ParseLocation("from", q.From)
		if err != nil {
			return err
		}
		locations = []string{from}
	} else {
		for _, b := range r.Definition.Now().Config.Backups {
			locations = union(locations, b.To)
		}
	}

	var best candidate
	for _, from := range locations {
		found, err := r.searchBackups(ctx, p, view, from, vault.ID(q.Backup))
		switch {
		case err != nil && isRequested:
			return web.Errorf(http.StatusConflict, "restore_rejected", "nothing was recovered: %s: %v", from, err)
		case err != nil:
			p.warnOfTablets("the backups in %s cannot be read on node %s, so they are not used: %v", from, r.Self.ID, err)
		case found.isBetter(best):
			best = found
		}
	}
	if best.tablets == 0 && isRequested {
		return web.Errorf(http.StatusConflict, "restore_rejected", "nothing was recovered: %s has no such backup of this cluster with "+
			"a table that has lost a tablet: see nyala backup list", q.From)
	}
	if best.tablets > 0 {
		p.use(best, view)
		p.restore.Node = r.Self.ID
	}
	return nil
}

// candidate is a backup, with the number of emptied tablets whose table it has.
type candidate struct {
	*vault.Manifest
	from    string
	tablets int
}

func (c candidate) isBetter(o candidate) bool {
	return c.tablets > o.tablets || (c.tablets > 0 && c.tablets == o.tablets && c.At > o.At)
}

// searchBackups returns the newest backup at a location among those that have most of the tablets. The
// very newest may lack their tables, because it was taken after the loss.
func (r *Recoverer) searchBackups(ctx context.Context, p *recoveryPlan, view *catalog.Snapshot, from string,
	only vault.ID) (best candidate, _ error) {
	v, err := backup.Open(r.Host, from)
	if err != nil {
		return best, err
	}
	defer v.Close()
	ids, err := v.IDs(ctx)
	if err != nil {
		return best, err
	}

	for _, id := range slices.Backward(ids) {
		if !id.Of(view.Cluster) || (only != "" && id != only) || best.tablets == len(p.emptied) {
			continue
		}
		found := candidate{from: from}
		if found.Manifest, err = v.Read(ctx, id); err != nil {
			return best, fmt.Errorf("%w; pass --from and --backup to use another one", err)
		}
		for _, e := range p.emptied {
			if fits(found.Manifest, view, e) {
				found.tablets++
			}
		}
		if found.isBetter(best) {
			best = found
		}
	}
	return best, nil
}

// fits reports whether a backup has an earlier state of a tablet's table. A rebuilt or restored table
// has another id. A recovered catalog may lack columns, settings or ranges that the backup has.
func fits(m *vault.Manifest, view *catalog.Snapshot, e *emptied) bool {
	i := slices.IndexFunc(m.Tables, func(t catalog.Table) bool { return t.ID == e.table.ID && t.Created == e.table.Created })
	if i < 0 || m.Cluster.ID != view.Cluster.ID || m.Format > view.Format || m.Tables[i].Schema.Version > e.table.Schema.Version {
		return false
	}
	isNewer := func(saved catalog.SavedConnector) bool {
		k, ok := view.Connector(saved.Name)
		return saved.Table == m.Tables[i].Name && (!ok || saved.InForce().Version > k.InForce().Version)
	}
	partition, hasRange := m.Tables[i].Partition(e.Low)
	isSameRange := partition.Created == e.created
	return !slices.ContainsFunc(m.Connectors, isNewer) && (isSameRange || (!hasRange && e.Low >= m.Tables[i].Floor))
}

// use records what a backup has of each emptied tablet.
func (p *recoveryPlan) use(b candidate, view *catalog.Snapshot) {
	p.Backup = string(b.ID)
	p.restore.From, p.restore.Backup = b.from, p.Backup
	for _, e := range p.emptied {
		if !fits(b.Manifest, view, e) {
			continue
		}
		e.backedUp, e.connectors = b.At, b.Connectors
		isSame := func(t catalog.SavedTablet) bool { return t.Table == e.Table && t.Low == e.Low && t.Bucket == e.Bucket }
		if i := slices.IndexFunc(b.Tablets, isSame); i >= 0 {
			e.saved = &b.Tablets[i]
		}
	}
}
