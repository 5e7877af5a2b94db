package position_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
)

// countSome has the table count 70 records of home: 50 in partition 0, and 20 in partition 1.
func (c *counting) countSome() {
	c.T.Helper()
	for _, n := range []int{10, 20, 20} {
		count(c.home.OtherKafka, "app", 0, n)
	}
	count(c.home.OtherKafka, "app", 1, 10)
	count(c.home.OtherKafka, "app", 1, 10)
	c.wantTotal(70)
}

func (c *counting) startAway(topics ...string) *clustertest.OtherKafka {
	return c.StartKafka("away", 9292, kfake.SeedTopics(2, topics...))
}

func TestFailoverAndFailbackWithMirrorMakersNames(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		home, away := c.home.OtherKafka, c.startAway("home.app", "app")
		c.SetDesired(catalog.Paused)
		count(home, "app", 0, 5)
		mirror(home, "app", away, "home.app", 7)
		count(home, "app", 0, 2) // never mirrored
		count(away, "app", 1, 6)
		c.switchTo(away)
		c.SetDesired(catalog.Running)
		c.awaitStop("another Kafka cluster")
		c.restart()
		reason := c.awaitStop("another Kafka cluster")
		c.wantTotal(70)
		if plan := c.followSeek(reason); plan.Reread+plan.Skipped != 0 || !plan.Recovers {
			c.T.Errorf("got the plan %+v", plan)
		}
		c.wantTotal(81)
		c.wantNoLoss()

		c.SetDesired(catalog.Paused)
		count(away, "app", 1, 3)
		c.Must(home.CreateTopic("away.app", 2, nil))
		mirror(away, "app", home, "away.app", 0)
		c.switchTo(home)
		c.continueAt(toMirror)
		c.wantTotal(86)
		c.wantNoLoss()
	})
}

func TestFailbackToTheSameTopic(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		home, away := c.home.OtherKafka, c.startAway("app")
		mirror(home, "app", away, "app", 0)
		c.SetDesired(catalog.Paused)
		count(home, "app", 0, 2) // never mirrored
		c.switchTo(away)
		c.continueAt(toMirror)
		count(away, "app", 0, 4)
		c.wantTotal(74)
		home.Append("app", away.Records("app", 0, 50, 54))
		c.switchTo(home)
		c.awaitStop("another Kafka cluster")
		if plan := c.continueAt(toMirror); !strings.Contains(clustertest.JSON(plan.Warnings), "passes 2 more offsets of app:0") {
			c.T.Errorf("got the warnings %q", plan.Warnings)
		}
		count(home, "app", 0, 1)
		c.wantTotal(75)
	})
}

func TestFailbackToAnEstimateLeavesNoGap(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		home, away := c.home.OtherKafka, c.startAway("app")
		mirror(home, "app", away, "app", 0)
		c.switchTo(away)
		c.continueAt(toMirror)
		count(away, "app", 0, 4)
		count(away, "app", 0, 2) // never mirrored
		c.wantTotal(76)
		home.Append("app", away.Records("app", 0, 50, 54))
		count(home, "app", 0, 3)
		c.switchTo(home)
		c.SetDesired(catalog.Paused)
		why := c.wantNoSeek(toMirror, "mirror_not_found", "--to app:0:54")
		if plan := c.followSeek(why); plan.Skipped != 0 {
			c.T.Errorf("got the plan %+v, want nothing skipped", plan)
		}
		c.wantTotal(79)
		c.wantNoLoss()
	})
}

