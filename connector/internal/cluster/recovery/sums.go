package recovery

// Tables with a sum column, which lack records rather than count them twice.

import (
	"fmt"
	"slices"

	"nyala/connector/catalog"
	"nyala/store/schema"
)

const recountRemedy = "for exact totals, restore a backup, or read the topics into a new table"

// limitToSums raises a rewind as the catalog will, and reports the records that stay missing.
func (p *recoveryPlan) limitToSums(view *catalog.Snapshot, k *catalog.Connector, rewind *catalog.Fallen) {
	var missing []catalog.Position
	for i, at := range rewind.From {
		source := at.Source(k.Name)
		least := view.RereadMin(k, source)
		rewind.From[i].Next = max(at.Next, least)
		if slices.ContainsFunc(p.left, func(t leftTablet) bool {
			return t.table == k.Table && t.created <= k.Versions[0].Since && t.ledger[source.InRun(k.Run)] < least
		}) {
			missing = append(missing, rewind.From[i])
		}
	}
	for _, s := range p.beforeSeeks(k) {
		missing = append(missing, catalog.Position{Topic: s.Source.Topic, Partition: s.Source.Partition, Next: s.Wanted.Next})
	}
	if missing != nil {
		p.Losses = append(p.Losses, fmt.Sprintf("the sums of table %s may stay too low: connector %s cannot read the records from "+
			"before a seek, a rebuild or its oldest settings again, such as those below %s, because some would count twice; %s",
			k.Table, k.Name, k.PositionText(missing[0]), recountRemedy))
	}
}

// warnOfSums adds what the recovery means for repeated input to a table with a sum.
func (p *recoveryPlan) warnOfSums(t *catalog.Table) {
	if t.Schema.SumColumn() == nil || catalog.IsHidden(t.Name) {
		return
	}
	if _, incomplete := p.completeUntil[t.ID]; len(t.Writers) > 0 && (incomplete || p.Catalog != "") {
		p.Losses = append(p.Losses, fmt.Sprintf("table %s has sums, so its present sources and loaded files will be rejected: "+
			"check the totals, and then run nyala table delete-source for those that must continue", t.Name))
	}
	if slices.ContainsFunc(p.left, func(l leftTablet) bool { return l.table == schema.DeadLettersTable }) {
		p.Losses = append(p.Losses, fmt.Sprintf("if records have recently overflowed a sum of table %s, their dead letters may be lost, "+
			"and reading them again does not bring those back: run nyala verify", t.Name))
	}
	if p.Catalog != "" {
		p.Losses = append(p.Losses, fmt.Sprintf("the sums of table %s can count twice if the catalog lacks a seek, a change of "+
			"settings, or the first request of a source: stop its writers before the recovery, and run nyala verify after it", t.Name))
	}
}
