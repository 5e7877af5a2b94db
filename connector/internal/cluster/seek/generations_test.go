package seek_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/remedytest"
	"nyala/internal/generation"
)

// logConfig has a table of events whose key is their position. The column plain is not part of it.
const logConfig = `
cluster:
  name: test
  replicas: %d
  nodes:
%s
kafka: {brokers: [%s]}
tables:
  - name: events
    columns:
      - {name: source, type: string}
      - {name: part, type: int32}
      - {name: position, type: int64}
      - {name: plain, type: int64}
      - {name: id, type: int64}
    primary_key: [part, position]
    hash: {buckets: 2}
connectors:
  - name: app
    topics: [app]
    table: events
    add: {source: topic, part: partition, position: offset, plain: offset}
`

// The edits of logConfig for other uses of the offset.
var (
	keyWithTopic = []string{"[part, position]", "[source, part, position]"}
	versioned    = []string{"[part, position]", "[id]\n    version_column: position"}
)

type logCluster struct{ *clustertest.Cluster }

// withLog starts one node, and lets it read the ids 1 and 2 from topic app.
func withLog(t *testing.T, edits []string, test func(logCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := logCluster{clustertest.NewOf(t, 1, 1, 1, strings.NewReplacer(edits...).Replace(logConfig),
			kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))}
		c.AllowVault()
		c.StartAll()
		defer c.StopAll()
		c.send("app", 1, 2)
		c.await("events", "1|0|0", "2|1|1")
		c.AwaitRevision(1)
		test(c)
	})
}

func (c logCluster) send(topic string, ids ...any) {
	c.T.Helper()
	for _, id := range ids {
		c.ProduceTo(topic, kgo.StringRecord(fmt.Sprintf(`{"id":%v}`, id)))
	}
}

// await waits until a table has exactly some rows, as id|position|plain.
func (c logCluster) await(table string, want ...string) {
	c.T.Helper()
	var got []string
	defer func() { c.T.Logf("table %s has %q", table, got) }()
	c.AwaitThat(fmt.Sprintf("table %s has %q", table, want), func() bool {
		got, _ = c.Table("n1", table, "id", "position", "plain")
		slices.Sort(got)
		return slices.Equal(got, want)
	})
}

// recreate replaces a topic with an empty one, and lets the connector continue there.
func (c logCluster) recreate(topic string) {
	c.T.Helper()
	_, err := c.KafkaAdmin().DeleteTopic(c.T.Context(), topic)
	c.Must(err)
	c.Must(c.Broker.CreateTopic(topic, 1, nil))
	c.Must(c.CallNode("n1", http.MethodPost, "/api/v1/connectors/app/restart", nil, nil))
}

// edited returns a request for the first definition, with pairs of old and new text replaced.
func (c logCluster) edited(pairs ...string) api.ApplyRequest {
	return clustertest.Replacing(c.EditedFile(pairs...).StoredDefinition())
}

// wantInNewTable reads topics into the table fresh, and compares its rows, as source|id.
func (c logCluster) wantInNewTable(r *remedytest.Remedy, topics, key string, rows ...string) {
	c.T.Helper()
	_, definition, _ := strings.Cut(logConfig, "tables:")
	r.Add("tables:" + strings.NewReplacer("events", "fresh", "name: app", "name: fresh", "[app]", topics, "[part, position]", key).
		Replace(definition))
	r.WantRows("fresh", "source,id", rows...)
}

// rejection returns why a change is rejected.
func (c logCluster) rejection(req api.ApplyRequest, text string) string {
	c.T.Helper()
	_, err := c.Submit("n1", req)
	clustertest.WantRemote(c.T, err, api.DefinitionRejected, text)
	return fmt.Sprint(err)
}

// upgrade restarts the node with a catalog that has no generations.
func (c logCluster) upgrade() {
	c.Stop("n1")
	c.SetFormat8("n1")
	c.Start("n1")
	c.AwaitFormat("n1")
}

func TestRecreatedTopicReplacesNoRow(t *testing.T) {
	for name, edits := range map[string][]string{"key": nil, "key with the topic": keyWithTopic} {
		t.Run(name, func(t *testing.T) {
			withLog(t, edits, func(c logCluster) {
				c.recreate("app")
				c.send("app", 3)
				c.await("events", "1|0|0", "2|1|1", "3|1000000000000000|0")
			})
		})
	}
}

func TestRecreatedTopicHasHigherVersions(t *testing.T) {
	withLog(t, versioned, func(c logCluster) {
		c.recreate("app")
		c.send("app", 2)
		c.await("events", "1|0|0", "2|1000000000000000|0")
	})
}

func TestTopicOfANewNameKeepsItsOffsetsInAKeyWithTheName(t *testing.T) {
	withLog(t, keyWithTopic, func(c logCluster) {
		c.send("west", 3)
		c.Apply(c.edited("[app]", "[app, west]"))
		c.await("events", "1|0|0", "2|1|1", "3|0|0")
		c.WantExact("n1", "events", 3)
	})
}

