package create_test

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

const head = "cluster:\n  name: test\n  replicas: %d\n  nodes:\n%s\nkafka: {brokers: [%s]}\n"

// original is the definition in the nodes' files.
const original = "connectors:\n" + clustertest.Mirror + "\n"

// aRound is longer than the leader takes to notice a topic.
const aRound = 13 * time.Second

type world struct{ *clustertest.Cluster }

func with(settings string) string {
	return strings.Replace(original, "latest}", "latest, "+settings+"}", 1)
}

func play(t *testing.T, nodes int, definition string, test func(world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, nodes, nodes, 1, head+definition, kfake.NumBrokers(1), kfake.Ports(9092))
		c.AllowVault()
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		test(world{c})
	})
}

func (w world) view() *catalog.Snapshot { return w.Nodes["n1"].Catalog.Snapshot() }

// mirror produces three rows to each topic, and waits for them.
func (w world) mirror(topics ...string) {
	w.T.Helper()
	for _, topic := range topics {
		w.ProduceChanges(topic, 0, 3)
	}
	for _, topic := range topics {
		w.AwaitRowCount("n1", configs.TableOfTopic(topic), 3)
	}
}

// pull returns what nyala config pull prints.
func (w world) pull() string {
	var d api.Definition
	w.Must(w.CallNode("n1", http.MethodGet, "/api/v1/definition", nil, &d))
	return fmt.Sprintf("# revision %d\n%s", d.Revision, d.Text)
}

func (w world) drop(table string) {
	w.T.Helper()
	w.Must(w.CallNode("n1", http.MethodDelete, "/api/v1/tables/"+table, nil, &api.DroppedTable{}))
}

func (w world) wantNo(table, after string) {
	w.T.Helper()
	time.Sleep(aRound)
	if _, exists := w.view().Table(table); exists {
		w.T.Fatalf("table %s has returned after %s", table, after)
	}
}

func (w world) restart(ids ...string) {
	for _, id := range ids {
		w.Stop(id)
		w.Start(id)
	}
	time.Sleep(5 * time.Second)
}

func TestTablesFitTheirConnector(t *testing.T) {
	settings := fmt.Sprintf(`fields: {lsn: source.lsn, email: mail}, add: {at: offset}, drop_fields: [card], where: "lsn > 0", `+
		`hash_columns: [email], hash_secret: %q, rescue: rest, on_unknown_field: evolve`, clustertest.Secret)
	play(t, 1, with(settings), func(w world) {
		w.AwaitStatusText(true, "no topic visible")
		if got := w.Request("n1", http.MethodGet, "/connect/connectors/all/status").Body.String(); !strings.Contains(got, "RUNNING") {
			t.Errorf("Kafka Connect's status is %s", got)
		}
		w.ProduceChanges("db.orders", 0, 3)
		w.AwaitRowCount("n1", "db_orders", 2)
		table, _ := w.view().Table("db_orders")
		var columns []string
		for _, c := range table.Newest().Columns {
			columns = append(columns, fmt.Sprint(c.Name, " ", c.Type))
		}
		if got := strings.Join(columns, ", "); got != "id int64, email string, lsn int64, at int64, rest json" {
			t.Errorf("got the columns %s", got)
		}
		if rows, _ := w.Table("n1", "db_orders"); strings.Contains(fmt.Sprint(rows), "m1") || !strings.HasSuffix(rows[0], "|1|1|NULL") {
			t.Errorf("got %q", rows)
		}
		r := w.view().Definition.Newest()
		if r.Origin != "create_tables" || r.Author != "connector all" || r.Summary != "add table db_orders" {
			t.Errorf("got the revision %+v", r)
		}
		w.AwaitHealthy("n1")
		if text := w.pull(); strings.Contains(text, clustertest.Secret) || !strings.Contains(text, "start_from: latest") {
			t.Errorf("got %s", text)
		}
		w.BackUp(clustertest.Vault)
		for name, data := range w.VaultFiles(clustertest.Vault) {
			if bytes.Contains(data, []byte(clustertest.Secret)) {
				t.Errorf("%s has the secret", name)
			}
		}
		w.drop("db_orders")
		w.Restore(api.RestoreRequest{Table: "db_orders"})
		w.AwaitRowCount("n1", "db_orders", 2)
		w.ReplaceCluster(1)
		w.WantNoRestore(api.RestoreRequest{}, "the hash_secret that connector all had")
	})
}

