package status

// Scheduled exports in the status.

import (
	"fmt"
	"slices"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
)

var descExportLag = describe("export_lag_seconds", "Age of the last export, reported by the node that writes it.", "table", "to")

// Export returns an export's status as reported by the node that writes it.
func Export(e configs.Export, nodes control.Nodes) api.Export {
	for _, name := range nodes.Names {
		reported := nodes.Said[name].Exports
		if i := slices.IndexFunc(reported, func(s api.Export) bool { return s.To == e.Location() }); i >= 0 {
			return reported[i]
		}
	}
	writer := "the node that leads the catalog"
	if e.Node != "" {
		writer = "node " + e.Node
	}
	return api.Export{Table: e.Table, To: e.Location(), EverySeconds: e.Every.Seconds(), State: api.ExportUnassigned,
		Reason: "no node writes it: the table must exist, and " + writer + " must be running with this export in its configuration"}
}

const checkDestination = "check the destination and its credentials"

// reportDestination reports a note on an export or a backup. One without a writer waits for a node.
func (s *clusterStatus) reportDestination(f finding, state string) {
	if state == api.ExportUnassigned {
		f.remedy, f.because = "", anyOf(causeNoQuorum, causeNodeDown)
	}
	s.report(f)
}

// exportOverdueLimit is how long a failing export may be overdue before the cluster is unhealthy.
const exportOverdueLimit = time.Minute

// exportOverdue returns how long ago an export became due. Exports run at multiples of their interval.
func exportOverdue(e api.Export, every time.Duration) time.Duration {
	lag := time.Duration(e.LagSeconds) * time.Second
	if e.Last == nil {
		return lag
	}
	last := time.UnixMicro(e.Last.Timestamp)
	return (lag - last.Truncate(every).Add(every).Sub(last)).Round(time.Second)
}

// failingFor returns how long an export's job has been failing. The files of one that cannot be
// registered are on time, but its readers do not get them.
func (s *clusterStatus) failingFor(e api.Export) time.Duration {
	for _, j := range s.nodes.Said[e.Node].Jobs {
		if j.Subject == e.To && j.State == api.JobFailing {
			return time.Duration(j.Seconds) * time.Second
		}
	}
	return 0
}

// mergeExports adds the exports to the status. A failure is only a note at first, because a brief
// bucket outage must not block a rolling restart.
func (s *clusterStatus) mergeExports() {
	for _, t := range s.view.Tables {
		if t.Retain == 0 {
			continue
		}
		for _, location := range s.view.AwaitedArchives(t, s.wanted.Archives[t.Name]...) {
			s.warnOf(ofTable(t.Name),
				"table %s: retention is held for the archive in %s, which is not in the definition: add an export with "+
					"keep_dropped, or run nyala table release-archive %[1]s %[2]s", t.Name, location)
		}
	}
	for _, wanted := range s.config.Exports {
		e := Export(wanted, s.nodes)
		recorded := s.ageOf(catalog.DutyID{Kind: catalog.DutyExport, Subject: e.To})
		e.OverdueSeconds = int64(recorded.overdue.Seconds())
		overdue := max(exportOverdue(e, wanted.Every), s.failingFor(e)) // by the node's own report
		if e.Last == nil {                                              // a node counts only from its start
			e.LagSeconds = max(e.LagSeconds, recorded.age.Seconds())
		}
		s.Exports = append(s.Exports, e)
		if e.ArchiveMissing {
			s.unhealthy("export of %s to %s: %s", e.Table, e.To, e.Reason)
			continue
		}
		f := finding{cause: cause{causeExport, wanted.To}, because: anyOf(causeNoQuorum), remedy: checkDestination}
		if e.Unregistered {
			f.subject, f.remedy = wanted.Catalog.URL, "check the REST catalog and its credentials"
		}
		what := fmt.Sprintf("export of %s to %s", e.Table, e.To)
		switch {
		case e.State == api.ExportFailed && overdue >= exportOverdueLimit:
			f.text = fmt.Sprintf("%s has been failing for %s: %s", what, overdue, e.Reason)
			s.report(f)
		case e.OverdueSeconds > 0:
			s.reportOverdue(f, scheduled{what, wanted.Node, e.State, e.Reason}, recorded)
		case e.Reason != "":
			f.severity, f.text = api.SeverityOK, what+": "+e.Reason
			s.reportDestination(f, e.State)
		case e.LagSeconds > 2*e.EverySeconds:
			s.warn("%s is %s behind", what, time.Duration(e.LagSeconds)*time.Second)
		}
	}
}
