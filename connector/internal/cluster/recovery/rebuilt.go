package recovery

// Tables that were rebuilt, whose copied rows did not come from Kafka.

import (
	"fmt"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/job/rebuild"
	"nyala/offsets"
)

// cutOf returns the offset at which a rebuild moved a source to its table. known is false if there
// was no rebuild, or the connector no longer has the settings version that the swap created.
func cutOf(k *catalog.Connector, table *catalog.Table, source offsets.Source) (cut int64, known bool) {
	first := k.Versions[0]
	return table.CopiedBelow(k.Versions, source), first.Version == k.Life && first.Since <= table.Rebuilt.At
}

// startsAt returns the offset below which the tablet lacks no record, whatever its ledger says. One
// that was created after a swap never had the records before the cut. It would not deduplicate
// them either, so reading them again would undo its direct writes.
func (t *leftTablet) startsAt(k *catalog.Connector, table *catalog.Table, source offsets.Source) int64 {
	if cut, known := cutOf(k, table, source); known && t.created > table.Rebuilt.At {
		return cut
	}
	return 0
}

// checkCopy reports a surviving replica that has not received all rows of a rebuild.
func (p *recoveryPlan) checkCopy(table *catalog.Table, left *leftTablet, t *api.LostTablet) {
	if table.Rebuilt.At == 0 || left.created > table.Rebuilt.At || rebuild.HasCopy(left.ledger) {
		return
	}
	p.noteIncomplete(table.ID, 0) // the copied rows are older than the tablet
	p.Losses = append(p.Losses, fmt.Sprintf("table %s, %s, may lack rows that the rebuild of %s copied. Its direct writes and "+
		"replayed dead letters from before then are not restored: export them from the table %[1]s_before_REVISION, or from "+
		"a restored backup, and add the missing ones with nyala load --op insert, which keeps newer rows",
		table.Name, partOf(t), swapText(table)))
}

// checkReread reports the ranges in which records from before a rebuild may be applied again.
func (p *recoveryPlan) checkReread(k *catalog.Connector, table *catalog.Table, rewind *catalog.Fallen) {
	before := func(at catalog.Position) bool {
		cut, known := cutOf(k, table, offsets.Source{Connector: k.Name, Topic: at.Topic, Partition: at.Partition})
		return known && at.Next < cut || !known && at.Next == 0
	}
	later := func(r catalog.Partition) bool { return r.Created > table.Rebuilt.At }
	if table.Rebuilt.At != 0 && slices.ContainsFunc(table.Partitions, later) && slices.ContainsFunc(rewind.From, before) {
		p.Losses = append(p.Losses, fmt.Sprintf("connector %s may read records from before the rebuild of %s again. They can undo "+
			"direct writes to the ranges that table %s got since then: repeat those writes when it has caught up",
			k.Name, swapText(table), table.Name))
	}
}

func swapText(t *catalog.Table) string {
	return time.UnixMicro(int64(t.Rebuilt.At)).UTC().Format(time.RFC3339)
}