func TestMirrorThatIsInDoubtChangesNothing(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		home, away := c.home.OtherKafka, c.startAway("app")
		away.Append("app", home.Records("app", 0, 0, 44))
		away.Append("app", home.Records("app", 1, 0, 20))
		c.switchTo(away)
		c.SetDesired(catalog.Paused)
		c.wantNoSeek(toMirror, "mirror_not_found", "app:0 lacks the last stored records")
		c.wantNoSeek(api.SeekRequest{To: api.SeekMirror, Force: true}, "mirror_not_found", "app:0 lacks the last stored records")
		c.wantNoSeek(clustertest.ToOffset(0, 44), "bad_request", "partition app:1 has no position")

		count(away, "app", 0, 1)
		away.Append("app", home.Records("app", 0, 10, 50))
		c.wantNoSeek(toMirror, "mirror_not_found", "Producers wrote there before the mirror had finished")

		away.Append("app", home.Records("app", 0, 10, 50))
		why := c.wantNoSeek(toMirror, "mirror_not_found", "several times, ending at the offsets 84, 124")
		count(away, "app", 0, 3)
		r := remedytest.Follow(c.Cluster, why, "nyala connector seek %s --to mirror")
		c.followSeek(why)
		c.wantCounted(r, someAnd(3)...)
	})
}

// moveToLaggingMirror has the table count 80 records of home, of which the mirror lacks the last 16, and
// then 3 of away. One record has a timestamp in the future.
func (c *counting) moveToLaggingMirror() (away *clustertest.OtherKafka) {
	c.T.Helper()
	home, away := c.home.OtherKafka, c.startAway("home.app", "app")
	home.Append("app", []*kgo.Record{{Value: []byte(`{"id":1,"n":1}`), Timestamp: time.Now().Add(time.Hour)}})
	for _, n := range []int{19, 20, 20, 20} {
		count(home, "app", 0, n)
	}
	c.wantTotal(80)
	away.Append("home.app", home.Records("app", 0, 0, 64))
	count(away, "app", 0, 3)
	c.switchTo(away)
	c.SetDesired(catalog.Paused)
	c.followSeek(c.wantNoSeek(toMirror, "mirror_not_found", "--to home.app:0:64 --force"))
	c.wantTotal(83)
	return away
}

// The first cluster returns after a failover, and the mirror copies what the table already has.
func TestMirrorThatCatchesUpAfterTheMoveStops(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		away := c.moveToLaggingMirror()
		count(c.home.OtherKafka, "app", 0, 2)
		away.Append("home.app", c.home.Records("app", 0, 64, 82))
		reason := c.awaitStop("the table may already have it")
		c.wantTotal(83)
		r := remedytest.Follow(c.Cluster, reason, "so the table may already have it: to continue after the stored records")
		r.Run("nyala connector seek")
		r.WantRows("events", "id,n", "0|30", "1|30", "2|25")
		c.wantNoLoss()
	})
}

func TestFailbackBeforeTheStandbyIsMirrored(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		home, away := c.home.OtherKafka, c.moveToLaggingMirror()
		c.SetDesired(catalog.Paused)
		count(home, "app", 0, 2)
		count(away, "app", 0, 4)
		c.switchTo(home)
		c.wantNoSeek(toMirror, "mirror_not_found", "none of the topics of connector app is a copy of app")
		c.continueAt(api.SeekRequest{To: api.SeekMirror, Force: true})
		c.wantTotal(85)

		c.SetDesired(catalog.Paused)
		c.Must(home.CreateTopic("away.app", 2, nil))
		mirror(away, "app", home, "away.app", 0)
		c.SetDesired(catalog.Running)
		c.followSeek(c.awaitStop("has records that were already read"))
		c.wantTotal(89)
	})
}

func TestCopyThatTheConnectorDoesNotSelectIsNamed(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		away := c.startAway("app", "eu.home.app")
		mirror(c.home.OtherKafka, "app", away, "eu.home.app", 0)
		c.switchTo(away)
		c.SetDesired(catalog.Paused)
		c.wantNoSeek(toMirror, "mirror_not_found", "the copy of app is topic eu.home.app, which connector app does not read")
	})
}

