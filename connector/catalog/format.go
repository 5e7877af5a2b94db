package catalog

// Formats: what every node of the cluster can read.

// A format is what nodes send each other and write into logs: the kinds of log entries, commands
// and manifests. Snapshot.Format is the newest one that every node knows. During a rolling upgrade
// it stays that of the older release, and nodes write nothing newer. A node of an older release
// refuses a catalog of a newer format.
//
// A new catalog, and that of release 9e26a73, has FirstFormat. No rolling upgrade starts below
// FormatRecords, so the leader raises the format before it plans anything, and planners need not
// check it. Apply still does: an old log must lead to the same state.
const (
	FirstFormat  = 1
	FormatMerges = 2 // tablets merge their files, and write manifests without a flush
	FormatSleep  = 3 // tables can be dropped; tablets that nobody writes sleep; old ranges go
	// FormatMembers: tables get more and fewer replicas, leaders are spread anew, nodes are removed,
	// and tablets go on after a majority of their replicas was lost.
	FormatMembers = 4
	// FormatRecords: connectors read other formats than JSON, tables follow their records' schemas,
	// rows are updated in part and written by hand, and exports run by schedule.
	FormatRecords = 5
	// FormatGuards: the cluster guards against wrong clocks and operators' mistakes, and connectors
	// have editions.
	FormatGuards = 6
	NewestFormat = FormatGuards
)

// knowsMembers refuses the commands of FormatMembers until all nodes know it. Nodes of an older
// release skip them.
func (c *change) knowsMembers() (refusal Result, ok bool) {
	if c.view().Format < FormatMembers {
		return refuse(NotReady, "replicas and nodes can be changed so as soon as every node has run this version of nyala"), false
	}
	return Result{}, true
}

func (cmd RaiseFormat) apply(c *change) Result {
	switch old := c.view().Format; {
	case cmd.Format > NewestFormat:
		return refuse(Malformed, "format %d, want at most %d", cmd.Format, NewestFormat)
	case cmd.Format <= old:
		return c.unchanged()
	}
	c.edit().Format = cmd.Format
	return c.done()
}