func TestEveryWayInUsesTheGenerationOfASecondTopic(t *testing.T) {
	withLog(t, nil, func(c logCluster) {
		both := []string{"[app]", "[app, west]"}
		rows := []string{"1|0|0", "2|1|1", "3|1000000000000000|0"}
		c.send("west", 3)
		c.ProduceTo("west", kgo.StringRecord(`{"number":4}`))
		c.Apply(c.edited(both...))
		c.await("events", rows...)
		c.AwaitDeadLetters("n1", 1)
		c.WantExact("n1", "events", 3)

		purge := api.DeleteRequest{Where: []string{"position = 1000000000000001"}, Purge: true, DryRun: true}
		if d, err := clustertest.RequestDelete(c.T.Context(), c.AsAdmin("n1", true), "events", purge); err != nil || d.DeadLetters != 1 {
			c.T.Errorf("a purge by the stored offset: got %+v, %v, want the dead letter", d, err)
		}

		lenient := append(slices.Clip(both), "{name: id, type: int64}", "{name: id, type: int64, default: 4}")
		c.Apply(c.edited(lenient...))
		if r, err := c.ReplayOn("n1", replay.Request{}); err != nil || r.Replayed != 1 {
			c.T.Fatalf("replay: got %+v, %v", r, err)
		}
		rows = append(rows, "4|1000000000000001|1")
		c.await("events", rows...)
		c.WantExact("n1", "events", 4)

		rebuild := c.edited(append(lenient, "buckets: 2", "buckets: 1")...)
		rebuild.Rebuild = true
		_, err := c.Submit("n1", rebuild)
		c.Must(err)
		c.AwaitRebuild("n1")
		c.BackUp(clustertest.Vault)
		c.Restore(api.RestoreRequest{From: clustertest.Vault, Table: "events", As: "copy"})
		c.ResumeConnector("app-copy")

		c.Seek(api.SeekRequest{To: api.SeekEarliest})
		c.SetDesired(catalog.Running)
		c.send("west", 5)
		rows = append(rows, "5|1000000000000002|2")
		c.await("events", rows...)
		c.await("copy", rows...)
	})
}

func TestSeekIntoAMirrorExplainsItsGeneration(t *testing.T) {
	withLog(t, nil, func(c logCluster) {
		const copies = "If they are copies of records that table events has from another log, they become second rows"
		inMirror := func(offset string) api.SeekRequest {
			return api.SeekRequest{Partitions: []api.SeekTarget{{Topic: "mirror", To: offset}}}
		}
		c.SetDesired(catalog.Paused)
		c.send("mirror", 2, 3)
		c.Apply(c.edited("[app]", "[mirror]"))
		plan, err := c.TrySeek(api.SeekRequest{To: api.SeekEarliest, DryRun: true})
		c.Must(err)
		wantWarning(c.T, plan.Warnings, copies)

		warnings := c.Seek(inMirror("1")).Warnings
		wantWarning(c.T, warnings, "topic mirror begins generation 1: offset 42 is stored as 1000000000000042")
		c.SetDesired(catalog.Running)
		c.await("events", "1|0|0", "2|1|1", "3|1000000000000001|1")

		rewind := c.Seek(inMirror("1")).Warnings
		if text := fmt.Sprint(warnings, rewind); strings.Contains(text, copies) || strings.Count(text, "begins generation") != 1 {
			c.T.Errorf("the move and a rewind to it warn of %s", text)
		}
		wantWarning(c.T, c.Seek(inMirror("0")).Warnings, copies)
	})
}

func TestTableOfAnOlderFormatKeepsItsOffsets(t *testing.T) {
	withLog(t, nil, func(c logCluster) {
		c.send("west", 4)
		c.upgrade()
		c.Apply(c.edited("[app]", "[app, west]"))
		c.send("app", 3)
		c.await("events", "1|0|0", "2|1|1", "3|2|2", "4|1000000000000000|0")
		c.WantExact("n1", "events", 4)
	})
}

func TestStatusNamesTopicsThatAnOlderFormatHasMixed(t *testing.T) {
	withLog(t, nil, func(c logCluster) {
		c.SetDesired(catalog.Paused)
		c.recreate("app")
		c.send("app", 3)
		c.Seek(api.SeekRequest{To: api.SeekEarliest})
		c.upgrade() // which puts both topics into generation 0
		c.SetDesired(catalog.Running)
		c.await("events", "2|1|1", "3|0|0")
		c.WantWarning("n1", "column position does not distinguish the offsets of two topics named app, "+
			"so their records can overwrite each other")
		c.wantInNewTable(remedytest.FollowStatus(c.Cluster, "read the topics into a new table"), "[app]", "[part, position]", "app|3")
	})
}

// editGenerations changes the generations of table events while the node is stopped.
func (c logCluster) editGenerations(edit func(generation.Logs) generation.Logs) {
	c.Stop("n1")
	c.EditCatalog("n1", func(s *catalog.Snapshot) {
		t, _ := s.Table("events")
		t.Generations = edit(t.Generations)
	})
	c.Start("n1")
}