// One producer has switched to the new cluster while another still writes to the old one.
func TestRecordsOfAnEarlyProducerAreNotSkippedUnasked(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		home, away := c.home.OtherKafka, c.startAway("app")
		send := func(to *clustertest.OtherKafka, id int) {
			time.Sleep(time.Second)
			to.Send("app", 0, fmt.Sprintf(`{"id":%d,"n":1}`, id))
		}
		send(home, 1)
		mirror(home, "app", away, "app", 0)
		send(away, 2)
		send(home, 3)
		send(home, 4)
		c.wantTotal(3)
		away.Append("app", home.Records("app", 0, 1, 3))
		c.switchTo(away)
		c.SetDesired(catalog.Paused)
		c.wantNoSeek(toMirror, "mirror_not_found", "app:0 has at least 1 more records")
	})
}

// The unread records have the same timestamp as the stored ones, so only the hash shows where they start.
func TestEstimateInACompactedCopyFollowsTheLastStoredRecord(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		home, away := c.home.OtherKafka, c.startAway("other")
		c.Must(away.CreateTopic("app", 2, map[string]string{"cleanup.policy": "compact"}))
		var records []*kgo.Record
		for id := range 6 {
			records = append(records, &kgo.Record{Key: fmt.Append(nil, id), Value: fmt.Appendf(nil, `{"id":%d,"n":1}`, id),
				Timestamp: time.Now()})
		}
		home.Append("app", records[:4])
		c.wantTotal(4)
		away.Append("app", slices.Delete(records, 2, 3))
		c.switchTo(away)
		c.SetDesired(catalog.Paused)
		c.followSeek(c.wantNoSeek(toMirror, "mirror_not_found", "but not those before it"))
		c.wantTotal(6)
	})
}

func TestMirrorThatStartsInsideTheLastRecords(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		home, away := c.home.OtherKafka, c.startAway("app")
		home.Send("app", 0, `{"id":1,"n":1}`, `{"id":2,"n":1}`, `{"id":3,"n":1}`, `{"id":4,"n":1}`)
		c.wantTotal(4)
		away.Append("app", home.Records("app", 0, 2, 4))
		count(away, "app", 0, 3)
		c.switchTo(away)
		c.continueAt(toMirror)
		c.wantTotal(7)
	})
}

func TestMapNamesTheCopy(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		away := c.startAway("app-copy")
		mirror(c.home.OtherKafka, "app", away, "app-copy", 0)
		count(away, "app-copy", 1, 3)
		c.switchTo(away)
		c.SetDesired(catalog.Paused)
		c.wantNoSeek(toMirror, "mirror_not_found", "add --map app=app-copy")
		c.wantNoSeek(api.SeekRequest{To: api.SeekMirror, Map: map[string]string{"app": "typo"}}, "source_not_found", `"typo"`)
		c.continueAt(api.SeekRequest{To: api.SeekMirror, Map: map[string]string{"app": "app-copy"}})
		c.wantTotal(73)
	})
}

// commit stores the position of the connector's group in a mirror, as MirrorMaker does.
func (c *counting) commit(kafka *clustertest.OtherKafka, topic string, first int64) {
	commits := kadm.Offsets{}
	commits.AddOffset(topic, 0, first, -1)
	commits.AddOffset(topic, 1, 20, -1)
	c.Must(kadm.NewClient(kafka.Client()).CommitAllOffsets(c.T.Context(), c.Config.Connectors[0].ConsumerGroup, commits))
}

// MirrorMaker translates a commit only to its last synchronization point.
func TestTranslatedCommitIsComparedWithTheStoredRecords(t *testing.T) {
	toGroup := api.SeekRequest{To: api.SeekGroup, Force: true}
	withCommit := func(first int64, test func(c *counting)) {
		withCounting(t, 1, func(c *counting) {
			c.countSome()
			away := c.startAway("app")
			mirror(c.home.OtherKafka, "app", away, "app", 0)
			count(away, "app", 0, 9)
			c.switchTo(away)
			c.SetDesired(catalog.Paused)
			c.commit(away, "app", first)
			test(c)
		})
	}
	withCommit(42, func(c *counting) {
		r := remedytest.Follow(c.Cluster, c.wantNoSeek(toGroup, "may_count_twice", ""), "To continue right after them, run")
		c.followSeek(r.Text)
		c.wantCounted(r, someAnd(9)...)
	})
	withCommit(54, func(c *counting) {
		if plan := c.continueAt(toGroup); plan.Skipped != 4 {
			c.T.Errorf("got the plan %+v, want 4 records skipped", plan)
		}
		c.wantTotal(75)
		c.WantColumn("nyala.gaps", "first", "50")
	})
}

