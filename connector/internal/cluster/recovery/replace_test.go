package recovery_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/remedytest"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// fragile is a cluster of three nodes, in which each tablet of the table events has only one replica.
type fragile struct {
	*clustertest.Cluster
	lost string // set by lose
}

// withFragile runs a test after pairs of old and new text were replaced in the configuration.
func withFragile(t *testing.T, config string, test func(c *fragile), pairs ...string) {
	config = strings.Replace(config, "hash: {columns: [id], buckets: 2}\n", "", 1)
	config = strings.Replace(config, "    connectors:", "connectors:", 1)
	config = strings.Replace(config, "connectors:", "    hash: {columns: [id], buckets: 3}\n    replicas: 1\nconnectors:", 1)
	config = strings.NewReplacer(pairs...).Replace(config)
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 3, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.AllowVault()
		c.SleepAfter = 10 * time.Second
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.AwaitFormat("n1")
		test(&fragile{Cluster: c})
	})
}

// ingest produces records, and waits until the checkpoint has passed them.
func (c *fragile) ingest(from, to int) {
	c.Produce(from, to)
	c.AwaitRead("n1", 0, int64(to))
	time.Sleep(3 * time.Second)
}

// lose destroys a node with a tablet of the oldest range, and waits until it shows no sign of life.
func (c *fragile) lose() {
	for _, id := range c.EventsTable().Partitions[0].Tablets {
		if t, _ := c.Nodes["n1"].Catalog.Snapshot().Tablet(id); t.Leader != "n1" {
			c.lost = t.Leader
		}
	}
	c.Kill(c.lost, 0)
	c.Disks[c.lost] = clustertest.NewDisk(vfs.NewMem())
	time.Sleep(15 * time.Second)
}

// recover returns what the command prints, once the refill has ended.
func (c *fragile) recover(flags ...string) string {
	c.T.Helper()
	printed := remedytest.Nyala(c.Cluster, append([]string{"unsafe", "recover", c.lost}, flags...)...).String()
	c.awaitRefill()
	return printed
}

func (c *fragile) awaitRefill() {
	c.T.Helper()
	c.AwaitThat("the refill ends", func() bool {
		view := c.Nodes["n1"].Catalog.Snapshot()
		return view.Restore == nil && !slices.ContainsFunc(view.Tables, func(t *catalog.Table) bool { return t.Refill.IsRunning() })
	})
	time.Sleep(2 * time.Second)
}

func (c *fragile) stallKafka(stalls bool) {
	for _, wire := range c.Wires {
		wire.Stall(stalls)
	}
}

func (c *fragile) wantText(got any, want ...string) {
	c.T.Helper()
	for _, text := range want {
		if !strings.Contains(fmt.Sprint(got), text) {
			c.T.Errorf("want %q in: %v", text, got)
		}
	}
}

func (c *fragile) wantNoGap() {
	c.T.Helper()
	c.wantText(remedytest.Nyala(c.Cluster, "gaps"), "no gaps")
}

func (c *fragile) wantRows(columns string, want ...string) {
	c.T.Helper()
	remedytest.Follow(c.Cluster, "").WantRows("events", columns, want...)
}

func TestLostTabletIsRefilledFromKafka(t *testing.T) {
	withFragile(t, clustertest.Config, func(c *fragile) {
		c.ingest(0, 60)
		_, before := c.Count("n1", 0)
		c.lose()
		c.Produce(60, 90)

		// Without an answer from Kafka, the plan promises nothing.
		c.stallKafka(true)
		report, err := c.Recovery("n1", http.MethodGet, c.lost)
		c.wantText(fmt.Sprint(report.Losses, err), "it is unknown what Kafka still has")
		c.stallKafka(false)
		c.wantText(c.recover(), "without a replica will be replaced, and filled from Kafka. That brings all rows back.")

		c.Await("n1", 90)
		c.WantExact("n1", "events", 90)
		c.wantNoGap()
		c.wantText(remedytest.Try(c.Cluster, "scan", "events", "--at", fmt.Sprint(before)), "a recovery has replaced a lost tablet")
		c.PostUntilAnswered("n1", "source=s&sequence=1", clustertest.DirectRow(-1, "a")+clustertest.DirectRow(-2, "b"))
		c.BackUp(clustertest.Vault)
		c.Start(c.lost)
		c.AwaitHealthy("n1")
	})
}

