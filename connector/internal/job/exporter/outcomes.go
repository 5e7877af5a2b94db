package exporter

// What the catalog records of an export's runs, so that its status survives a restart or a new writer.

import (
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/job/duty"
)

// outcomes implements duty.Source.Outcomes.
func (s *Service) outcomes(view *catalog.Snapshot) (commands []catalog.Command) {
	now := s.Clocks.Times().Timestamp
	for _, e := range s.Scheduler.Status() {
		recorded, known := view.Duty(dutyOf(e.To))
		if !known {
			continue
		}
		if run := deliveryOf(view, e); run.Run > recorded.Delivery.Run {
			commands = append(commands, catalog.NoteDelivery{DutyID: recorded.DutyID, Delivery: run})
		}

		hasFailure := recorded.Failure != catalog.Failure{}
		if !hasFailure && e.State == api.ExportFailed {
			since := now - catalog.Micros(max(exportOverdue(e, recorded.Every), 0).Microseconds())
			commands = append(commands, duty.Failed(recorded.DutyID, since, e.Reason))
		} else if hasFailure && hasRecovered(e, recorded, now) {
			commands = append(commands, catalog.NoteFailure{DutyID: recorded.DutyID})
		}
	}
	return commands
}

// isDelivered reports whether an export has a last run that its readers get. Those of a REST catalog
// do not get one that is not registered.
func isDelivered(e api.Export) bool { return e.Last != nil && !e.Unregistered }

// deliveryOf describes the last run of an export. It is zero unless that was delivered.
func deliveryOf(view *catalog.Snapshot, e api.Export) catalog.Delivery {
	t, exists := view.Table(e.Table)
	if !exists || !isDelivered(e) {
		return catalog.Delivery{}
	}
	return catalog.Delivery{Origin: t.Origin(), Run: catalog.Micros(e.Last.Timestamp),
		Through: catalog.Micros(e.Last.CompleteThrough), Table: catalog.Micros(e.Last.TableThrough)}
}

// hasRecovered reports whether a writer's report shows that a recorded failure is over. The absence of an
// error does not show that, because a new writer has none until it has tried.
func hasRecovered(e api.Export, recorded catalog.Duty, now catalog.Micros) bool {
	if e.State == api.ExportFailed || e.Last == nil {
		return false
	}
	scheduled := time.UnixMicro(int64(now)).Truncate(recorded.Every).UnixMicro()
	return e.Last.Timestamp >= min(int64(recorded.Failure.Since), scheduled)
}
