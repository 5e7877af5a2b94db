package recovery

// The direct writes and purges that a recovery may lose, and Kafka cannot give back.

import (
	"fmt"
	"time"

	"nyala/connector/catalog"
)

// noteIncomplete records that a table may lack what was written after a timestamp.
func (p *recoveryPlan) noteIncomplete(table catalog.TableID, after catalog.Micros) {
	if earlier, ok := p.completeUntil[table]; !ok || after < earlier {
		p.completeUntil[table] = after
	}
}

// warnOfWrites adds the losses of each table. view has all commands up to the timestamp clock.
func (r *Recoverer) warnOfWrites(p *recoveryPlan, view *catalog.Snapshot, clock catalog.Micros) {
	for _, t := range view.Tables {
		if p.Catalog != "" && t.Schema.Range != nil { // the lost entries may have created or woken tablets
			p.noteIncomplete(t.ID, clock)
		}
		if until, incomplete := p.completeUntil[t.ID]; incomplete {
			u := view.Unrecoverable(t, view.Cluster, clock)
			p.Losses = append(p.Losses, u.WriteWarnings(catalog.Micros(max(r.Clocks.Before(int64(until)), 0)))...)
			p.Losses = append(p.Losses, u.PurgeWarnings(until)...)
			p.Losses = append(p.Losses, view.ForgottenTopicWarnings(t, until)...)
		}
		p.warnOfSums(t)
	}
	if p.Catalog != "" {
		p.Losses = append(p.Losses, fmt.Sprintf("the catalog may lack what happened after %s, including a table's first put: repeat the "+
			"changes of the definition, direct writes, deletes and purges since then, for every table",
			time.UnixMicro(r.Clocks.Before(int64(clock))).UTC().Format(time.RFC3339)))
	}
}