func TestWhatKafkaLacksOfALostTabletIsAGap(t *testing.T) {
	withFragile(t, clustertest.Config, func(c *fragile) {
		c.ingest(0, 60)
		c.Must(c.Broker.DeleteRecords("app", 0, 30))
		c.lose()
		c.wantText(c.recover(), "table events may lose rows of", "Kafka no longer has all records of topic app")

		c.ingest(60, 90) // the partition has not stopped
		rows, err := c.Table("n1", "events", "id", "text")
		missing := slices.DeleteFunc(clustertest.EventRows(30, 90), func(row string) bool { return slices.Contains(rows, row) })
		if len(missing) > 0 || len(rows) == 90 {
			t.Errorf("got %d rows without %q, %v, want only some below 30 to be missing", len(rows), missing, err)
		}
		c.wantText(remedytest.Nyala(c.Cluster, "gaps"), "table events", "bucket ", "?  tablet_lost")
		c.wantText(remedytest.Try(c.Cluster, "verify", "events"), "lost, so the table may lack rows")
		c.wantText(remedytest.Try(c.Cluster, "status"), "table events may lack rows of", "that had no replica left")
	})
}

func TestLostTabletIsFilledFromABackup(t *testing.T) {
	withFragile(t, clustertest.Config, func(c *fragile) {
		want := clustertest.EventRows(0, 90)
		for id := -9; id < 0; id++ {
			c.PostUntilAnswered("n1", "", clustertest.DirectRow(id, "saved"))
			want = append(want, fmt.Sprint(id, "|saved"))
		}
		c.ingest(0, 30)
		c.BackUp(clustertest.Vault)
		written := time.Now()
		c.ChangeTo(clustertest.Widened(c.Config, 1), 2)
		c.ingest(30, 60)
		c.Must(c.Broker.DeleteRecords("app", 0, 30))
		c.lose()
		_, _ = c.TryBackUp(clustertest.Vault) // it must not hide the one that has the table

		preview := remedytest.Nyala(c.Cluster, "unsafe", "recover", c.lost, "--dry-run").String()
		r := remedytest.Follow(c.Cluster, preview, "if you have one, do not recover yet, but add --from with its location")
		c.wantText(remedytest.Try(c.Cluster, "unsafe", "recover", c.lost, "--yes", "--from", "/lake/other"), "nothing was recovered")
		printed := c.recover("--from", clustertest.Vault)
		times := c.WantTimesBefore(api.Recovery{Losses: []string{printed}}, written, "table events")
		if strings.Contains(printed, "Kafka no longer") || times != 1 {
			t.Errorf("got %s, want only the direct writes since the backup to be lost", printed)
		}
		c.ingest(60, 90)
		r.WantRows("events", "id,text", want...)
	})
}

// sumsOf returns the rows id|n of a table that has counted the records from 0 to next by their tenants.
func sumsOf(next int) (rows []string) {
	for tenant := range 7 {
		sum := 0
		for id := tenant; id < next; id += 7 {
			sum += id
		}
		rows = append(rows, fmt.Sprint(tenant, "|", sum))
	}
	return rows
}

const sumsConfig = `
cluster:
  name: test
  replicas: %d
  nodes:
%s
kafka:
  brokers: [%s]
tables:
  - name: events
    columns: [{name: id, type: int32}, {name: n, type: int64, merge: sum}]
    primary_key: [id]
connectors:
  - {name: app, topics: [app], table: events, write: merge, fields: {id: tenant, n: id}, on_unknown_field: ignore}
`

func TestSumsOfALostTabletAreCountedOnce(t *testing.T) {
	for name, hasBackup := range map[string]bool{"from Kafka": false, "from a scheduled backup": true} {
		t.Run(name, func(t *testing.T) {
			config := sumsConfig
			if hasBackup {
				config += "backups: [{to: " + clustertest.Vault + ", every: 1d, keep: 7d}]\n"
			}
			withFragile(t, config, func(c *fragile) {
				c.ingest(0, 30)
				if hasBackup {
					c.BackUp(clustertest.Vault)
					c.Must(c.Broker.DeleteRecords("app", 0, 30))
				}
				c.ingest(30, 60)
				c.lose()
				c.Produce(60, 90)
				c.wantText(c.recover(), "That brings all rows back.")
				c.wantRows("id,n", sumsOf(90)...)
				c.wantNoGap()
			})
		})
	}
}