func TestOneTopicDoesNotHoldUpOthers(t *testing.T) {
	const table = "{name: %s, columns: [{name: id, type: int64}], primary_key: [id]}"
	own := original + "  - {name: all.db_taken, topics: [own], table: own}\ntables: [" + fmt.Sprintf(table, "own")
	play(t, 1, own+", "+fmt.Sprintf(table, "db_left")+"]", func(w world) {
		w.Apply(clustertest.Replacing(own + "]"))
		w.ProduceChanges("db.left", 0, 1)
		w.ProduceChanges("db.taken", 0, 1)
		w.mirror("db.free")
		w.AwaitStatusText(false, "topic db.left has no table: its table exists, but is not in the definition")
		w.AwaitStatusText(false, "is already the name of a connector")
	})
}

func TestStatusNamesEachTopicWithoutTable(t *testing.T) {
	play(t, 1, with("max_tables: 2"), func(w world) {
		w.mirror("db.a_b")
		w.ProduceTo("db.empty")
		w.AwaitStatusText(true, "topic db.empty has no table: it has no records yet")
		w.ProduceTo("db.keyless", &kgo.Record{Value: []byte(`{"before":null,"after":{"id":1},"op":"c"}`)})
		w.ProduceTo("db.text", &kgo.Record{Value: []byte("a private value")})
		w.Must(second(w.KafkaAdmin().DeleteTopic(w.T.Context(), "db.a_b"))) // Kafka would reject its twin
		for _, topic := range []string{"db.a.b", "db.xy", "db.xY", "db.A_B"} {
			w.ProduceChanges(topic, 5, 6)
		}
		for _, want := range []string{
			"topic db.keyless has no table: its primary key would be a guess: add a table",
			"topic db.text has no table: its records cannot be read as debezium-json: add a table",
			"db.A_B, db.a.b; for each, its table name collides with table db_a_b",
			"db.xY, db.xy; for each, its table name collides with that of another topic",
		} {
			w.AwaitStatusText(false, want)
		}
		w.AwaitRowCount("n1", "db_a_b", 3)
		w.ProduceChanges("db.empty", 0, 1)
		w.ProduceChanges("db.more", 0, 1)
		w.AwaitStatusText(false, "db.more, db.text; for each, the connector has reached its limit of 2 tables: raise `max_tables`")
		w.Apply(clustertest.Replacing(with("max_tables: 9, skip_tables: [db_keyless, db_text, db_A_B, db_xy]")))
		w.AwaitRowCount("n1", "db_more", 1)
		w.AwaitStatusText(false, "topic db.a.b has no table")
		w.Broker.Close()
		w.AwaitStatusText(false, "connector all: it cannot look for new topics")
	})
}

func TestPositionIsTheKeyIfTheConnectorAddsIt(t *testing.T) {
	logs := `connectors: [{name: all, topics_regex: 'log.*', table: "{topic}", create_tables: true%s}]`
	play(t, 1, fmt.Sprintf(logs, ""), func(w world) {
		w.ProduceTo("log", kgo.StringRecord(`{"id":1,"user":{"name":"a"}}`), kgo.StringRecord(`{"id":1}`))
		w.AwaitStatusText(false, "would be a guess")
		w.Must(second(w.Submit("n1", clustertest.Replacing(fmt.Sprintf(logs, ", add: {p: partition, o: offset, at: timestamp}")))))
		w.AwaitRowCount("n1", "log", 2)
		if text := w.pull(); !strings.Contains(text, "primary_key: [at, p, o]") || !strings.Contains(text, "range: {column: at") {
			t.Errorf("got %s", text)
		}
	})
}

func second[T any](_ T, err error) error { return err }

func TestDroppedTableStaysAway(t *testing.T) {
	play(t, 1, original, func(w world) {
		w.mirror("db.gone", "db.kept", "db.moved")
		w.drop("db_gone")
		w.wantNo("db_gone", "the drop")
		w.AwaitStatusText(true, "topic db.gone has no table: its table was dropped")
		w.restart("n1")
		w.wantNo("db_gone", "a restart")
		w.Must(second(w.Submit("n1", clustertest.Replacing(original))))
		w.wantNo("db_gone", "an older file")

		w.Apply(clustertest.Replacing(strings.Replace(w.pull(), "name: db_moved", clustertest.Renaming("db_moved", "moved"), 1)))
		w.ProduceChanges("db.moved", 3, 4)
		w.AwaitRowCount("n1", "moved", 4)
		w.drop("moved")
		w.wantNo("db_moved", "a rename and a drop")

		w.BackUp(clustertest.Vault)
		w.ReplaceCluster(1)
		w.Restore(api.RestoreRequest{})
		w.ProduceChanges("db.new", 0, 3)
		w.AwaitStatusText(true, "topic db.new has no table: all tables of the connector are paused")
		w.ResumeConnector("all.db_kept")
		w.AwaitRowCount("n1", "db_new", 3)
		w.wantNo("db_gone", "a restore")

		w.Must(second(w.Submit("n1", clustertest.Replacing(strings.Replace(w.pull(), "db_gone, ", "", 1)))))
		w.AwaitRowCount("n1", "db_gone", 3)
	})
}

