package status

// Direct writes that have begun, and were never finished.

import (
	"fmt"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// unfinishedLimit is the age at which a write counts as interrupted. A client that is still running has
// sent it again by then.
const unfinishedLimit = time.Minute

// reportUnfinishedWrites names the batches of which a table may have only some rows. Writing those rows
// again repairs most tables, so that is a note. But it would count some twice in a sum, so the totals
// stay wrong unless the same request is resent.
func (s *clusterStatus) reportUnfinishedWrites() {
	for _, t := range s.view.Tables {
		for _, w := range t.Writers {
			last, unfinished := w.Unfinished()
			age := time.Duration(int64(s.times.Timestamp)-last.First) * time.Microsecond // its offsets start at the time it began
			if !unfinished || age < unfinishedLimit {
				continue
			}
			f := finding{cause: cause{causeUnfinished, t.Name}, of: ofTable(t.Name), severity: api.SeverityOK}
			f.text = fmt.Sprintf("table %s: a batch may be partly written: sequence %d of source %s has been unfinished for %s",
				t.Name, last.Sequence, w.Name, age.Truncate(time.Second))
			otherwise := "and write its rows again"
			if t.Schema.SumColumn() != nil {
				f.severity = api.SeverityDegraded
				otherwise = "and check the totals: sent as a new request, some increments would count twice"
			}
			f.remedy = fmt.Sprintf("send the same request again, with that source and sequence. "+
				"If it is lost, run nyala job cancel %s-%s, %s",
				catalog.JobWrite, catalog.WriteKey(t, w), otherwise)
			s.report(f)
		}
	}
}
