package unfinished

// Direct writes that have begun, and were never finished.

import (
	"fmt"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/job"
	"nyala/connector/internal/status"
)

// unfinishedLimit is the age at which a write counts as interrupted. A client that is still running has
// sent it again by then.
const unfinishedLimit = time.Minute

// writeGrace is the age below which a write is probably in progress, and is not listed as a job.
const writeGrace = 10 * time.Second

const causeUnfinished = "unfinished_write"

// Service lists the unfinished writes.
type Service struct{ *feature.Host }

// New returns a Service.
func New(h *feature.Host) *Service { return &Service{h} }

// Parts implements feature.Feature.
func (s *Service) Parts() feature.Parts {
	return feature.Parts{Jobs: s.jobs, Status: status.Source{Check: checkStatus}}
}

// jobs implements job.Source. No node can finish them, but they can be cancelled.
func (s *Service) jobs(view *catalog.Snapshot) (jobs []job.Spec) {
	old := s.Clocks.Timestamp().Add(-writeGrace).UnixMicro()
	for _, t := range view.Tables {
		isAwaited := view.Rebuilding(t.Name) && view.AwaitedWrite() != "" // the rebuild says which job to cancel
		for _, w := range t.Writers {
			last, unfinished := w.Unfinished()
			if !unfinished || (last.First > old && !isAwaited) { // its offsets start at the time it began
				continue
			}
			jobs = append(jobs, job.Spec{
				Kind: catalog.JobWrite, Key: catalog.WriteKey(t, w), Subject: t.Name, Table: t.ID,
				Detail: fmt.Sprintf("source %s must send sequence %d again", w.Name, last.Sequence),
				Cancel: catalog.CancelWrite{Table: t.ID, Writer: w.Name, Sequence: last.Sequence},
			})
		}
	}
	return jobs
}

// checkStatus names the batches of which a table may have only some rows. Writing those rows
// again repairs most tables, so that is a note. But it would count some twice in a sum, so the totals
// stay wrong unless the same request is resent.
func checkStatus(s *status.Builder) {
	for _, t := range s.View.Tables {
		for _, w := range t.Writers {
			last, unfinished := w.Unfinished()
			age := time.Duration(int64(s.Times.Timestamp)-last.First) * time.Microsecond // its offsets start at the time it began
			if !unfinished || age < unfinishedLimit {
				continue
			}
			f := status.Finding{Cause: status.Cause{Kind: causeUnfinished, Subject: t.Name}, Of: status.OfTable(t.Name),
				Severity: api.SeverityOK, Runbook: "docs/operate/troubleshooting.md#a-partly-written-batch"}
			f.Text = fmt.Sprintf("table %s: a batch may be partly written: sequence %d of source %s has been unfinished for %s",
				t.Name, last.Sequence, w.Name, age.Truncate(time.Second))
			otherwise := "and write its rows again"
			if t.Schema.SumColumn() != nil {
				f.Severity = api.SeverityDegraded
				otherwise = "and check the totals: sent as a new request, some increments would count twice"
			}
			f.Remedy = fmt.Sprintf("send the same request again, with that source and sequence. "+
				"If it is lost, run nyala job cancel %s-%s, %s",
				catalog.JobWrite, catalog.WriteKey(t, w), otherwise)
			s.Report(f)
		}
	}
}
