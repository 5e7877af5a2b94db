package replay

// What to do with the dead letters whose rows are newer.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/offsets"
)

// leftLetters has the first dead letter of each partition that was left because of a newer row.
type leftLetters map[offsets.Source]origin

// leave returns the verdict on such a dead letter, and notes it for the remedy.
func (r *Replay) leave(letter origin, table string) ingest.Verdict {
	if first, ok := r.left[letter.source]; !ok || letter.offset < first.offset {
		r.left[letter.source] = letter
	}
	return ingest.Verdict{Stage: "connector", Code: rowIsNewer,
		Reason: fmt.Sprintf("%s: its row in table %s was written later, so the record could undo a newer one", rowIsNewer, table)}
}

// remedies returns, for each connector, how to get the rows that its records would have given in their order.
func (r *Replay) remedies() (list []string) {
	byPartition := func(a, b origin) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.source.Partition, b.source.Partition))
	}
	byConnector := map[string][]origin{}
	for _, first := range slices.SortedFunc(maps.Values(r.left), byPartition) {
		byConnector[first.source.Connector] = append(byConnector[first.source.Connector], first)
	}

	view := r.System.Catalog.Snapshot()
	for _, name := range slices.Sorted(maps.Keys(byConnector)) {
		if k, exists := view.Connector(name); exists {
			list = append(list, r.remedy(view, k, byConnector[name]))
		}
	}
	return list
}

// remedy advises a seek only if reading the partitions of the dead letters again cannot undo another write.
func (r *Replay) remedy(view *catalog.Snapshot, k *catalog.Connector, firsts []origin) string {
	if view.SumOf(k.Table) != nil {
		return fmt.Sprintf("The sums of table %s lack the dead letters whose rows are newer. To add them, although their "+
			"other values then replace newer ones, run: nyala dead-letters replay --connector %s --overwrite", k.Table, k.Name)
	}
	if writers := r.otherWriters(view, k, firsts); writers != "" {
		return fmt.Sprintf("Some dead letters of connector %s have newer rows, which may come from %s, so a seek could undo them. "+
			"Compare each dead letter with its row. Only if it should replace the row, replay it alone, with --topic, "+
			"--partition, --offset and --overwrite", k.Name, writers)
	}

	var positions []string
	for _, first := range firsts {
		positions = append(positions, fmt.Sprintf("--to %s:%d:%d", first.topic, first.source.Partition, first.offset))
	}
	return fmt.Sprintf("Some dead letters of connector %[1]s have newer rows. If you know that they are the newest "+
		"records of their keys, pass --overwrite. If the later records of their keys are in other partitions, delete these dead "+
		"letters instead. Otherwise, read them again in order with the later records: "+
		"nyala connector pause %[1]s && nyala connector seek %[1]s %[2]s && nyala connector resume %[1]s",
		k.Name, strings.Join(positions, " "))
}

// otherWriters names what may have written a row besides the partition of its dead letter, or returns "".
func (r *Replay) otherWriters(view *catalog.Snapshot, k *catalog.Connector, firsts []origin) string {
	partitions := 0
	for _, c := range r.System.Catalog.Checkpoints() {
		if c.Source.Connector == k.Name {
			partitions++
		}
	}
	// A producer keeps the records of one key in one partition, and spreads those without a key.
	isSpread := partitions > 1 && slices.ContainsFunc(firsts, func(o origin) bool { return !o.hasKey })

	// A removed connector only matters by its topics, because a seek reads its later records again too.
	topics, sharesTable := map[string]bool{}, false
	for _, other := range view.ConnectorsOf(k.Table) {
		sharesTable = sharesTable || (other.Name != k.Name && !other.Removed)
		for _, topic := range other.Topics {
			topics[topic] = true
		}
	}

	t, exists := view.Table(k.Table)
	switch {
	case !exists || view.Unrecoverable(t, view.Cluster, 0).DirectWrites != catalog.NeverWritten:
		return "direct writes"
	case sharesTable:
		return "another connector"
	case len(topics) > 1:
		return "another topic"
	case isSpread:
		return "another partition"
	}
	return ""
}
