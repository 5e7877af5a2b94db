package restore

// Turns a request and a manifest into the command that begins a restore.

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/vault"
	"nyala/connector/web"
	"nyala/offsets"
)

// plan is a manifest that is being reduced to what a request restores.
type plan struct {
	*vault.Manifest
	request    api.RestoreRequest
	definition *configs.Config   // of the backup
	names      map[string]string // as in catalog.BeginRestore
	warnings   []string
}

func rejected(format string, args ...any) error {
	return web.Errorf(http.StatusConflict, "restore_rejected", "nothing was restored: "+format, args...)
}

// choose returns the backup that a request means. It does not guess between clusters: after a loss,
// the newest backup may be that of the empty replacement.
func choose(ctx context.Context, v *vault.Vault, q api.RestoreRequest, view *catalog.Snapshot) (vault.ID, error) {
	if q.Backup != "" {
		return vault.ID(q.Backup), nil
	}
	if r := view.Restore; r != nil && r.From == q.From {
		return vault.ID(r.Backup), nil
	}
	ids, err := v.IDs(ctx)
	if err != nil {
		return "", err
	}
	var newest []vault.ID
	for _, id := range slices.Backward(ids) {
		if !slices.ContainsFunc(newest, func(o vault.ID) bool { return o.Cluster() == id.Cluster() }) {
			newest = append(newest, id)
		}
	}
	switch len(newest) {
	case 0:
		return "", rejected("the node finds no complete backup in %s", v.URI(""))
	case 1:
		return newest[0], nil
	}
	return "", rejected("%s has backups of %d clusters, whose newest are %v: see nyala backup list, and pass --backup ID",
		q.From, len(newest), newest)
}

// narrow removes the tables that were not requested.
func (p *plan) narrow() error {
	var has []string
	for _, t := range p.Describe().Tables {
		has = append(has, t.Name)
	}
	only := p.request.Table
	if len(has) == 0 {
		return rejected("backup %s has no tables: see nyala backup list, and pass --backup ID", p.ID)
	} else if only == "" {
		return nil
	} else if !slices.Contains(has, only) {
		return rejected("backup %s has no table %q, but %s: nyala backup list shows the others", p.ID, only, strings.Join(has, ", "))
	}
	p.Tables = slices.DeleteFunc(p.Tables, func(t catalog.Table) bool { return t.Name != only && !t.IsSystem() })
	p.Connectors = slices.DeleteFunc(p.Connectors, func(k catalog.SavedConnector) bool { return k.Table != only })
	p.Tablets = slices.DeleteFunc(p.Tablets, func(tablet catalog.SavedTablet) bool {
		return !slices.ContainsFunc(p.Tables, func(t catalog.Table) bool { return t.ID == tablet.Table })
	})
	return nil
}

// adapt gives the tables and connectors their names and replica counts in a cluster. It removes
// from the definition what the backup's catalog lacks.
func (p *plan) adapt(cluster configs.Cluster) {
	as, d := p.request.As, p.definition
	if at, ok := p.Purged[p.request.Table]; ok && as != "" {
		p.Purged[as] = at
	}
	if exports := p.Exports[p.request.Table]; exports != nil && as != "" { // a copy does not own the original's archives
		p.Exports[as] = nil
		for _, e := range exports {
			p.Exports[as] = append(p.Exports[as], catalog.Export{Location: e.Location})
		}
	}
	var tables []configs.Table
	for i := range p.Tables {
		t := &p.Tables[i]
		if t.Replicas = 1; t.IsSystem() {
			continue
		}
		j := slices.IndexFunc(d.Tables, func(o configs.Table) bool { return o.Name == t.Name })
		if t.Name, t.Replicas = cmp.Or(as, t.Name), cluster.Replicas; j >= 0 {
			own := d.Tables[j]
			if own.Name, own.RenamedFrom = t.Name, ""; own.Replicas > len(cluster.Nodes) {
				own.Replicas = cluster.Replicas
			}
			tables, t.Replicas = append(tables, own), cmp.Or(own.Replicas, t.Replicas)
		}
	}
	var connectors []configs.Connector
	for i := range p.Connectors {
		k, old := &p.Connectors[i], p.Connectors[i].Name
		if as != "" {
			k.Name, k.Table = strings.ReplaceAll(old, ".", "_")+"-"+as, as
		}
		p.names[old] = k.Name
		if j := slices.IndexFunc(d.Connectors, func(o configs.Connector) bool { return o.Name == old }); j >= 0 {
			own := d.Connectors[j]
			if as != "" { // the original may still be running
				own.Name, own.Table, own.ConsumerGroup, own.DeadLetterTopic = k.Name, as, own.ConsumerGroup+"-"+as, ""
			}
			connectors = append(connectors, own)
		}
	}
	d.Tables, d.Connectors = tables, connectors
}

