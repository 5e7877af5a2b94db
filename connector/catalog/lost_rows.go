package catalog

// Rows that are permanently lost, and what the cluster records of them.

import "slices"

// FeatureLostRows: a backup may lack a damaged table, a table may give up a rowset, and a tablet has a
// manifest in cold storage.
const FeatureLostRows Feature = "incomplete backups, dropped rowsets and manifests in cold storage"

// HasLostAllReplicas reports whether each node with a replica of a tablet has returned without its data, or
// was removed. A node that is only down may still return with it.
func (s *Snapshot) HasLostAllReplicas(t *Tablet) bool {
	return !slices.ContainsFunc(t.Replicas, func(r Replica) bool {
		n, exists := s.Node(r.Node)
		return r.Voter && exists && n.Member() == r.Member
	})
}
