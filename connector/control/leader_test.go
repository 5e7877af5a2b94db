package control

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/store/schema"
)

// An empty plan is repeated after a delay that grows with the tables. A new view is planned at once.
func TestUnchangedCatalogIsPlannedAgainAfterADelay(t *testing.T) {
	for tables, delay := range map[int]time.Duration{40: time.Second, 1000: 5 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			view, plans := &catalog.Snapshot{Format: catalog.NewestFormat}, 0
			for range tables {
				view.Tables = append(view.Tables, &catalog.Table{TableSpec: catalog.TableSpec{Name: "nyala.t", Schema: &schema.Schema{}}})
			}
			l := &Leader{
				Faults: NewFaults(slog.Default()), Now: time.Now,
				Wanted:       func(*catalog.Snapshot) catalog.Wanted { plans++; return catalog.Wanted{} },
				PlanRevision: func(*catalog.Snapshot, func() Nodes) catalog.Command { return nil },
			}
			changed := *view
			for i, step := range []struct {
				after time.Duration
				view  *catalog.Snapshot
				plans int
			}{{0, view, 1}, {delay - 1, view, 1}, {1, view, 2}, {0, view, 2}, {0, &changed, 3}} {
				time.Sleep(step.after)
				l.followConfiguration(t.Context(), step.view)
				if plans != step.plans {
					t.Fatalf("%d tables, step %d: got %d plans, want %d", tables, i, plans, step.plans)
				}
			}
		})
	}
}
