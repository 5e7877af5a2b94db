package recovery

// What a recovery reports if the node that was asked does not have the newest catalog.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/connector/api"
)

// preview returns the report of a plan that has not been executed.
func (p *recoveryPlan) preview(self string) api.Recovery {
	report := p.Recovery
	if p.stale {
		report.Losses = union(report.Losses, fmt.Sprintf("node %s has an older catalog than %s, so this report may be wrong: "+
			"run the command on %[2]s", self, p.Catalog))
	}
	return report
}

// correctReport replaces what a report foresaw with the plan from the recovered catalog. Its other
// warnings stay, because only it knows from what time the catalog may lack commands.
func correctReport(report *api.Recovery, executed api.Recovery) {
	if slices.Equal(report.Tablets, executed.Tablets) && slices.Equal(report.Records, executed.Records) {
		return
	}
	for _, t := range report.Tablets {
		if t.Node == "" {
			report.Losses = slices.DeleteFunc(report.Losses, func(loss string) bool { return loss == noReplicaLeft(t.Table) })
		}
	}
	report.Tablets, report.Records = executed.Tablets, executed.Records
	report.Losses = union(report.Losses, executed.Losses...)
}

func noReplicaLeft(table string) string {
	loss := fmt.Sprintf("table %s loses all rows of its tablets that have no replica left, and those tablets stay unavailable", table)
	if strings.HasPrefix(table, "nyala.") {
		return loss
	}
	return loss + ": restore a backup with nyala restore --from DIR --table TABLE --as NEW_NAME, and drop the old table" +
		"; if it has cold ranges, first see docs/operate/cold.md#all-replicas-of-a-tablet-are-lost, because a drop deletes their objects"
}

// union appends the texts that list does not have.
func union(list []string, texts ...string) []string {
	for _, text := range texts {
		if !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}