// findSecrets replaces the fingerprints with the secrets of the request or of known connectors.
func (p *plan) findSecrets(known []configs.Connector) error {
	secrets := map[string]string{}
	for _, k := range known {
		secrets[p.Fingerprint(k.HashSecret.Reveal())] = k.HashSecret.Reveal()
	}
	for _, s := range p.request.HashSecrets {
		secrets[p.Fingerprint(s)] = s
	}
	find := func(fingerprint string) string { return secrets[fingerprint] }
	p.definition = p.definition.WithSecrets(find)
	for i := range p.Connectors {
		k := &p.Connectors[i]
		checkpoints := checkpointsOf(k)
		needed := k.OldestNeeded(checkpoints.Get)
		lacks := func(o configs.Connector) bool {
			return o.Name == k.Name && len(o.HashColumns) > 0 && o.HashSecret == ""
		}
		k.ReplaceSecrets(find)
		if len(k.Versions) == 0 || k.Versions[0].Version > needed || slices.ContainsFunc(p.definition.Connectors, lacks) {
			return rejected("backups hold no secrets: pass the hash_secret that connector %s had with --hash-secret-file", k.Name)
		}
	}
	return nil
}

func checkpointsOf(k *catalog.SavedConnector) *offsets.Checkpoints {
	all := &offsets.Checkpoints{}
	for _, span := range k.Read {
		all.Raise(span.Source(k.Name), span.Next)
	}
	return all
}

// summary is that of the revision. It is equal for equal requests.
func (p *plan) summary() string {
	text := "restore backup " + string(p.ID)
	if q := p.request; q.Table != "" {
		text += fmt.Sprintf(", table %s as %s", q.Table, cmp.Or(q.As, q.Table))
	}
	return text
}

// repeats returns the revision of an equal restore that is running or whose tables all exist, or 0.
func (p *plan) repeats(view *catalog.Snapshot) uint64 {
	if r := view.Restore; r != nil && r.Revise.Revision.Summary == p.summary() {
		return r.Revise.Revision.Number
	}
	for _, r := range view.Definition.Revisions {
		if r.Summary == p.summary() && !slices.ContainsFunc(p.Describe().Tables, func(want api.BackupTable) bool {
			t, ok := view.Table(want.Name)
			return !ok || t.Created != r.Time
		}) {
			return r.Number
		}
	}
	return 0
}

// command returns the command that begins the restore, or why the cluster would reject it.
func (s *Service) command(ctx context.Context, p *plan) (c catalog.BeginRestore, _ error) {
	view, err := s.Latest(ctx)
	if err != nil {
		return c, err
	}
	c = catalog.BeginRestore{
		ID: view.NextTable, From: p.request.From, Backup: string(p.ID), Node: s.System.Self.Node, SavedState: p.SavedState, Names: p.names,
	}
	c.Tablets = slices.Clone(c.Tablets)
	for i := range c.Tablets {
		c.Tablets[i].Image.Files = nil
	}
	if err = c.Conflict(view); err == nil {
		c.Revise, err = s.Changes.Extend(ctx, view, p.definition)
	}
	if err != nil {
		return c, rejected("%v", err)
	}
	c.Revise.Revision.Origin, c.Revise.Revision.Summary = api.OriginRestore, p.summary()
	return c, nil
}

// retainAll turns the tables' retention off.
func (p *plan) retainAll() {
	for i := range p.Tables {
		p.Tables[i].Retain = 0
	}
	for _, t := range p.definition.Tables {
		if t.Range != nil {
			t.Range.Retain = 0
		}
	}
}
