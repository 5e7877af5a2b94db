package status

// What is failing on this node, for the events.

import (
	"fmt"
	"slices"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/ingest"
)

// ActiveFailures lists what is failing on this node. It sends no request. A text stays the same
// while its failure lasts, and quotes no error, which may contain a record's values.
func (n *Local) ActiveFailures() (all []string) {
	add := func(failing bool, format string, args ...any) {
		if failing {
			all = append(all, "node "+n.Self.ID+": "+fmt.Sprintf(format, args...))
		}
	}
	if !n.wasReady.Load() {
		n.NotReady() // notes the first readiness, even if nothing probes it
	}
	add(n.NoQuorum(func(*catalog.Tablet) bool { return true }) != nil, "the catalog or a tablet has no quorum")
	for _, other := range n.catalog.Snapshot().Nodes {
		add(other.Name != n.Self.ID && !n.Log.Connected(other.Name), "node %s does not respond", other.Name)
	}
	add(n.Space.Reason() != "", "a disk is full")
	add(n.Replicas.Disks.Fault() != "", "a disk has failed")
	for _, reason := range n.Failures.reasons() {
		add(true, "the work %q keeps failing", kindOfWork(reason))
	}
	for name, c := range n.Connectors() {
		add(c.Unresponsive, "Kafka does not respond")
		add(c.State == ingest.Failed, "connector %s has failed", name)
		add(len(c.Survey.Absent) > 0, "connector %s cannot read a topic", name)
		add(slices.ContainsFunc(c.Partitions, func(p ingest.PartitionStatus) bool { return p.Held }), "connector %s is blocked", name)
	}
	for _, e := range n.Scheduler.Status() {
		add(e.State == api.ExportFailed, "the export of %s to %s fails", e.Table, e.To)
	}
	for _, b := range n.Backups() {
		add(b.State == api.ExportFailed, "the backup to %s fails", b.To)
	}
	return all
}
