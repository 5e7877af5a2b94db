package definition_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/connector/read"
	"nyala/store/schema"
)

const (
	twoKafkas = "cluster:\n  name: test\n  replicas: %d\n  nodes:\n%s\nkafka: {brokers: [%s]}\n" +
		"kafka_clusters: {west: {brokers: ['127.0.0.1:9192']}}\n"
	regionsTable = "tables: [{name: events, columns: [{name: id, type: int64}], primary_key: [id]}]\n"
	eastReader   = "{name: app, topics: [app], table: events, consumer_group: g}"
	westReader   = "{name: west, kafka: west, topics: [app], table: events, consumer_group: g, dead_letter_topic: letters}"
	bothRegions  = regionsTable + "connectors: [" + eastReader + ", " + westReader + "]\n"
)

// regions is a cluster beside two Kafka clusters, which both have a topic app.
type regions struct {
	*clustertest.Cluster
	west *clustertest.OtherKafka
}

func inRegions(t *testing.T, nodes int, file string, test func(*testing.T, regions)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, nodes, nodes, 1, file, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		defer c.StopAll()
		test(t, regions{c, c.StartKafka("west", 9192, kfake.SeedTopics(1, "app", "letters"))})
	})
}

func idRecords(from, to int) (values []string) {
	for id := from; id < to; id++ {
		values = append(values, fmt.Sprintf(`{"id":%d}`, id))
	}
	return values
}

func (r regions) status() api.Status { return r.Nodes["n1"].Cluster.Status(r.T.Context()) }

func (r regions) connector(name string) api.Connector {
	all := r.status().Connectors
	return all[slices.IndexFunc(all, func(k api.Connector) bool { return k.Name == name })]
}

// withoutWest returns the nodes' file without kafka_clusters and without a definition.
func (r regions) withoutWest() *configs.Config {
	file := r.Config.WithDefinition(&configs.Config{})
	file.KafkaClusters = nil
	return file
}

func TestTwoRegionsFillOneTable(t *testing.T) {
	inRegions(t, 1, twoKafkas+bothRegions, func(t *testing.T, r regions) {
		r.Send(0, append([]string{"bad in east"}, idRecords(0, 30)...)...)
		r.west.Send("app", 0, append([]string{"bad in west"}, idRecords(30, 50)...)...)
		r.StartAll()
		r.AwaitRowCount("n1", "events", 50)
		r.AwaitDeadLetters("n1", 2) // both are at offset 0 of app
		r.WantColumn(schema.DeadLettersTable, "connector", "app", "west")
		eastID, westID := read.TopicID(r.Broker.TopicInfo("app").TopicID), read.TopicID(r.west.TopicInfo("app").TopicID)
		want := []string{"app  " + eastID + " 31", "west west " + westID + " 21"}
		r.AwaitThat("each connector has its own checkpoint", func() bool {
			var got []string
			for _, o := range r.Nodes["n1"].Cluster.Offsets(t.Context()) {
				got = append(got, fmt.Sprintf("%s %s %s %d", o.Connector, o.Kafka, o.TopicID, o.Checkpoint))
			}
			return slices.Equal(got, want)
		})
		if v := r.WantExact("n1", "events", 50); v.Result.Records != 52 || v.Result.DeadLetters != 2 {
			t.Errorf("verify: got %s, want the records of both topics", clustertest.JSON(v.Result))
		}
		ends, err := kadm.NewClient(r.west.Client()).ListEndOffsets(t.Context(), "letters")
		if err != nil || ends["letters"][0].Offset != 1 {
			t.Errorf("got %v, %v, want the dead letter in the connector's own cluster", ends, err)
		}
		done, err := r.ReplayOn("n1", replay.Request{Where: []string{"connector = 'west'"}, Dry: true})
		if err != nil || done.Letters != 1 {
			t.Errorf("replay: got %+v, %v", done, err)
		}
		for after, code := range map[string]int{
			"app:0:5": http.StatusBadRequest, eastID + ":0:30": http.StatusOK, westID + ":0:20": http.StatusOK,
			westID + ":0:30": http.StatusGatewayTimeout,
		} {
			if res := r.Request("n1", http.MethodGet, "/api/v1/tables/events/rows?timeout=1s&after="+after); res.Code != code {
				t.Errorf("after=%s: got %d %s, want %d", after, res.Code, res.Body, code)
			}
		}
	})
}