func TestSumsOfALostTabletAreNotReadFromBeforeARebuild(t *testing.T) {
	withFragile(t, sumsConfig, func(c *fragile) {
		c.ingest(0, 30)
		c.BeginRebuild("buckets: 3", "buckets: 6")
		c.AwaitRebuild("n1")
		c.ingest(30, 60)
		c.lose()
		c.wantText(c.recover(), "a rebuild has copied rows", "may stay too low", "table events_before_")

		c.wantText(remedytest.Nyala(c.Cluster, "gaps"), "table events ", "table events_before_")

		// Each total is either complete, or lacks exactly the records before the rebuild.
		rows, err := c.Table("n1", "events", "id", "n")
		c.Must(err)
		for i, row := range slices.Sorted(slices.Values(rows)) {
			var id, all, copied int
			fmt.Sscanf(sumsOf(60)[i], "%d|%d", &id, &all)
			fmt.Sscanf(sumsOf(30)[i], "%d|%d", &id, &copied)
			if row != sumsOf(60)[i] && row != fmt.Sprint(id, "|", all-copied) {
				t.Errorf("got %s, want %d or %d", row, all, all-copied)
			}
		}
	})
}

func TestRecordsBeforeASeekReturnWithAnotherSeek(t *testing.T) {
	withFragile(t, clustertest.Config, func(c *fragile) {
		c.ingest(0, 30)
		c.Seek(clustertest.ToOffset(0, 20))
		c.ResumeConnector("app")
		c.ingest(30, 60)
		c.lose()
		r := remedytest.Follow(c.Cluster, c.recover(), "when the refill has ended, and run nyala connector seek %s --to earliest")
		c.wantText(remedytest.Nyala(c.Cluster, "gaps"), api.GapTabletLost)
		c.Start(c.lost)
		r.Nyala("connector", "pause", "app")
		r.Run("nyala connector seek")
		r.Nyala("connector", "resume", "app")
		r.WantRows("events", "id,text", clustertest.EventRows(0, 60)...)
	})
}

func TestPurgedRowsDoNotReturnSilently(t *testing.T) {
	withFragile(t, clustertest.Config, func(c *fragile) {
		c.ingest(0, 60)
		c.DeleteEvents("id < 20", true)
		c.lose()
		c.wantText(c.recover(), "purged rows of table events can return")
		c.Start(c.lost)
		c.AwaitHealthy("n1")

		r := remedytest.FollowStatus(c.Cluster, "purged rows of table %s: repeat each earlier nyala delete --purge")
		r.Nyala("delete", "events", "--where", "id < 20", "--purge")
		if printed := remedytest.Try(c.Cluster, "status").String(); strings.Contains(printed, "purged rows") {
			t.Errorf("after the purge, got %s", printed)
		}
		r.WantRows("events", "id,text", clustertest.EventRows(20, 60)...)
	})
}

func TestTruncatedRowsDoNotReturn(t *testing.T) {
	withFragile(t, clustertest.Config, func(c *fragile) {
		event := func(id int) string {
			return fmt.Sprintf(`{"op":"c","before":null,"after":{"tenant":0,"id":%d,"text":"event %[1]d"},"source":{}}`, id)
		}
		for id := range 20 {
			if id == 10 {
				c.ProduceValues(`{"op":"t","before":null,"after":null,"source":{}}`)
			}
			c.ProduceValues(event(id))
		}
		c.AwaitRead("n1", 0, 21)
		time.Sleep(3 * time.Second)
		c.lose()
		c.recover()
		c.wantRows("id,text", clustertest.EventRows(10, 20)...)
	}, "format: json", "format: debezium-json")
}

func TestTabletThatHasSleptSinceItsBackupNeedsNoKafka(t *testing.T) {
	withFragile(t, clustertest.RangedConfig, func(c *fragile) {
		var want []string
		at := time.Now().AddDate(0, 0, -5).UnixMilli()
		put := func(from, to int) {
			for id := from; id < to; id++ {
				c.PostUntilAnswered("n1", "", fmt.Sprintf(`{"at":%d,"id":%d,"kafka_partition":0,"kafka_offset":0}`, at, id))
				want = append(want, fmt.Sprint(id))
			}
		}
		put(0, 10)
		c.AwaitThat("the old range sleeps", func() bool {
			return c.Nodes["n1"].Catalog.Snapshot().Sleeps(c.EventsTable().Partitions[0])
		})
		c.BackUp(clustertest.Vault)
		c.lose()
		c.recover("--from", clustertest.Vault)

		table := c.EventsTable()
		if len(table.Refill.Exact) == 0 {
			t.Errorf("got %+v, want the sleeping tablet to have no gap", table.Refill)
		}
		put(10, 20)
		c.wantRows("id", want...)
	})
}