func TestDroppedTableOutlastsItsConnector(t *testing.T) {
	play(t, 1, original, func(w world) {
		w.mirror("db.gone")
		w.drop("db_gone")
		w.Must(w.CallNode("n1", http.MethodDelete, "/api/v1/connectors/all", nil, &api.Plan{}))
		w.Apply(clustertest.Replacing(original))
		w.wantNo("db_gone", "its connector was added again")
		w.Must(second(w.Submit("n1", clustertest.Replacing(strings.Replace(w.pull(), "[db_gone]", "[]", 1)))))
		w.AwaitRowCount("n1", "db_gone", 3) // although its group has commits
	})
}

func TestOlderFileKeepsCreatedTables(t *testing.T) {
	play(t, 1, original, func(w world) {
		pulled, before := w.pull(), uint64(1)
		w.mirror("db.a", "db.b")
		plan, err := w.Submit("n1", clustertest.Replacing(original))
		if err != nil || len(plan.Changes) > 0 || !strings.Contains(fmt.Sprint(plan.Warnings), "lacks 2 of the tables") {
			t.Errorf("got %+v, %v", plan, err)
		}
		w.WantRejection(clustertest.Replacing("tables: []"), "would stop 2 tables that create_tables added")
		prepared := clustertest.Replacing(strings.Replace(pulled, "max_tables: 500", "max_tables: 7", 1))
		prepared.IfRevision = &before
		w.Apply(prepared)
		clustertest.WantRemote(t, second(w.Submit("n1", prepared)), catalog.Stale.String(), "in the meantime")
		w.restart("n1")
		w.ProduceChanges("db.a", 3, 4)
		w.AwaitRowCount("n1", "db_a", 4)

		// Files that are up to date may be edited again, but not rolled back.
		w.drop("db_b")
		current := w.Config.WithDefinition(w.Nodes["n1"].Definition.Now().Config)
		w.Reload(current, "n1")
		w.Reload(w.Config, "n1")
		w.AwaitStatusText(false, "would stop 1 tables")
		forgetful := *current
		forgetful.Creators = w.Config.Creators
		w.Reload(&forgetful, "n1")
		w.AwaitStatusText(false, "skip_tables lacks db_b")
		w.ProduceChanges("db.a", 4, 5)
		w.AwaitRowCount("n1", "db_a", 5)
	})
}

// Topics appear while a user applies files and leaders crash. Each table is added exactly once.
func TestCreationRacesWithApplyAndFailover(t *testing.T) {
	play(t, 3, original, func(w world) {
		w.mirror("db.gone")
		w.drop("db_gone")
		for i := range 3 {
			w.ProduceChanges(fmt.Sprint("db.t", i), 0, 3)
			for j := range 4 { // each revision makes the leader look at once
				w.Must(second(w.Submit("n1", clustertest.Replacing(with(fmt.Sprint("max_tables: ", 10+4*i+j))))))
				time.Sleep(time.Duration(w.Rand.IntN(500)) * time.Millisecond)
			}
			leader := w.IDs()[slices.IndexFunc(w.IDs(), func(id string) bool { return w.Nodes[id].System.Leads() })]
			w.Kill(leader, 0.5)
			time.Sleep(4 * time.Second)
			w.Start(leader)
			time.Sleep(3 * time.Second)
		}
		history := ""
		for i := range 3 {
			w.AwaitRowCount("n1", fmt.Sprint("db_t", i), 3)
		}
		for _, r := range w.view().Definition.Revisions {
			history += r.Summary + "\n"
		}
		if strings.Count(history, "add table") != 4 || strings.Contains(history, "remove") || strings.Contains(history, "change table") {
			t.Errorf("got the history\n%s", history)
		}
		w.wantNo("db_gone", "a change of leader")
	})
}