func TestGapOfOneRegionIsNotTheOthers(t *testing.T) {
	skipping := strings.ReplaceAll(bothRegions, "consumer_group: g", "on_offset_out_of_range: skip")
	inRegions(t, 1, twoKafkas+skipping, func(t *testing.T, r regions) {
		r.Send(0, idRecords(0, 10)...)
		r.west.Send("app", 0, idRecords(10, 12)...)
		r.StartAll()
		r.AwaitRowCount("n1", "events", 12)
		r.AwaitHealthy("n1")
		r.Stop("n1")
		r.west.Send("app", 0, idRecords(12, 20)...)
		var below kadm.Offsets
		below.Add(kadm.Offset{Topic: "app", At: 5})
		_, err := kadm.NewClient(r.west.Client()).DeleteRecords(t.Context(), below)
		r.Must(err)
		r.Start("n1")
		r.AwaitRowCount("n1", "events", 17)
		r.AwaitRowCount("n1", schema.GapsTable, 1)
		r.WantColumn(schema.GapsTable, "connector", "west")
	})
}

func TestOutageOfOneKafkaSparesTheOther(t *testing.T) {
	const definition = `
tables:
  - {name: events, columns: [{name: id, type: int64}, {name: at, type: timestamp}], primary_key: [id], expire: {column: at, after: 20s}}
  - {name: other, columns: [{name: id, type: int64}, {name: at, type: timestamp}], primary_key: [id], expire: {column: at, after: 20s}}
connectors:
  - {name: app, topics: [app], table: events, add: {at: timestamp}}
  - {name: west, kafka: west, topics: [app], table: other, add: {at: timestamp}}
`
	inRegions(t, 1, twoKafkas+definition, func(t *testing.T, r regions) {
		r.StartAll()
		r.west.Send("app", 0, idRecords(0, 3)...)
		r.AwaitRowCount("n1", "other", 3)
		r.AwaitRowCount("n1", "other", 0) // so its watermark comes from its own cluster
		r.west.Send("app", 0, idRecords(0, 3)...)
		r.AwaitRowCount("n1", "other", 3)
		r.west.Close()
		time.Sleep(time.Minute)
		r.AwaitStatusText(false, "Kafka cluster west has not responded")
		r.Send(0, idRecords(0, 5)...)
		r.AwaitRowCount("n1", "events", 5)
		r.AwaitRowCount("n1", "events", 0)
		r.AwaitRowCount("n1", "other", 3)
		if k := r.connector("app"); k.State != api.ConnectorRunning || k.LagUnknown || k.Problems != nil {
			t.Errorf("got %+v, want it unaffected", k)
		}
		if k := r.connector("west"); !k.LagUnknown || k.Kafka != "west" {
			t.Errorf("got %+v, want an unknown lag", k)
		}

		r.Broker.Close()
		r.AwaitStatusText(false, "Kafka has not responded")
		var down []string
		for _, p := range r.status().Problems {
			if p.Cause == "kafka" {
				down = append(down, p.Kafka)
			}
		}
		slices.Sort(down)
		if !slices.Equal(down, []string{"", "west"}) {
			t.Errorf("got %s, want one problem for each cluster", clustertest.JSON(r.status().Problems))
		}
	})
}

func TestFailedLoginNamesItsCluster(t *testing.T) {
	file := strings.Replace(twoKafkas, "9192']", "9292'], sasl: {mechanism: PLAIN, username: u, password: wrong}", 1)
	inRegions(t, 1, file+bothRegions, func(t *testing.T, r regions) {
		r.StartKafka("locked", 9292, kfake.SeedTopics(1, "app"), kfake.EnableSASL(), kfake.Superuser("PLAIN", "u", "right"))
		r.StartAll()
		r.Send(0, idRecords(0, 5)...)
		r.AwaitRowCount("n1", "events", 5)
		r.AwaitStatusText(false, "replacing a file that kafka_clusters.west.sasl or kafka_clusters.west.tls refers to")
	})
}

