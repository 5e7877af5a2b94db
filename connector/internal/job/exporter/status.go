package exporter

// Scheduled exports in the status, the metrics and the events.

import (
	"fmt"
	"slices"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/control"
	"nyala/connector/internal/status"
)

const causeExport = "export"

var (
	gaugeExportOverdue = status.DescribeGauge("cluster_export_overdue_seconds",
		"How much older than two intervals and a minute the last export is, or 0.", "table", "to")
	descExportLag = status.Describe("export_lag_seconds", "Age of the last export, reported by the node that writes it.", "table", "to")
)

// StatusOf returns an export's status as reported by the node that writes it.
func StatusOf(e configs.Export, nodes control.Nodes) api.Export {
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
func failingFor(s *status.Builder, e api.Export) time.Duration {
	for _, j := range s.Reports.Said[e.Node].Jobs {
		if j.Subject == e.To && j.State == api.JobFailing {
			return time.Duration(j.Seconds) * time.Second
		}
	}
	return 0
}

// checkStatus adds the exports to the status. A failure is only a note at first, because a brief
// bucket outage must not block a rolling restart.
func checkStatus(s *status.Builder) {
	for _, t := range s.View.Tables {
		if t.Retain == 0 {
			continue
		}
		for _, location := range s.View.AwaitedArchives(t, s.Wanted.Archives[t.Name]...) {
			s.WarnOf(status.OfTable(t.Name),
				"table %s: retention is held for the archive in %s, which is not in the definition: add an export with "+
					"keep_dropped, or run nyala table release-archive %[1]s %[2]s", t.Name, location)
		}
	}
	for _, wanted := range s.Config.Exports {
		e := StatusOf(wanted, s.Reports)
		recorded := s.AgeOf(dutyOf(e.To))
		e.OverdueSeconds = int64(recorded.Overdue.Seconds())
		overdue := max(exportOverdue(e, wanted.Every), failingFor(s, e)) // by the node's own report
		if e.Last == nil {                                               // a node counts only from its start
			e.LagSeconds = max(e.LagSeconds, recorded.Age.Seconds())
		}
		s.Exports = append(s.Exports, e)
		if e.ArchiveMissing {
			s.Unhealthy("export of %s to %s: %s", e.Table, e.To, e.Reason)
			continue
		}
		f := status.Finding{Cause: status.Cause{Kind: causeExport, Subject: wanted.To}, Because: status.AnyOf(status.CauseNoQuorum),
			Remedy: status.CheckDestination, Runbook: status.OverdueRunbook}
		if e.Unregistered {
			f.Subject, f.Remedy = wanted.Catalog.URL, "check the REST catalog and its credentials"
		}
		what := fmt.Sprintf("export of %s to %s", e.Table, e.To)
		switch {
		case e.State == api.ExportFailed && overdue >= status.FailingLimit:
			f.Text = fmt.Sprintf("%s has been failing for %s: %s", what, overdue, e.Reason)
			s.Report(f)
		case e.OverdueSeconds > 0:
			s.ReportOverdue(f, status.Scheduled{What: what, Node: wanted.Node, State: e.State, Reason: e.Reason}, recorded)
		case e.Reason != "":
			f.Severity, f.Text = api.SeverityOK, what+": "+e.Reason
			s.ReportDestination(f, e.State)
		case e.LagSeconds > 2*e.EverySeconds:
			s.Warn("%s is %s behind", what, time.Duration(e.LagSeconds)*time.Second)
		}
	}
}

func (s *Service) failing() (texts []string) {
	for _, e := range s.Scheduler.Status() {
		if e.State == api.ExportFailed {
			texts = append(texts, fmt.Sprintf("the export of %s to %s fails", e.Table, e.To))
		}
	}
	return texts
}

func (s *Service) events() (all []api.Event) {
	for _, e := range s.Scheduler.Status() {
		if e.Last != nil {
			text := fmt.Sprintf("table %s was exported to %s", e.Table, e.To)
			all = append(all, api.Event{Time: time.UnixMicro(e.Last.Timestamp).UTC(), Kind: api.EventExport, Text: text})
		}
	}
	return all
}

func nodeMetrics(l api.Local, gauge status.NodeGauge) {
	for _, e := range l.Exports {
		gauge(descExportLag, e.LagSeconds, e.Table, e.To)
	}
}

func clusterMetrics(s api.Status, gauge status.ClusterGauge) {
	for _, e := range s.Exports {
		gauge(gaugeExportOverdue, float64(e.OverdueSeconds), e.Table, e.To)
	}
}
