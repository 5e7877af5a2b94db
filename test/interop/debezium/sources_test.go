//go:build external

package debezium

// Tables equal their sources in MySQL and MongoDB, after random changes and kills.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

// pipeline is one path from a source to a table, whose name is also that of both connectors.
type pipeline struct {
	name, topic     string
	source          string // its name in the output of sources.py
	columns         string // "name type", separated by semicolons; the first is the key
	debezium, nyala string // the connectors' settings
}

const (
	itemColumns = "id int32;name string;price decimal(12,2);day date;at timestamp;city string;flags int16"
	docColumns  = "_id string;name string;count int64;price decimal(12,2);at timestamp;city string"

	mysqlSource = `connector.class=io.debezium.connector.mysql.MySqlConnector
database.hostname=127.0.0.1
database.port=%d
database.user=root
database.server.id=%d
database.ssl.mode=disabled
table.include.list=shop.%s
include.schema.changes=false
snapshot.locking.mode=none
schema.history.internal=io.debezium.storage.file.history.FileSchemaHistory
schema.history.internal.file.filename=%s
`
	mongoSource = `connector.class=io.debezium.connector.mongodb.MongoDbConnector
mongodb.connection.string=mongodb://127.0.0.1:%d/?replicaSet=rs
collection.include.list=shop.docs
capture.mode.full.update.type=post_image
`
	asCloudEvents = "value.converter=io.debezium.converters.CloudEventsConverter\n"
	outboxRouter  = "transforms=outbox\ntransforms.outbox.type=io.debezium.transforms.outbox.EventRouter\n"
	flatDocuments = `transforms=flat
transforms.flat.type=io.debezium.connector.mongodb.transforms.ExtractNewDocumentState
transforms.flat.delete.tombstone.handling.mode=rewrite
`
	// With it, the delete events alone must remove the rows.
	noTombstones = "tombstones.on.delete=false\n"
)

func pipelines(t *testing.T, registry *registry, mysqlPort, mongoPort int) []pipeline {
	id := 1 // the server's own
	mysql := func(table string) string {
		id++
		return fmt.Sprintf(mysqlSource, mysqlPort, id, table, filepath.Join(t.TempDir(), "history"))
	}
	mongo := fmt.Sprintf(mongoSource, mongoPort)
	return []pipeline{
		{"my_avro", "my_avro.shop.items", "items", itemColumns, mysql("items") + registry.asAvro(),
			"format: debezium-avro, fields: {city: doc.city}, on_unknown_field: dead_letter"},
		{"my_events", "my_events.shop.items", "items", itemColumns, mysql("items") + asCloudEvents + noTombstones,
			"format: debezium-json, cloudevents: true, fields: {city: doc.city}"},
		{"my_bare", "my_bare.shop.items", "items without flags", itemColumns, mysql("items") + asJSON(false),
			"format: debezium-json, decimals: base64, fields: {city: doc.city, at: {unit: us}}, drop_fields: [flags]"},
		{"my_outbox", "outbox.event.order", "outbox", "id int32;name string", mysql("outbox") + outboxRouter, "format: debezium-json"},
		{"mongo_json", "mongo_json.shop.docs", "docs", docColumns, mongo + noTombstones,
			"format: debezium-json, fields: {city: home.city}"},
		{"mongo_avro", "mongo_avro.shop.docs", "docs", docColumns,
			mongo + registry.asAvro() + "capture.mode=change_streams_update_full_with_pre_image\n",
			"format: debezium-avro, fields: {city: home.city}"},
		{"mongo_flat", "mongo_flat.shop.docs", "docs", docColumns, mongo + flatDocuments,
			"format: debezium-json, fields: {city: home.city}"},
	}
}

func testMySQLAndMongoDB(t *testing.T, broker string, registry *registry) {
	began, db := time.Now(), startSources(t)
	db.change(t)
	all, debezium := pipelines(t, registry, db.mysqlPort, db.mongoPort), map[string]string{}
	tables, connectors := "tables:\n", "connectors:\n"
	for _, p := range all {
		rig.Check(t, kafka.CreateTopic(t.Context(), broker, p.topic, 2))
		debezium[p.name], tables = p.debezium, tables+p.table()
		connectors += fmt.Sprintf("  - {name: %[1]s, edition: 2, table: %[1]s, topics: [%s], %s}\n", p.name, p.topic, p.nyala)
	}
	connect, nyala := startDebezium(t, broker, debezium), startCluster(t, broker, registry, tables+connectors)
	compare := func(after string) {
		for _, p := range all {
			connect.Await(t, waitMax, func() error { return p.compare(t, nyala, db.rows[p.source]) })
		}
		t.Logf("%.0f s: %d rows and %d documents are equal after %s", time.Since(began).Seconds(), len(db.rows["items"]),
			len(db.rows["docs"]), after)
	}
	compare("a snapshot")
	db.change(t)
	nyala.crash(t, nyala.Nodes[0])
	compare("changes, and a node's kill")

	connect.saveOffsets(t)
	db.change(t)
	compare("a restart of Debezium")
	connect.Kill() // it sends those changes again
	sent := recordCounts(t, broker)[all[0].topic]
	connect.start(t)
	db.change(t)
	connect.Await(t, waitMax, func() error { return hasRecords(t, broker, all[0].topic, sent+1) })
	nyala.crash(t, nyala.Nodes...)
	compare("kills of Connect and of all nodes")
	for _, p := range all {
		nyala.Nyala(t, "verify", p.name)
	}
}

