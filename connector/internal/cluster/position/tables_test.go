package position_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

// asTable replaces the sum by a table with other columns, and the connector's way of writing.
func asTable(table, connector string) func(*counting) {
	return func(c *counting) {
		definition := fmt.Sprintf(`
tables: [{name: events, %s}]
connectors: [{name: app, topics_regex: '^(\w+\.)?app$', table: events, %s}]`, table, connector)
		parsed, err := configs.ParseStoredDefinition(definition)
		c.Must(err)
		c.Config = c.Config.WithDefinition(parsed)
	}
}

func (c *counting) awaitValues(want ...string) {
	c.T.Helper()
	c.AwaitThat("the connector has caught up", func() bool {
		return c.Nodes["n1"].Cluster.Status(c.T.Context()).Connectors[0].LagRecords == 0
	})
	time.Sleep(5 * time.Second)
	c.WantColumn("events", "n", want...)
}

// No rule for sums applies here, and the records differ, so only the cluster's id can stop the connector.
func TestOrdinaryTableReadsNothingFromAnotherKafka(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.home.Send("app", 0, `{"id":1,"n":1}`)
		c.wantTotal(1)
		staging := c.startAway("app")
		staging.Send("app", 0, `{"id":1,"n":7}`)
		c.switchTo(staging)
		c.awaitStop("another Kafka cluster")
		c.wantTotal(1)
	}, asTable("primary_key: [id], columns: [{name: id, type: int64}, {name: n, type: int64}]", "write: upsert"))
}

// The copy has what was produced before the failover, and the mirror's own topic what followed.
func TestUpdatesStayInOrderThroughAFailover(t *testing.T) {
	const columns = "primary_key: [id], columns: [{name: id, type: int64}, {name: n, type: int64}, {name: v, type: int64}]"
	for name, table := range map[string]string{"last write wins": columns, "version of offsets": columns + ", version_column: v"} {
		t.Run(name, func(t *testing.T) {
			withCounting(t, 1, func(c *counting) {
				home, away := c.home.OtherKafka, c.startAway("home.app", "app")
				home.Send("app", 0, `{"id":1,"n":1}`)
				c.wantTotal(1)
				c.SetDesired(catalog.Paused)
				time.Sleep(time.Second)
				home.Send("app", 0, slices.Repeat([]string{`{"id":1,"n":2}`}, 300)...)
				mirror(home, "app", away, "home.app", 0)
				away.Send("app", 0, `{"id":1,"n":3}`)
				c.EntryRows = 10 // so that the backlog takes longer than the new record
				c.switchTo(away)
				c.continueAt(toMirror)
				c.awaitValues("3")
				away.Send("app", 0, `{"id":1,"n":4}`)
				c.awaitValues("4")
			}, asTable(table, "add: {v: offset}"))
		})
	}
}

func TestRestoreBesideAMirrorKeepsKeysOfOffsets(t *testing.T) {
	const table = "primary_key: [p, o], hash: {buckets: 4}, " +
		"columns: [{name: p, type: int32}, {name: o, type: int64}, {name: n, type: int64}]"
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		home, away := c.home.OtherKafka, c.startAway("app")
		c.BackUpAround("backup.listed", func() {
			for i := range 8 { // each reaches one tablet
				count(home, "app", 0, 1)
				c.wantTotal(71 + i)
			}
		})
		count(home, "app", 0, 6)
		mirror(home, "app", away, "app", 3)
		c.Config = clustertest.WithBrokers(c.Config, away)
		c.ReplaceCluster(1)
		c.Restore(api.RestoreRequest{})
		_, err := c.TrySeek(toMirror)
		c.Must(err)
		c.SetDesired(catalog.Running)
		c.wantTotal(84)
		c.wantVerified()
	}, asTable(table, "add: {p: partition, o: offset}"))
}

func TestSumIsNotRewoundBelowWhatItGotFromTheOriginal(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		away := c.startAway("app")
		mirror(c.home.OtherKafka, "app", away, "app", 0)
		count(away, "app", 0, 3)
		c.switchTo(away)
		c.Seek(toMirror)
		c.Seek(api.SeekRequest{To: api.SeekLatest})
		c.wantNoSeek(api.SeekRequest{To: api.SeekEarliest, Force: true}, "may_count_twice", "Seek to app:0:50 or later")
		c.continueAt(clustertest.ToOffset(0, 50)) // a skip can still be undone
		c.wantTotal(73)
	})
}

func TestEstimateForAPartitionWhoseRecordsHadExpired(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		away := c.startAway("app")
		mirror(c.home.OtherKafka, "app", away, "app", 0)
		c.Must(c.home.DeleteRecords("app", 1, 20))
		time.Sleep(10 * time.Second)
		c.upgradeTo(c.home.OtherKafka)
		time.Sleep(15 * time.Second)
		count(away, "app", 1, 3)
		c.switchTo(away)
		c.SetDesired(catalog.Paused)
		c.followSeek(c.wantNoSeek(toMirror, "mirror_not_found", "--to app:1:20 --force"))
		c.wantTotal(73)
	})
}

// A crash is the usual reason for a failover, and the cluster may return without its last records.
func TestFailbackToATruncatedLog(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		lose := c.home.SaveLog("app", 0)
		count(c.home.OtherKafka, "app", 0, 10)
		c.wantTotal(80)
		away := c.startAway("home.app")
		mirror(c.home.OtherKafka, "app", away, "home.app", 0)
		c.switchTo(away)
		c.continueAt(toMirror)
		lose(true)
		count(c.home.OtherKafka, "app", 0, 15)
		c.switchTo(c.home.OtherKafka)
		c.SetDesired(catalog.Paused)
		c.followSeek(c.wantNoSeek(toMirror, "mirror_not_found", "--to app:0:50 --force"))
		c.wantTotal(95)
	})
}

// The connector left its topic before the upgrade had recorded the last records there.
func TestFailbackWithoutATailIsADoubt(t *testing.T) {
	withCounting(t, 1, func(c *counting) {
		c.countSome()
		away := c.startAway("home.app")
		mirror(c.home.OtherKafka, "app", away, "home.app", 0)
		lose := c.home.SaveLog("app", 0)
		count(c.home.OtherKafka, "app", 0, 10) // never mirrored
		c.wantTotal(80)
		c.SetDesired(catalog.Paused)
		c.upgradeTo(away)
		c.AwaitFormat("n1")
		c.followSeek("nyala connector seek app --to mirror --to home.app:0:50 --to home.app:1:20 --force")
		c.wantTotal(80)
		lose(true)
		count(c.home.OtherKafka, "app", 0, 15)
		c.switchTo(c.home.OtherKafka)
		c.SetDesired(catalog.Paused)
		why := c.wantNoSeek(toMirror, "mirror_not_found", "it is unknown whether app:0 still has the records that were stored from it")
		c.followSeek(why)
		c.wantTotal(95)
	})
}