func TestExportsFollowAReplacedTablet(t *testing.T) {
	config := clustertest.RangedConfig + "exports: [{table: events, to: /lake, every: 10s, keep_dropped: true}]\n"
	for name, isExact := range map[string]bool{"refilled": true, "with a gap": false} {
		t.Run(name, func(t *testing.T) {
			withFragile(t, config, func(c *fragile) {
				c.ProduceAt(slices.Repeat([]int64{time.Now().UnixMilli()}, 30)...)
				c.Await("n1", 30)
				c.AwaitExport("n1", time.Now())
				first := t.TempDir()
				remedytest.Nyala(c.Cluster, "export", "events", "--to", first)
				if !isExact {
					c.Must(c.Broker.DeleteRecords("app", 0, 20))
				}
				c.lose()

				// The new tablet stays empty while the connector cannot read.
				report, err := c.Recovery("n1", http.MethodPost, c.lost)
				c.stallKafka(true)
				c.Must(err)
				c.wantText(remedytest.Try(c.Cluster, "export", "events", "--to", t.TempDir()), "lacks rows until")
				c.wantText(remedytest.Try(c.Cluster, "status"), "table events lacks rows until its replaced tablets are refilled")
				c.stallKafka(false)
				c.awaitRefill()

				since := remedytest.Try(c.Cluster, "export", "events", "--to", t.TempDir(), "--since", first+"/events/_manifest.json")
				c.wantText(since, "was replaced after")
				if !isExact {
					c.wantText(report.Losses, "may lose rows")
					c.AwaitStatusText(false, "it has rows of a tablet that the cluster has lost")
					return
				}
				c.AwaitExport("n1", time.Now())
				c.WantExported("n1", 30)
			}, "ahead: 1", "ahead: 0, retain: 30d")
		})
	}
}

// TestSystemTabletsOfALostNodeAreReplaced: with one replica, each system table is lost with some node.
func TestSystemTabletsOfALostNodeAreReplaced(t *testing.T) {
	for _, name := range []string{schema.DeadLettersTable, schema.GapsTable, schema.ReplaysTable} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &fragile{Cluster: clustertest.New(t, 3, 1, 1)}
				c.StartAll()
				defer c.StopAll()
				c.ProduceValues("not json")
				c.Produce(0, 60)
				c.Await("n1", 60)
				c.AwaitHealthy("n1")
				c.AwaitFormat("n1")
				time.Sleep(5 * time.Second)

				view := c.Nodes["n1"].Catalog.Snapshot()
				table, _ := view.Table(name)
				tablet, _ := view.Tablet(table.Partitions[0].Tablets[0])
				lost := tablet.Replicas[0].Node
				c.Kill(lost, 0)
				c.Disks[lost] = clustertest.NewDisk(vfs.NewMem())
				time.Sleep(15 * time.Second)
				remedytest.Nyala(c.Cluster, "unsafe", "recover", lost)
				c.Start(lost)

				c.ProduceValues("not json either")
				c.Produce(60, 90)
				c.Await("n1", 90)
				c.AwaitHealthy("n1")
				if v := c.WantExact("n1", "events", 90); v.Result.DeadLetters != 2 {
					t.Errorf("got %d dead letters, want 2", v.Result.DeadLetters)
				}
				if r, err := c.ReplayOn("n1", replay.Request{}); err != nil || r.Letters != 2 {
					t.Errorf("replay: %+v, %v", r, err)
				}

				// The node may also have had a tablet of events, whose topic has several partitions.
				gaps, err := c.Table("n1", schema.GapsTable, "connector", "reason")
				isOther := func(gap string) bool { return gap != "table events|"+api.GapTabletReordered }
				if err != nil || slices.ContainsFunc(gaps, isOther) {
					t.Errorf("got the gaps %q, %v, want no row to be lost", gaps, err)
				}
			})
		})
	}
}

// TestStatusNamesTheWayOutForATabletWithoutReplicas: the node was declared lost by a recovery that has
// replaced nothing, as those of earlier releases did, and has rejoined since.
func TestStatusNamesTheWayOutForATabletWithoutReplicas(t *testing.T) {
	withFragile(t, clustertest.Config, func(c *fragile) {
		c.ingest(0, 60)
		c.lose()
		lost, _ := c.Nodes["n1"].Catalog.Snapshot().Node(c.lost)
		_, err := c.Nodes["n1"].System.Commit(c.T.Context(), catalog.Recover{Lost: []catalog.Member{lost.Member()}})
		c.Must(err)
		c.Start(c.lost)
		time.Sleep(30 * time.Second)

		r := remedytest.FollowStatus(c.Cluster, "the lost nodes cannot return, so run nyala unsafe recover %s")
		c.wantText(r.Text, "of events ha", "no replica left")
		if strings.Contains(r.Text, "election") || strings.Contains(r.Text, "replacing its replica") {
			t.Errorf("got %s", r.Text)
		}
		r.Run("nyala unsafe recover")
		r.WantRows("events", "id,text", clustertest.EventRows(0, 60)...)
	})
}