func (p *pipeline) table() string {
	var columns []string
	for i, column := range strings.Split(p.columns, ";") {
		name, kind, _ := strings.Cut(column, " ")
		columns = append(columns, fmt.Sprintf("{name: %s, type: %q, nullable: %t}", name, kind, i > 0))
	}
	return fmt.Sprintf("  - {name: %s, columns: [%s], primary_key: [%s]}\n", p.name, strings.Join(columns, ", "),
		strings.Fields(p.columns)[0])
}

// compare fails unless the topic is read without dead letters, and the table has exactly these rows.
func (p *pipeline) compare(t *testing.T, nyala *cluster, want []string) error {
	if err := nyala.hasRead(t, p.topic); err != nil {
		return err
	}
	out, err := nyala.Any().Run(t.Context(), "scan", p.name, "--format", "ndjson")
	if err != nil {
		return err
	}
	rows, n := json.NewDecoder(bytes.NewReader(out)), 0
	for rows.UseNumber(); rows.More(); n++ {
		var row map[string]any
		var cells []string
		rig.Check(t, rows.Decode(&row))
		for column := range strings.SplitSeq(p.columns, ";") {
			cells = append(cells, fmt.Sprint(row[strings.Fields(column)[0]]))
		}
		if line := strings.Join(cells, "|"); !slices.Contains(want, line) {
			return fmt.Errorf("%s has the row %q, which its source lacks", p.name, line)
		}
	}
	if n != len(want) || n == 0 {
		return fmt.Errorf("%s has %d rows, want %d", p.name, n, len(want))
	}
	return nil
}

// sources are a MySQL server and a MongoDB replica set of one member.
type sources struct {
	python               string
	mysqlPort, mongoPort int
	rounds               int
	rows                 map[string][]string // by table, after the last round
}

func startSources(t *testing.T) (s *sources) {
	s = &sources{mysqlPort: rig.FreePort(t), mongoPort: startMongoDB(t)}
	mysqld, err := foreign.Conda("mysql-server", "9.3.0", "mysqld")
	rig.Check(t, err)
	s.python, err = foreign.Python("requirements.txt")
	rig.Check(t, err)
	args := []string{"--no-defaults", "--datadir=" + t.TempDir(), "--innodb-flush-method=nosync", "--sync-binlog=0"}
	if os.Geteuid() == 0 {
		args = append(args, "--user=root")
	}
	if out, err := exec.Command(mysqld, append(args, "--initialize-insecure")...).CombinedOutput(); err != nil {
		t.Fatalf("mysqld: %v\n%s", err, out)
	}
	mysql := rig.StartServer(t, "mysqld", exec.Command(mysqld, append(args, "--bind-address=127.0.0.1", fmt.Sprint("--port=", s.mysqlPort),
		"--socket=", "--loose-mysqlx=0", "--default-time-zone=+00:00")...))
	mysql.AwaitListening(t, waitMax, rig.Loopback(s.mysqlPort))
	return s
}

func startMongoDB(t *testing.T) (port int) {
	mongod, err := foreign.Conda("mongodb", "8.0.23", "mongod")
	rig.Check(t, err)
	port = rig.FreePort(t)
	mongo := rig.StartServer(t, "mongod", exec.Command(mongod, "--dbpath", t.TempDir(), "--bind_ip=127.0.0.1", "--nounixsocket",
		fmt.Sprint("--port=", port), "--replSet=rs", "--wiredTigerCacheSizeGB=0.25", "--quiet"))
	mongo.AwaitListening(t, waitMax, rig.Loopback(port))
	return port
}

// change applies a round of changes to both databases.
func (s *sources) change(t *testing.T) {
	t.Helper()
	cmd := exec.Command(s.python, strings.Fields(fmt.Sprintln("sources.py", s.mysqlPort, s.mongoPort, *seed, s.rounds, 100+*changes/50))...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	rig.Check(t, err)
	rig.Check(t, json.Unmarshal(out, &s.rows))
	s.rounds++
}
