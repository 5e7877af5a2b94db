package simulation

// Two histories in one cold storage: a copy of the cluster, and a return of all nodes to older disks.

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/tools/exported"
)

var historyEvents = []string{"copied cluster", "claim of a copy", "older state", "last copy", "unknown objects deleted"}

// forkHistory gives a third of the seeds a copy, and another third a return to an older state.
func (s *simulation) forkHistory(step int) {
	switch {
	case step != 2*simSteps/3:
	case s.Seed%3 == 1:
		s.runCopy()
	case s.Seed%3 == 2:
		s.returnToOlderState()
	}
}

// stopCluster stops all nodes, so that copies of their disks are from one moment.
func (s *simulation) stopCluster() {
	for _, id := range s.IDs() {
		if s.Nodes[id] != nil {
			s.Kill(id, 1)
		}
	}
}

// isClaimed reports whether the cluster has written a claim, and is not in doubt about it.
func (s *simulation) isClaimed() bool {
	known, ok := s.witness.newestView().ColdStore(clustertest.ColdTo)
	return ok && known.Written.Number > 0 && !known.Disputed && !known.Recovered
}

// runCopy starts a copy at other addresses, and purges all its ranges, while the original is stopped or runs. The
// usual oracles then find an object that the original lacks, and a dispute.
func (s *simulation) runCopy() {
	if !s.healthyAgain() || !s.isClaimed() {
		return
	}
	s.stopCluster()
	copied := s.Copy()
	copied.Readdress(copied.IDs()...)
	defer copied.StopAll()

	staysDown := s.Rand.IntN(2) == 0
	s.note("a copy starts; the original stays down: %t", staysDown)
	s.Happened("copied cluster")
	if !staysDown {
		s.healAll()
	}
	copied.StartAll()
	s.purgeEverything(copied)
	s.passGrace()
	s.checkColdObjects()

	if !s.healthyAgain() {
		return
	}
	err := postCold(copied, "claim", nil)
	if err == nil {
		s.T.Fatal("the copy has claimed the objects of the running original")
	}
	if strings.Contains(err.Error(), "is running") {
		s.Happened("claim of a copy")
	}
}

// purgeEverything gives the purges enough time for a claim to stand. None may be complete.
func (s *simulation) purgeEverything(copied *clustertest.Cluster) {
	ctx, cancel := context.WithTimeout(s.T.Context(), time.Minute)
	defer cancel()
	time.Sleep(10 * time.Second) // the nodes elect their leaders

	for _, t := range s.witness.newestView().Tables {
		if !t.Cold.Moves() || t.Schema.Range == nil {
			continue
		}
		q := api.DeleteRequest{Where: []string{"id >= 0"}, Purge: true}
		d, err := clustertest.RequestDelete(ctx, copied.AsAdmin("n1", false), t.Name, q)
		s.note("the copy purges %s: %d rows, %q, %v", t.Name, d.Rows, d.Remaining, err)
		if d.Complete {
			s.T.Fatalf("the copy has completed a purge of %s", t.Name)
		}
	}
}

// postCold sends a request about the destination through n1.
func postCold(c *clustertest.Cluster, action string, out any) error {
	return c.CallNodeWithin(2*time.Minute, "n1", http.MethodPost, "/api/v1/cold/"+action, nil, out)
}

const lastCopyText = "only@in.the.lost.history"

// returnToOlderState takes a snapshot of all disks, lets the cluster move more rows, and goes back. Kafka still
// has the records. But one direct write is only in an object then, which no sweep and no purge may delete.
func (s *simulation) returnToOlderState() {
	if s.erasures == nil || s.cold.none || !s.prepareLoss("n1") || !s.isClaimed() {
		return
	}
	s.note("all disks are copied")
	s.wiped = true

	// The older state would miss whatever was deleted since. That is reported as lost, and has its own tests.
	s.cold.AwaitLate()
	s.cold.Set(func(_ context.Context, r clustertest.ColdRequest) error {
		if r.Operation == "Sweep" {
			return clustertest.ErrColdDown
		}
		return nil
	})
	s.stopCluster()
	older := s.SnapshotDisks()
	s.restartStopped()
	s.produceLate()
	s.moveLastCopy()

	s.note("all nodes return to the copies")
	s.Happened("older state")
	s.stopCluster()
	s.Disks = older
	s.witness.forgetHistory(s.IDs())
	s.cold.Set(nil)
	s.noteColdRecovery()

	var err error
	s.cold.lastCopies, err = exported.Holding(s.Shared, clustertest.ColdTo, lastCopyText)
	s.Must(err)
	if len(s.cold.lastCopies) > 0 {
		s.Happened("last copy")
	}
	s.continueAfterLoss()
}

// moveLastCopy writes a row directly, and moves it and the other late rows.
func (s *simulation) moveLastCopy() {
	row := fmt.Sprintf(`{%s,"email":%q,"kafka_offset":0}`, clustertest.OrderKey(3, 1000), lastCopyText)
	s.await(time.Now().Add(endLimit), func() error {
		res := s.Serve(s.T.Context(), "n1", http.MethodPost, "/api/v1/tables/"+peopleTable+"/rows?op=upsert", row)
		if res.Code != http.StatusOK {
			return fmt.Errorf("the write that is to be lost: %s", res.Body)
		}
		return nil
	})

	view := s.Nodes["n1"].Catalog.Snapshot()
	for _, t := range view.WithoutDropped().Tablets {
		if table, ok := view.TableByID(t.Table); ok && table.Name == peopleTable {
			s.note("offload %d: %v", t.ID, s.CallNode("n1", http.MethodPost, fmt.Sprintf("/api/v1/tablets/%d/offload", t.ID), nil, nil))
		}
	}
	s.askForTablets("offload")
	time.Sleep(5 * time.Second)
}

// checkLastCopies requires the objects with the lost write, for as long as their folder is in use.
func (s *simulation) checkLastCopies(view *catalog.Snapshot) {
	s.cold.lastCopies = slices.DeleteFunc(s.cold.lastCopies, func(name string) bool {
		t, exists := view.Tablet(tabletOf(name))
		if !exists {
			return true
		}
		table, _ := view.TableByID(t.Table)
		return table.ColdDirectory.To == "" || view.ColdLocation(table, t.ID) != path.Dir(name)
	})
	for _, name := range s.cold.lastCopies {
		if _, err := s.Shared.Stat(name); err != nil {
			s.T.Fatalf("the last copy of a lost write is gone: %v", err)
		}
	}
}

// deleteUnknownObjects does what an incomplete purge advises.
func (s *simulation) deleteUnknownObjects() {
	if s.cold == nil || !s.cold.recovered || s.Nodes["n1"] == nil {
		return
	}
	s.claimAfterRecovery()
	s.checkColdObjects()

	var swept api.ColdSweep
	s.note("sweep: %v", postCold(s.Cluster, "sweep", &swept))
	for _, o := range swept.Unknown {
		s.Happened("unknown objects deleted")
		dir, name := path.Split(o.Location)
		files, _ := s.Shared.List(dir)
		for _, file := range files {
			if strings.Contains(file, name) { // an unfinished upload has a longer name
				s.Must(s.Shared.Remove(dir + file))
			}
		}
		s.cold.lastCopies = slices.DeleteFunc(s.cold.lastCopies, func(kept string) bool { return kept == o.Location })
	}
}
