package restore

// Finds the backup and the table that a request means.

import (
	"context"
	"maps"
	"slices"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/job/vault"
)

// choose returns the backup that a request means. It warns if a newer one lacks the requested table.
func (p *plan) choose(ctx context.Context, v *vault.Vault, view *catalog.Snapshot) (vault.ID, error) {
	q := p.request
	if q.Backup != "" {
		return vault.ID(q.Backup), nil
	}
	if r := view.Restore; r != nil && r.From == q.From {
		return vault.ID(r.Backup), nil
	}
	all, unread, err := v.Summaries(ctx)
	if err != nil {
		return "", err
	}
	if len(all)+len(unread) == 0 {
		return "", rejected("the node finds no complete backup in %s", v.URI(""))
	}
	chosen, err := newestOf(all, unread, q, view)
	if err != nil {
		return "", err
	}
	newest := all[len(all)-1]
	if newest.ID != chosen && len(newest.Lacks) > 0 {
		p.warn("backup %s is the last one with table %s. The newest backup, %s, is incomplete: %s", chosen, q.Table, newest.ID,
			newest.LacksText())
	}
	return chosen, nil
}

// newestOf returns the newest backup, or the newest that has the requested table. It does not guess
// between clusters: after a loss, the newest backup may be that of the empty replacement.
func newestOf(all []*vault.Manifest, unread map[vault.ID]error, q api.RestoreRequest, view *catalog.Snapshot) (vault.ID, error) {
	var newest []vault.ID
	for _, m := range slices.Backward(all) {
		if !slices.ContainsFunc(newest, func(o vault.ID) bool { return o.Cluster() == m.ID.Cluster() }) {
			newest = append(newest, m.ID)
		}
	}
	if len(newest) > 1 {
		return "", rejected("%s has backups of %d clusters, whose newest are %v: see nyala backup list, and pass --backup ID",
			q.From, len(newest), newest)
	}
	chosen, err := newestWith(all, q.Table, view)
	for _, id := range slices.Sorted(maps.Keys(unread)) {
		if err == nil && (id > chosen || id.Cluster() != chosen.Cluster()) {
			err = rejected("%v; it may be the newest backup, so pass --backup ID to restore another", unread[id])
		}
	}
	return chosen, err
}

// newestWith returns the newest of a cluster's backups that has a table, or else the newest of all.
func newestWith(all []*vault.Manifest, name string, view *catalog.Snapshot) (vault.ID, error) {
	for i, m := range slices.Backward(all) {
		t := findTable(m, name, view)
		if t == nil {
			continue
		}
		for _, later := range slices.Backward(all[i+1:]) {
			if j := slices.IndexFunc(later.Tables, func(o catalog.Table) bool { return succeeds(&o, t) && !o.Retired }); j >= 0 {
				return "", rejected("table %s is named %s in the newer backup %s: pass that name, or --backup %s",
					name, later.Tables[j].Name, later.ID, m.ID)
			}
		}
		return m.ID, nil
	}
	if len(all) == 0 {
		return "", nil
	}
	return all[len(all)-1].ID, nil
}

// findTable returns the backup's table that a name means, or nil. Current names precede former ones.
// The cluster's tables precede the backup's, and are matched by id.
func findTable(m *vault.Manifest, name string, view *catalog.Snapshot) *catalog.Table {
	current := func(t *catalog.Table) bool { return t.Name == name && !t.IsSystem() }
	former := func(t *catalog.Table) bool { return t.FormerName == name && name != "" && !t.Retired }
	for _, named := range []func(*catalog.Table) bool{current, former} {
		if own := slices.IndexFunc(view.Tables, named); own >= 0 && m.Cluster.ID == view.Cluster.ID {
			for i := range slices.Backward(m.Tables) {
				if succeeds(view.Tables[own], &m.Tables[i]) {
					return &m.Tables[i]
				}
			}
		}
		for i := range slices.Backward(m.Tables) {
			if named(&m.Tables[i]) {
				return &m.Tables[i]
			}
		}
	}
	return nil
}

// succeeds reports whether t is the earlier table, or has replaced it through rebuilds.
func succeeds(t, earlier *catalog.Table) bool {
	return t.ID == earlier.ID || t.ID > earlier.ID && t.Origin() == earlier.Origin()
}