// Kafka clusters that were set up from one template have the same id.
func TestCopyInAClusterWithTheSameIDIsNotReadAgain(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		twin := c.StartKafka("home", 9292, kfake.SeedTopics(2, "home.app"))
		mirror(c.home.OtherKafka, "app", twin, "home.app", 0)
		count(twin, "home.app", 0, 3)
		c.switchTo(twin)
		reason := c.awaitStop("has records that were already read from topic app")
		c.wantTotal(70)
		r := remedytest.Follow(c.Cluster, reason, "with the id %s: to continue right after them")
		r.Run("nyala connector seek")
		c.wantCounted(r, someAnd(3)...)

		c.switchTo(c.home.OtherKafka)
		c.awaitStop("has left topic app for a copy")
		c.home.Append("app", twin.Records("home.app", 0, 50, 53))
		count(c.home.OtherKafka, "app", 0, 6)
		r = remedytest.FollowStatus(c.Cluster, "for a copy, and has read on there: to continue after the stored records")
		r.Run("nyala connector seek")
		c.wantCounted(r, someAnd(3, 6)...)
	})
}

func TestRestoreBesideAMirrorSkipsWhatItsTabletsHave(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		home, away := c.home.OtherKafka, c.startAway("app")
		c.BackUpAround("backup.listed", func() {
			count(home, "app", 0, 9)
			c.wantTotal(79)
			count(home, "app", 0, 1) // reaches only one tablet
			c.wantTotal(80)
		})
		count(home, "app", 0, 6)
		mirror(home, "app", away, "app", 3)
		c.Config = clustertest.WithBrokers(c.Config, away)
		c.ReplaceCluster(1)
		r := remedytest.Follow(c.Cluster, c.Restore(api.RestoreRequest{}), "If this one is its mirror, run this before you resume it")
		c.SetDesired(catalog.Running) // as the restore's last line suggests
		c.awaitStop("another Kafka cluster")
		c.SetDesired(catalog.Paused)
		if plan := c.followSeek(r.Text); plan.Moves[0].To != 47 {
			c.T.Fatalf("got %+v", plan)
		}
		c.wantCounted(r, someAnd(9, 1, 6)...)
	})
}

func TestBadRecordDuringABackupIsReplayedFromTheMirror(t *testing.T) {
	const table = "primary_key: [id], columns: [{name: id, type: int64}, {name: n, type: int64, nullable: true, merge: sum}]"
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		home, away := c.home.OtherKafka, c.startAway("home.app")
		c.BackUpAround("backup.listed", func() {
			home.Send("app", 0, `{"id":0,"n":1,"unknown":1}`)
			c.AwaitDeadLetters("n1", 1)
		})
		mirror(home, "app", away, "home.app", 3)
		c.Config = clustertest.WithBrokers(c.Config, away)
		c.ReplaceCluster(1)
		plan := c.followSeek(c.Restore(api.RestoreRequest{}))
		r := remedytest.Follow(c.Cluster, fmt.Sprint(plan.Warnings), "replay only those of the copy")
		c.AwaitDeadLetters("n1", 2)
		r.Apply("on_unknown_field: dead_letter", "on_unknown_field: ignore")
		r.Nyala("dead-letters", "replay", "--topic", "home.app")
		c.wantCounted(r, someAnd(1)...)
	}, asTable(table, "write: merge, on_unknown_field: dead_letter"))
}