func TestGenerationBeyondTheColumnStopsThePartition(t *testing.T) {
	withLog(t, nil, func(c logCluster) {
		c.editGenerations(func(logs generation.Logs) generation.Logs {
			logs[0].InTable = generation.Max
			return logs
		})
		c.send("west", 4)
		c.Apply(c.edited("[app]", "[app, west]"))
		c.send("app", 3)
		c.AwaitStatusText(false, "column position cannot hold the offset with its generation: got generation 9223, want at most 9222")
		c.await("events", "1|0|0", "2|1|1", "3|9222000000000000002|2")
		r := remedytest.FollowStatus(c.Cluster, "into a new table, whose primary key has a column with the topic's name")
		c.wantInNewTable(r, "[app, west]", keyWithTopic[1], "app|1", "app|2", "app|3", "west|4")
	})
}

func TestGenerationBeginsWithinAFetch(t *testing.T) {
	withLog(t, nil, func(c logCluster) {
		c.SetDesired(catalog.Paused)
		c.send("app", 3, 4, `"five"`)
		c.editGenerations(func(logs generation.Logs) generation.Logs { return logs.Renewed(logs[0].Topic, 0, 3, []int64{5}) })
		c.AwaitHealthy("n1")
		c.SetDesired(catalog.Running)
		c.await("events", "1|0|0", "2|1|1", "3|2|2", "4|1000000000000003|3")
		c.AwaitDeadLetters("n1", 1)
		c.WantExact("n1", "events", 4)
		if r, err := c.ReplayOn("n1", replay.Request{}); err != nil || len(r.Refused) != 1 || r.Refused[0].Code != "offset_reused" {
			c.T.Errorf("the replay of a dead letter at a reused offset: got %+v, %v", r, err)
		}
	})
}

func TestChangeThatIntroducesAFlawIsRejected(t *testing.T) {
	withLog(t, versioned, func(c logCluster) {
		c.send("west", 2)
		c.WantRejection(c.edited("[app]", "[app, west]"), "version column position compares the offsets of topics app and west")
		c.WantRejection(c.edited("topics: [app]", "topics_regex: ^(app|west)$"), "compares the offsets of topics app and west")
		c.Apply(c.edited("[app]", "[west]"))
		c.await("events", "1|0|0", "2|1000000000000000|0")
		r := remedytest.Follow(c.Cluster, c.rejection(c.edited(), "higher offsets from a topic that was read after app"),
			"or whose primary key distinguishes the topics")
		c.wantInNewTable(r, "[app, west]", "[source, id]\n    version_column: position", "app|1", "app|2", "west|2")
	})
	withLog(t, []string{"[part, position]", "[position]"}, func(c logCluster) {
		c.Must(c.Broker.CreateTopic("wide", 2, nil))
		why := c.rejection(c.edited("[app]", "[app, wide]"), "records of the 2 partitions of topic wide can overwrite each other")
		r := remedytest.Follow(c.Cluster, why, "use a table whose primary key also has a column with add: partition")
		c.send("wide", 3, 4, 5, 6)
		c.wantInNewTable(r, "[app, wide]", "[part, position]", "app|1", "app|2", "wide|3", "wide|4", "wide|5", "wide|6")
	})
}

func TestDefinitionWithAFlawKeepsRunning(t *testing.T) {
	withLog(t, []string{"[part, position]", "[position]"}, func(c logCluster) {
		const flaw = "the primary key has the offset but not the partition"
		_, err := c.KafkaAdmin().UpdatePartitions(c.T.Context(), 2, "app")
		c.Must(err)
		c.AwaitStatusText(true, flaw)
		c.send("west", 3)
		wantWarning(c.T, c.Apply(c.edited("[app]", "[app, west]")).Warnings, flaw)
	})
	withLog(t, append([]string{"[app]", "[app, west]"}, versioned...), func(c logCluster) {
		c.WantWarning("n1", "version column position compares the offsets of topics app and west")
	})
}

func TestRebuildKeepsTheValueOfEachOffset(t *testing.T) {
	withLog(t, nil, func(c logCluster) {
		c.send("west", 3)
		c.Apply(c.edited("[app]", "[app, west]"))
		c.await("events", "1|0|0", "2|1|1", "3|1000000000000000|0")
		var why string
		for key, reason := range map[string]string{
			"[source, part, position]": "column position has the offsets of topic west in generation 1, and would get them in generation 0",
			"[part, position, plain]":  "column plain has the offsets of topic west in generation 0, and would get them in generation 1",
		} {
			rebuild := c.edited("[app]", "[app, west]", "[part, position]", key)
			rebuild.Rebuild = true
			why = c.rejection(rebuild, reason)
		}
		r := remedytest.Follow(c.Cluster, why, "read the topics into a new table, or keep the column's part")
		c.wantInNewTable(r, "[app, west]", keyWithTopic[1], "app|1", "app|2", "west|3")
	})
}