func TestNodeWithoutTheKafkaCluster(t *testing.T) {
	inRegions(t, 3, twoKafkas, func(t *testing.T, r regions) {
		r.Configs["n3"] = r.withoutWest()
		r.StartAll()
		r.AwaitHealthy("n1")
		r.WantWarning("n1", "the configuration files differ (n1, n2 versus n3) in kafka_clusters.west.brokers")
		r.WantRejection(clustertest.Adding(strings.Replace(bothRegions, "kafka: west", "kafka: wset", 1)), `did you mean "west"`)
		r.WantRejection(clustertest.Adding(bothRegions), "connector west needs kafka_clusters.west, which is not in the file of node n3")

		r.Stop("n3")
		plan := r.Apply(clustertest.Adding(bothRegions))
		if !strings.Contains(fmt.Sprint(plan.Warnings), "check that it is in the file of node n3, which is down") {
			t.Errorf("got the warnings %q", plan.Warnings)
		}
		r.Start("n3")
		r.AwaitStatusText(false, "connector west is failed: node n3 cannot read it, because its file has no kafka_clusters.west")
		r.Send(0, idRecords(0, 5)...)
		r.west.Send("app", 0, idRecords(5, 8)...)
		r.AwaitRowCount("n1", "events", 8)
		if running := r.Nodes["n3"].Connectors.All(); len(running) != 1 || running["app"] == nil {
			t.Errorf("n3 runs %v, want only app", running)
		}
		unrelated := clustertest.Adding(clustertest.SecondTable)
		unrelated.DryRun = true
		if plan, err := r.Submit("n3", unrelated); err != nil || !strings.Contains(fmt.Sprint(plan.Warnings), "does not run on node n3") {
			t.Errorf("got %+v, %v, want a warning", plan, err)
		}

		r.Reload(r.Config, "n3")
		if s := r.AwaitHealthy("n1"); strings.Contains(fmt.Sprint(s.Warnings), "kafka_clusters") {
			t.Errorf("got %q after a reload", s.Warnings)
		}
		r.Reload(r.withoutWest(), "n3")
		r.AwaitStatusText(true, "the change of kafka_clusters.west takes effect only after a restart")
	})
}

func TestChangedKafkaRestartsTheConnector(t *testing.T) {
	inRegions(t, 3, twoKafkas+regionsTable+"connectors: ["+eastReader+"]", func(t *testing.T, r regions) {
		r.StartAll()
		r.Send(0, idRecords(0, 5)...)
		r.AwaitRowCount("n1", "events", 5)
		moveTo := func(kafka, settings string) api.Plan {
			plan := r.Apply(clustertest.Adding("connectors: [" + strings.Replace(eastReader, "{", "{"+settings, 1) + "]"))
			for id, n := range r.Nodes {
				if got := n.Connectors.Statuses()["app"].Kafka; got != kafka {
					t.Errorf("%s reads the cluster %q, want %q", id, got, kafka)
				}
			}
			return plan
		}
		r.SetDesired(catalog.Paused)
		if plan := moveTo("west", "kafka: west, "); !strings.Contains(fmt.Sprint(plan.Warnings), "nyala connector seek app --to mirror") {
			t.Errorf("got the warnings %q", plan.Warnings)
		}
		moveTo("", "")
		r.SetDesired(catalog.Running)
		r.Send(0, idRecords(5, 8)...)
		r.AwaitRowCount("n1", "events", 8)
		moveTo("west", "kafka: west, ")

		purge := api.DeleteRequest{Where: []string{"id = 1"}, Purge: true, DryRun: true}
		d, err := clustertest.RequestDelete(t.Context(), r.AsAdmin("n1", true), "events", purge)
		got := fmt.Sprint(d.OutOfReach)
		if !strings.Contains(got, "Kafka: the records in app") || !strings.Contains(got, "west: the records") {
			t.Errorf("got %s, %v, want a purge to name both Kafka clusters", got, err)
		}
	})
}

