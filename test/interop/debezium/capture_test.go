//go:build external

package debezium

// Writes the records that the tests of ingest/decode/debezium read.

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"flag"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/internal/rig"
)

var captureTo = flag.String("capture", "", "the folder into which TestCapture writes captured.json.gz")

const captureTables = `
create type mood as enum ('sad', 'glad');
create extension hstore;
create table kinds (id int primary key, yes bool, small smallint, big bigint, single real, double float8,
	price numeric(12,2), free numeric, cash money, words text, padded char(4), bytes bytea, day date, clock time, clock3 time(3),
	clockz timetz, at timestamp, at3 timestamp(3), atz timestamptz, span interval, uid uuid, doc jsonb, page xml, feeling mood,
	address inet, bits bit(10), numbers int[], names text[], prices numeric(6,2)[], days date[], place point, pairs hstore,
	preset int default 7);
insert into kinds values (1, true, -32768, 9223372036854775807, 1.5, -2.25e100, -1234567.89, 3.14159, 12.34, E'é "q"\n\\', 'ab', '\x00ff10',
	'2024-02-29', '13:14:15.123456', '13:14:15.123', '13:14:15+02', '2024-02-29 13:14:15.123456', '1969-12-31 23:59:59.999',
	'2024-02-29 13:14:15.123456+02', '1 day 2 seconds', '123e4567-e89b-12d3-a456-426614174000', '{"a": [1, null]}', '<a/>', 'glad',
	'192.0.2.1', B'1000000001', '{1,null,3}', '{a,b}', '{1.50}', '{2024-02-29}', '(1,2)', 'a=>b', 1);
create table toast (id int primary key, n int not null, words text not null, bytes bytea, doc jsonb, names text[], numbers int[],
	bigs bigint[], uids uuid[], pairs hstore, docs jsonb[], blobs bytea[]);
alter table toast alter words set storage external, alter bytes set storage external, alter doc set storage external,
	alter names set storage external, alter numbers set storage external, alter bigs set storage external,
	alter uids set storage external, alter pairs set storage external, alter docs set storage external, alter blobs set storage external;
create table keyed (day date, price numeric(6,2), at timestamp, n int, primary key (day, price, at));
create table last (id int primary key);
`

const captureChanges = `
insert into kinds (id, preset) values (2, null);
update kinds set id = 3 where id = 1;
insert into kinds (id, single, double, at, atz) values (4, 'NaN', '-Infinity', 'infinity', '-infinity');
insert into toast select 1, 1, x, x::bytea, to_jsonb(x), array[x], array_fill(1, '{800}'), array_fill(1, '{400}'),
	array_fill('123e4567-e89b-12d3-a456-426614174000'::uuid, '{200}'), hstore('a', x), array[to_jsonb(x)], array[x::bytea] from repeat('x', 3000) x;
update toast set n = 2;
update toast set id = 2;
alter table toast replica identity full;
update toast set id = 3;
delete from toast;
truncate toast;
insert into keyed values ('2024-02-29', 1.5, '2024-02-29 13:14:15.123456', 1);
delete from keyed;
select pg_logical_emit_message(true, 'prefix', 'content');
insert into last values (1);
`

const flatten = `transforms=flat
transforms.flat.type=io.debezium.transforms.ExtractNewRecordState
transforms.flat.delete.tombstone.handling.mode=rewrite-with-tombstone
transforms.flat.add.fields=op,source.lsn
`

type capturedRecord struct {
	Key, Value []byte
	Headers    []kgo.RecordHeader
}

func TestCapture(t *testing.T) {
	if *captureTo == "" {
		t.Skip("it only writes test data: pass -capture ../../../ingest/decode/debezium/testdata")
	}
	registry, broker, db := startRegistry(t), startKafka(t), startPostgres(t)
	db.run(t, captureTables)
	registry.awaitAnswer(t)
	sources := map[string]string{
		"schemas": asJSON(true) + notices, "bare": asJSON(false) + notices, "avro": registry.asAvro() + notices,
		"flat_schemas": asJSON(true) + flatten + "time.precision.mode=connect\nhstore.handling.mode=map\nbinary.handling.mode=hex\n",
		"flat_bare":    asJSON(false) + flatten + "time.precision.mode=isostring\ndecimal.handling.mode=string\n",
		"flat_avro":    registry.asAvro() + flatten,
	}
	connect := startConnect(t, broker, db, sources)
	connect.awaitStreams(t, db)
	db.run(t, captureChanges)
	for name := range sources {
		connect.Await(t, waitMax, func() error { return hasRecords(t, broker, name+".public.last", 1) })
	}
	var out bytes.Buffer
	zipped := gzip.NewWriter(&out)
	rig.Check(t, json.NewEncoder(zipped).Encode(map[string]any{"Topics": allRecords(t, broker), "Registry": registry.answers(t)}))
	rig.Check(t, zipped.Close())
	writeFile(t, *captureTo, "captured.json.gz", out.String())
}

// allRecords reads all topics to their ends.
func allRecords(t *testing.T, broker string) map[string][]capturedRecord {
	client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.ConsumeRegex(), kgo.ConsumeTopics(".*"))
	rig.Check(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), waitMax)
	defer cancel()
	topics := map[string][]capturedRecord{}
	for topic, count := range recordCounts(t, broker) {
		for int64(len(topics[topic])) < count {
			fetches := client.PollFetches(ctx)
			rig.Check(t, fetches.Err())
			for r := range fetches.RecordsAll() {
				topics[r.Topic] = append(topics[r.Topic], capturedRecord{r.Key, r.Value, r.Headers})
			}
		}
	}
	return topics
}

// answers returns the registry's responses for all its schemas and their references, by path.
func (r *registry) answers(t *testing.T) map[string]json.RawMessage {
	answers := map[string]json.RawMessage{}
	var ask func(path string)
	ask = func(path string) {
		answer, err := http.Get(r.confluent + path)
		rig.Check(t, err)
		defer answer.Body.Close()
		if answer.StatusCode == http.StatusNotFound && strings.HasPrefix(path, "/schemas/") {
			return
		}
		answers[path], err = io.ReadAll(answer.Body)
		rig.Check(t, err)
		var schema struct {
			References []struct {
				Subject string
				Version int
			}
		}
		rig.Check(t, json.Unmarshal(answers[path], &schema))
		for _, to := range schema.References {
			ask("/subjects/" + to.Subject + "/versions/" + strconv.Itoa(to.Version))
		}
	}
	for id := range 100 { // the ids may have gaps
		ask("/schemas/ids/" + strconv.Itoa(id))
	}
	return answers
}