func TestRecoveryEndsARebuildThatHasLostATablet(t *testing.T) {
	withFragile(t, clustertest.Config, func(c *fragile) {
		c.ingest(0, 60)
		_, release := c.HoldRebuild("rebuild.write", func(catalog.Pass) bool { return true }, func() {
			c.BeginRebuild("buckets: 3", "buckets: 6")
		})
		time.AfterFunc(time.Second, release)
		c.lose()
		c.recover()
		c.PostUntilAnswered("n1", "", clustertest.DirectRow(60, "event 60"))
		c.wantRows("id,text", clustertest.EventRows(0, 61)...)
	})
}

func TestReplayedRowsAreAGapOnlyIfTheirClaimsAreLost(t *testing.T) {
	for name, claimsAreLost := range map[string]bool{"kept": false, "lost": true} {
		t.Run(name, func(t *testing.T) {
			withFragile(t, clustertest.Config, func(c *fragile) {
				c.WriteDeadLetters("n1", 0, 20, clustertest.GoodEvent)
				_, err := c.ReplayOn("n1", replay.Request{})
				c.Must(err)
				if claimsAreLost {
					claims, _ := c.Nodes["n1"].Catalog.Snapshot().Table(schema.ReplaysTable)
					lost := catalog.Replacement{Tablet: claims.Partitions[0].Tablets[0], Part: "bucket 0", Gap: true}
					_, err := c.Nodes["n1"].System.Commit(c.T.Context(), catalog.Recover{Empty: []catalog.Replacement{lost}})
					c.Must(err)
					c.AwaitHealthy("n1")

					// The replacement can make the balancer move a tablet of events, whose copy would survive the loss.
					time.Sleep(time.Minute)
				}
				c.lose()
				printed := c.recover()
				if claimsAreLost {
					c.wantText(printed, "the list of the replayed dead letters is lost")
				} else {
					c.AwaitRowCount("n1", "events", 20)
					c.wantNoGap()
				}
			})
		})
	}
}

func TestCancelledCopyFromABackupLeavesAWayOut(t *testing.T) {
	withFragile(t, clustertest.Config, func(c *fragile) {
		c.ingest(0, 60)
		c.BackUp(clustertest.Vault)
		c.lose()
		c.Shared.Add(vfs.Rule{Op: vfs.OpOpen, Path: strings.Repeat("?", 64), Err: syscall.EIO})
		remedytest.Nyala(c.Cluster, "unsafe", "recover", c.lost, "--from", clustertest.Vault)
		c.AwaitStatusText(false, "wait until the replacements have been copied from backup")
		c.wantText(remedytest.Nyala(c.Cluster, "unsafe", "recover", c.lost), "is already getting tablets from backup")
		remedytest.Nyala(c.Cluster, "restore", "--cancel")

		r := remedytest.FollowStatus(c.Cluster, "so run nyala unsafe recover %s")
		r.Run("nyala unsafe recover")
		r.WantRows("events", "id,text", clustertest.EventRows(0, 60)...)
	})
}

func TestReplicaThatDoesNotRunYetIsNotReplaced(t *testing.T) {
	clustertest.WithNodes(t, 3, func(t *testing.T, c *clustertest.Cluster) {
		c.AwaitFormat("n1")
		c.PostUntilAnswered("n1", "", clustertest.DirectRow(1, "only here"))
		time.Sleep(5 * time.Second)
		for _, id := range c.IDs() {
			c.Kill(id, 1)
		}
		c.Disks["n1"].Add(vfs.Rule{Op: vfs.OpOpen, Path: "manifest", Err: syscall.EMFILE})
		c.Start("n1")
		time.Sleep(15 * time.Second)
		report, err := c.Recovery("n1", http.MethodPost, "n2", "n3")
		isReplaced := func(t api.LostTablet) bool { return t.Replaced }
		if err != nil || len(report.Tablets) == 0 || slices.ContainsFunc(report.Tablets, isReplaced) {
			t.Fatalf("got %+v, %v, want no tablet to be replaced", report, err)
		}

		c.Disks["n1"].Heal()
		time.Sleep(5 * time.Second)
		r := remedytest.FollowStatus(c, "so run nyala unsafe recover %s")
		r.Run("nyala unsafe recover")
		r.WantRows("events", "id,text", "1|only here")
	})
}