// moveWithRecordsInFlight leaves the connector paused beside a mirror, with 6 of its 76 records above the
// checkpoints.
func (c *counting) moveWithRecordsInFlight() (away *clustertest.OtherKafka) {
	c.T.Helper()
	c.countSome()
	away = c.startAway("app")
	c.crashBeforeCheckpoint(func() { count(c.home.OtherKafka, "app", 0, 6) })
	mirror(c.home.OtherKafka, "app", away, "app", 0)
	c.Config = clustertest.WithBrokers(c.Config, away)
	c.Start("n1")
	c.AwaitTables("n1")
	c.SetDesired(catalog.Paused)
	return away
}

// The pause beside the mirror is complete without the original topics, so returning to them is not enough.
func TestRecordsInFlightAreFinishedInTheOriginal(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		away := c.moveWithRecordsInFlight()
		c.wantNoSeek(toMirror, "connector_pausing", "point the connector at them again, resume and pause it")
		c.switchTo(c.home.OtherKafka)
		c.SetDesired(catalog.Running)
		c.SetDesired(catalog.Paused)
		count(away, "app", 0, 3)
		c.switchTo(away)
		c.continueAt(toMirror)
		c.wantTotal(79)
	})
}

func TestRecordsInFlightNeedForce(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.moveWithRecordsInFlight()
		c.wantNoSeek(toMirror, "connector_pausing", "only some of the 6 records")
		if plan := c.Seek(api.SeekRequest{To: api.SeekMirror, Force: true}); !strings.Contains(clustertest.JSON(plan), "stored twice") {
			c.T.Errorf("got the plan %+v", plan)
		}
	})
}

func TestNodeWithAnotherKafkaReadsNothing(t *testing.T) {
	var staging *clustertest.OtherKafka
	withCounting(t, 3, func(c *counting) {
		c.countSome()
		if reason := c.awaitStop("reads nothing on n1"); strings.Contains(reason, "seek") {
			c.T.Errorf("got %q", reason)
		}
		c.wantTotal(70)
		c.SetDesired(catalog.Paused)
		c.wantNoSeek(api.SeekRequest{To: api.SeekLatest, Force: true}, "other_kafka", "the brokers of n1 belong to another")
	}, func(c *counting) {
		staging = c.startAway("app")
		count(staging, "app", 0, 1000)
		c.Configs["n1"] = clustertest.WithBrokers(c.Config, staging)
	})
}

func TestUpgradeAdoptsThePositions(t *testing.T) {
	for _, desired := range []catalog.Desired{catalog.Running, catalog.Paused} {
		t.Run(string(desired), func(t *testing.T) {
			withCounting(t, 1, func(c *counting) {
				c.countSome()
				c.SetDesired(desired)
				c.upgradeTo(c.home.OtherKafka)
				time.Sleep(25 * time.Second)
				c.AwaitHealthy("n1")
				away := c.startAway("app")
				mirror(c.home.OtherKafka, "app", away, "app", 4)
				count(away, "app", 0, 3)
				c.switchTo(away)
				r := remedytest.FollowStatus(c.Cluster, "correct the brokers. If it is a mirror, run nyala connector seek")
				c.followSeek(r.Text)
				c.wantCounted(r, someAnd(3)...)
			})
		})
	}
}

func TestUpgradeTogetherWithAMoveStops(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		away := c.startAway("home.app")
		mirror(c.home.OtherKafka, "app", away, "home.app", 0)
		c.upgradeTo(away)
		c.awaitStop("none of the topics that it has read")
		c.wantTotal(70)

		count(away, "home.app", 0, 3)
		r := remedytest.FollowStatus(c.Cluster, "pause the connector and run nyala connector seek %s with the position to continue at")
		r.Nyala("connector", "pause", "app")
		c.commit(away, "home.app", 50)
		c.followSeek(r.Text, "--to", r.Value(`such as --to (\w+)`))
		c.wantCounted(r, someAnd(3)...)
	})
}