// Both clusters have a shared topic db, whose source tables differ. The file has no default cluster.
func TestTablesAreCreatedFromEachKafka(t *testing.T) {
	const file = "cluster:\n  name: test\n  replicas: %d\n  nodes:\n%s\n" +
		"kafka_clusters: {east: {brokers: [%s]}, west: {brokers: ['127.0.0.1:9192']}}\n" + `
tables: [{name: own, columns: [{name: id, type: int64}], primary_key: [id], source: {table: shop.a, shared: true}}]
connectors:
  - {name: own, kafka: east, topics: [db], table: own, envelope: maxwell}
  - {name: all, kafka: west, topics_regex: '^db$', table: "{topic}", create_tables: true, envelope: maxwell}
`
	inRegions(t, 1, file, func(t *testing.T, r regions) {
		insert := func(table string) *kgo.Record { return clustertest.MaxwellInsert(table, 1, 1, "id") }
		r.ProduceTo("db", insert("a"), insert("b"))
		r.Must(r.west.CreateTopic("db", 1, nil))
		r.west.Send("db", 0, string(insert("a").Value), string(insert("c").Value))
		r.StartAll()
		r.AwaitRowCount("n1", "db_shop_a", 1)
		r.AwaitRowCount("n1", "db_shop_c", 1)
		r.AwaitStatusText(true, "topic db has source tables that no table takes: shop.b; if you want them, add their tables from "+
			"nyala config infer --kafka east --topic db")
	})
}

func TestConnectAPISelectsAKafka(t *testing.T) {
	inRegions(t, 1, twoKafkas+regionsTable, func(t *testing.T, r regions) {
		r.StartAll()
		r.AwaitRevision(1)
		const path, config = "/connect/connectors/west/config", `{"topics": "app", "table": "events", "kafka": %q}`
		if res := r.Serve(t.Context(), "n1", http.MethodPut, path, fmt.Sprintf(config, "wset")); res.Code != http.StatusBadRequest {
			t.Errorf("got %d %s for an unknown cluster", res.Code, res.Body)
		}
		res := r.Serve(t.Context(), "n1", http.MethodPut, path, fmt.Sprintf(config, "west"))
		if res.Code != http.StatusCreated || !strings.Contains(res.Body.String(), `"kafka": "west"`) {
			t.Fatalf("got %d %s", res.Code, res.Body)
		}
		r.west.Send("app", 0, idRecords(0, 3)...)
		r.AwaitRowCount("n1", "events", 3)
	})
}

// With many connectors, a node watches their groups through one client for each Kafka cluster.
func TestCrowdedNodesWatchEachKafka(t *testing.T) {
	inRegions(t, 3, twoKafkas+bothRegions, func(t *testing.T, r regions) {
		r.Crowd = 200
		r.StartAll()
		r.Send(0, idRecords(0, 5)...)
		r.west.Send("app", 0, idRecords(5, 8)...)
		r.AwaitRowCount("n1", "events", 8)
		r.AwaitHealthy("n1")
		for id, n := range r.Nodes {
			east, _ := n.OptionsOf(r.Config.Connectors[0])
			west, _ := n.OptionsOf(r.Config.Connectors[1])
			if east.Lookout == west.Lookout {
				t.Errorf("%s has one group watcher for both clusters", id)
			}
		}
	})
}

func TestSumAcceptsATopicNameOncePerKafka(t *testing.T) {
	const sums = "tables: [{name: sums, columns: [{name: id, type: int64}, {name: n, type: int64, default: 0, merge: sum}], " +
		"primary_key: [id]}]\nconnectors: [{name: a, topics: [app], table: sums, write: merge, %s}, " +
		"{name: b, kafka: west, topics: [app], table: sums, write: merge}]"
	inRegions(t, 1, twoKafkas, func(t *testing.T, r regions) {
		r.StartAll()
		r.AwaitHealthy("n1")
		r.WantRejection(clustertest.Adding(fmt.Sprintf(sums, "kafka: west")), "could count records twice")
		r.Apply(clustertest.Adding(fmt.Sprintf(sums, "")))
	})
}

// While the default Kafka is down, a node that is cut off still sees the others in the groups of west.
func TestIsolatedNodeFindsTheOthersInEachKafka(t *testing.T) {
	inRegions(t, 3, twoKafkas+bothRegions, func(t *testing.T, r regions) {
		r.StartAll()
		r.AwaitHealthy("n1")
		r.Broker.Close()
		r.Isolate("n3", true)
		r.AwaitThat("n3 knows that it is cut off", func() bool {
			return strings.Contains(fmt.Sprint(r.Nodes["n3"].Cluster.Status(t.Context()).Reasons), "is cut off from n1, n2")
		})
		res := r.Request("n3", http.MethodPost, "/api/v1/recovery?lost=n1,n2")
		if res.Code != http.StatusConflict || !strings.Contains(res.Body.String(), "n2 is a member of the consumer group g") {
			t.Errorf("got %d %s, want a rejection of the recovery", res.Code, res.Body)
		}
	})
}
