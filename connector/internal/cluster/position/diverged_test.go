package position_test

import (
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
	"nyala/ingest"
)

// crashBeforeCheckpoint cuts the power of n1 when the tablets have what produce sends, and the
// checkpoints do not.
func (c *counting) crashBeforeCheckpoint(produce func()) {
	c.T.Helper()
	trap := c.Arm(ingest.CheckpointRaising.String(), "n1", 0, 1)
	produce()
	if !trap.Await(time.Minute) {
		c.T.Fatal("no checkpoint is raised")
	}
	c.Kill("n1", 1)
}

// wantContinued follows the status's advice for a log that diverges at 50, and has 15 new records.
func (c *counting) wantContinued(exact bool, counted ...int) {
	c.T.Helper()
	c.awaitStop("app/0 from offset 50")
	c.restart()
	reason := c.awaitStop("app/0 from offset 50")
	var r *remedytest.Remedy
	if exact {
		r = remedytest.Follow(c.Cluster, reason, "To read the new records at those offsets, run", "nyala connector seek %s %s")
	} else {
		r = remedytest.Follow(c.Cluster, reason, "To read the new records from there, run %s --force")
	}
	if strings.Contains(reason, "--force") == exact {
		c.T.Errorf("got %q, want --force only for an estimate", reason)
	}
	count(c.home.OtherKafka, "app", 1, 1) // other partitions continue
	c.wantCounted(r, append(counted, 1)...)

	if plan := c.followSeek(reason); plan.Reread+plan.Skipped != 0 || !plan.Recovers {
		c.T.Errorf("got the plan %+v", plan)
	}
	c.wantCounted(r, append(counted, 1, 15)...)
	c.wantNoLoss()
}

func TestLogThatLosesStoredRecordsStops(t *testing.T) {
	for name, test := range map[string]struct{ running, newEpoch bool }{
		"while the node runs":          {true, true},
		"while the node is down":       {false, true},
		"and reuses its leader epochs": {false, false},
	} {
		t.Run(name, func(t *testing.T) {
			withCounting(t, 1, func(c *counting) {
				c.countSome()
				lose := c.home.SaveLog("app", 0)
				count(c.home.OtherKafka, "app", 0, 10)
				c.wantTotal(80)
				if !test.running {
					c.Kill("n1", 1)
				}
				lose(test.newEpoch)
				count(c.home.OtherKafka, "app", 0, 15)
				if !test.running {
					c.Start("n1")
				}
				c.wantContinued(test.newEpoch, someAnd(10)...)
			})
		})
	}
}

// The node locates the divergence while the new leader's epoch has no record yet.
func TestDivergenceOfAQuietLogIsExact(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		lose := c.home.SaveLog("app", 0)
		count(c.home.OtherKafka, "app", 0, 10)
		c.wantTotal(80)
		lose(true)
		c.awaitStop("app/0 from offset 50")
		count(c.home.OtherKafka, "app", 0, 15)
		c.wantContinued(true, someAnd(10)...)
	})
}

// The checkpoint fits the new log, but the ledgers would discard its next records.
func TestLogThatDivergesAboveTheCheckpointStops(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		count(c.home.OtherKafka, "app", 0, 40)
		c.wantTotal(40)
		c.Stop("n1")
		count(c.home.OtherKafka, "app", 0, 10)
		lose := c.home.SaveLog("app", 0)
		count(c.home.OtherKafka, "app", 0, 10)
		c.crashBeforeCheckpoint(func() { c.Start("n1") })
		lose(true)
		count(c.home.OtherKafka, "app", 0, 15)
		c.Start("n1")
		c.wantContinued(true, 40, 10, 10)
	})
}

// The catalog then has only an epoch that began above the checkpoint, not that of the checkpoint.
func TestDivergenceBelowANewEpochIsExact(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		lose := c.home.SaveLog("app", 0)
		count(c.home.OtherKafka, "app", 0, 10)
		c.wantTotal(80)
		c.Stop("n1")
		c.home.ShufflePartitionLeaders()
		count(c.home.OtherKafka, "app", 0, 10)
		c.crashBeforeCheckpoint(func() { c.Start("n1") })
		lose(true)
		count(c.home.OtherKafka, "app", 0, 15)
		c.Start("n1")
		c.wantContinued(true, someAnd(10, 10)...)
	})
}

func TestCleanElectionAboveTheCheckpointContinues(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		c.Stop("n1")
		count(c.home.OtherKafka, "app", 0, 10)
		c.home.ShufflePartitionLeaders()
		count(c.home.OtherKafka, "app", 0, 10)
		c.crashBeforeCheckpoint(func() { c.Start("n1") })
		c.home.ShufflePartitionLeaders()
		count(c.home.OtherKafka, "app", 0, 10)
		c.Start("n1")
		c.wantTotal(100)
		c.wantNoLoss()
	})
}

func TestSeekPastADivergenceListsAllItSkips(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		lose := c.home.SaveLog("app", 0)
		count(c.home.OtherKafka, "app", 0, 10)
		c.wantTotal(80)
		lose(true)
		count(c.home.OtherKafka, "app", 0, 15)
		c.awaitStop("app/0 from offset 50")
		c.SetDesired(catalog.Paused)
		c.wantNoSeek(clustertest.ToOffset(0, 49), "may_count_twice", "Seek to app:0:50 or later")
		if plan := c.continueAt(api.SeekRequest{To: api.SeekLatest}); plan.Skipped != 15 {
			c.T.Errorf("got the plan %+v, want 15 records skipped", plan)
		}
		c.WantColumn("nyala.gaps", "first", "50")
		if status := c.AwaitHealthy("n1"); strings.Contains(clustertest.JSON(status), "rewritten") {
			c.T.Errorf("got %+v", status)
		}
	})
}
