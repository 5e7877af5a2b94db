package definition

// The replica counts in definitions of data format 6.

import (
	"slices"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/internal/codes"
	"nyala/store/schema"
)

// isPinned reports whether the definition has the replica count of every table, whether or not the
// user set it. Data format 6 stores it so, and computed the digest of the files from that text.
func isPinned(view *catalog.Snapshot) bool {
	return view.Definition.Format == 0 && len(view.Definition.Revisions) > 0
}

// withReplicas returns a copy of c in which the tables without a replica count have this one.
func withReplicas(c *configs.Config, replicas int) *configs.Config {
	out := *c
	out.Tables = slices.Clone(c.Tables)
	for i, t := range out.Tables {
		if t.Replicas == 0 {
			out.Tables[i].Replicas = replicas
		}
	}
	return &out
}

// planUpgrade returns the command that removes the counts that only repeat the cluster's. If the
// cluster has grown since, it can tell those only for the tables that the files have.
func (k *Keeper) planUpgrade(view *catalog.Snapshot, r *Running) catalog.Command {
	k.mu.Lock()
	file := k.mu.file
	k.mu.Unlock()
	d, configured := view.Definition, file.Config.Cluster.Replicas
	current := configured
	if t, ok := view.Table(schema.DeadLettersTable); ok {
		current = t.Replicas
	}
	chosen := slices.ContainsFunc(d.Revisions, func(r catalog.Revision) bool {
		return r.Origin != api.OriginFiles && codes.ChangedReplicas(r.Summary)
	})
	next := *r.Config
	next.Tables = slices.Clone(next.Tables)
	for i, t := range next.Tables {
		j := slices.IndexFunc(file.Config.Tables, func(o configs.Table) bool { return o.Name == t.Name })
		if j >= 0 && file.Config.Tables[j].Replicas != 0 {
			continue
		}
		if t.Replicas == current || t.Replicas == configured || t.Replicas < current && j >= 0 && !chosen {
			next.Tables[i].Replicas = 0
		}
	}
	text, files := next.StoredDefinition(), d.Files
	unchanged := func(replicas int) bool {
		return control.Fingerprint(withReplicas(file.Config, replicas).StoredDefinition()) == d.Files
	}
	if d.Files == r.Digest {
		files = control.Fingerprint(text)
	} else if slices.ContainsFunc([]int{configured, 1, 3}, unchanged) { // the defaults, as the cluster may have grown
		files = file.Digest
	}
	if text == r.text {
		return catalog.MatchFiles{Revision: d.Newest().Number, Files: files}
	}
	return catalog.Revise{Revision: following(d.Newest(), text, api.OriginUpgrade, ""), Files: files}
}
