package erase

// Deletes the rows that dropped connectors leave in the system tables.

import (
	"context"
	"fmt"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/job"
	"nyala/connector/read"
	"nyala/offsets"
	"nyala/store"
	"nyala/store/schema"
)

const clearStall = 30 * time.Second

// clearJobs lists a job for each dropped table whose connectors have left rows. A later connector of
// the same name would inherit them, and a dead letter would remain one forever.
func (s *Server) clearJobs(view *catalog.Snapshot) (jobs []job.Spec) {
	byTable := map[string][]catalog.DroppedConnector{}
	for _, d := range view.Clearing() {
		byTable[d.Table] = append(byTable[d.Table], d)
	}
	for table, left := range byTable {
		jobs = append(jobs, job.Spec{
			Kind: catalog.JobClear, Key: table, Subject: table, Config: fmt.Sprint(left), Stall: clearStall, Work: workClearDropped,
			AtOnce:   jobsAtOnce,
			Required: "the names of the table and its connectors cannot be used until their dead letters are deleted",
			Step:     func(ctx context.Context, a *job.Attempt) error { return s.clear(ctx, a, left) },
		})
	}
	return jobs
}

// clear first fences the dead-letter tablets against what the old connectors may still send.
func (s *Server) clear(ctx context.Context, a *job.Attempt, left []catalog.DroppedConnector) error {
	for _, d := range left {
		for _, id := range a.View.TabletsHolding(schema.DeadLettersTable) {
			entry := store.ForgetEntry(offsets.SettingsFloor{Connector: d.Connector, Version: d.Version + 1})
			if _, err := s.Replicas.ProposeEntry(ctx, id, entry); err != nil {
				return err
			}
		}
		for _, table := range catalog.SystemTables(1) {
			a.Step("deleting the rows of connector " + d.Connector + " from " + table.Name)
			if err := s.clearTable(ctx, a, table.Name, d.Connector); err != nil {
				return fmt.Errorf("connector: rows of %s in %s: %w", d.Connector, table.Name, err)
			}
		}
	}
	_, err := s.System.Commit(ctx, catalog.DropTable{Table: left[0].Table, Cleared: true})
	return err
}

// clearTable deletes a connector's rows as of a time at which its name was not in use again. So an
// entry that arrives late, as that of a former leader, spares the rows of the next connector.
func (s *Server) clearTable(ctx context.Context, a *job.Attempt, table, connector string) error {
	of, err := new(request).selectFrom(a.View, table, []string{"connector = '" + connector + "'"}, nil)
	if err != nil {
		return err
	}
	settled, err := s.settle(ctx, of.table, read.AllTablets)
	if err != nil {
		return err
	}
	if err := a.Check(ctx); err != nil {
		return err
	}
	alive := func(context.Context) error {
		a.Alive()
		return nil
	}
	for _, id := range settled.Tablets {
		if _, err := s.eraseAsOf(ctx, of, id, settled.Timestamp, alive); err != nil {
			return err
		}
	}
	a.Alive()
	return nil
}
