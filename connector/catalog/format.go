package catalog

// Data formats: what every node of the cluster can read.

// A format defines what nodes send each other and write to their logs: the kinds of log entries,
// commands and manifests. Snapshot.Format is the newest one that every node supports. During a
// rolling upgrade it stays at the older release's format, and nodes write nothing newer. An older
// release rejects a catalog with a newer format.
//
// A new catalog, and that of release 9e26a73, has FirstFormat. No rolling upgrade starts below
// FormatRecords, so the leader raises the format before it plans anything, and planners need not
// check it. Apply still does: an old log must lead to the same state.
const (
	FirstFormat  = 1
	FormatMerges = 2 // tablets compact their files, and write manifests without a flush
	FormatSleep  = 3 // tables can be dropped, idle tablets sleep, and old ranges are dropped
	// FormatMembers: replica counts can change, leaders are rebalanced, nodes can be removed, and
	// tablets can recover from quorum loss.
	FormatMembers = 4
	// FormatRecords adds input formats other than JSON, schema evolution, partial updates, direct
	// writes and scheduled exports.
	FormatRecords = 5
	// FormatGuards adds guards against wrong clocks and operator errors, connector editions, the
	// stored definition, and sparse columns in entries.
	FormatGuards = 6
	NewestFormat = FormatGuards
)

func (cmd RaiseFormat) apply(c *change) Result {
	switch old := c.view().Format; {
	case cmd.Format > NewestFormat:
		return reject(Malformed, "format %d, want at most %d", cmd.Format, NewestFormat)
	case cmd.Format <= old:
		return c.unchanged()
	}
	c.edit().Format = cmd.Format
	return c.done()
}

// membersKinds are the commands of FormatMembers. They are rejected until all nodes know that
// format, because nodes of an older release skip them.
var membersKinds = []Kind{
	KindAddReplica, KindRemoveReplica, KindSetReplicas, KindSetLeader, KindRemoveNode, KindReplaceNode, KindHoldHistory, KindRecover,
}
