package node_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
)

// connect sends a request to the Connect interface of a secured cluster. test/interop/kafkaconnect
// checks the shapes.
func connect(c *clustertest.Cluster, line string) response {
	c.T.Helper()
	return request(c, c.Security.Admin, strings.Replace(line, " ", " /connect", 1))
}

func awaitConnect(c *clustertest.Cluster, line, part string) {
	c.T.Helper()
	for i := 0; i < 300 && !strings.Contains(connect(c, line).text, part); i++ {
		time.Sleep(200 * time.Millisecond)
	}
	connect(c, line).want(200, part)
}

func offsetsBody(offset string) string {
	return ` {"offsets": [{"partition": {"kafka_topic": "app", "kafka_partition": "0"}, ` + offset + `}]}`
}

func TestConnectRewindsAndReportsFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := securedCluster(t, 2)
		const app, secret = " /connectors/app", "0123456789abcdef"
		connect(c, "PATCH"+app+`/config {"hash_columns": "text", "hash_secret": "${file:/etc/hostname}"}`).want(400, "reads no files")
		connect(c, "PATCH"+app+`/config {"value.converter": "x"}`).want(400, `unknown key \"value.converter\"`)
		connect(c, "PATCH"+app+`/config {"hash_columns": "text", "hash_secret": "`+secret+`"}`).want(200, `"hash_secret": "***"`)
		connect(c, "PATCH"+app+`/config {"on_bad_record": "fail", "topics": null, "topics.regex": "ap+"}`).want(200, `"^(ap+)$"`)
		if got := c.Nodes["n1"].Definition.Connectors()[0]; got.HashSecret.Reveal() != secret || len(got.Add) != 2 {
			t.Errorf("PATCH has changed other keys: %+v", got)
		}
		validated := connect(c, `PUT /connector-plugins/NyalaSink/config/validate {"hash_secret": "`+secret+`"}`).want(200, "is missing")
		if strings.Contains(validated.text, secret) {
			t.Error("the validation shows the secret")
		}
		c.AwaitRevision(3)

		connect(c, "DELETE"+app+"/offsets").want(400, "STOPPED")
		connect(c, "PUT"+app+"/stop").want(204, "")
		connect(c, "PATCH"+app+"/offsets"+offsetsBody(`"offset": {"kafka_offset": 26}`)).want(400, "outside the log")
		connect(c, "PATCH"+app+"/offsets"+offsetsBody(`"ofset": {"kafka_offset": 5}`)).want(400, "want a body")
		connect(c, "PATCH"+app+"/offsets"+offsetsBody(`"offset": {"kafka_offset": 5}`)).want(200, "20 will be read again")
		connect(c, "DELETE"+app+"/offsets").want(200, "100 will be read again")
		connect(c, "PUT"+app+"/resume").want(202, "")
		c.AwaitDecided("n1", 100)
		if rows := request(c, c.Security.Admin, "GET "+eventRows).text; strings.Contains(rows, "event") ||
			strings.Count(rows, "\n") != 100 {
			t.Errorf("after the rewind, want 100 rows with hashes: %.300s", rows)
		}

		c.ProduceValues("not JSON")
		awaitConnect(c, "GET"+app+"/status", `"FAILED"`)
		connect(c, "GET"+app+"/status").want(200, "offset 25")
		connect(c, "POST"+app+"/restart?onlyFailed=true").want(202, "RESTARTING")
	})
}

func TestConnectTreatsAConnectorForManyTablesAsOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := securedCluster(t, 1)
		c.Apply(clustertest.Adding("tables: [{name: app, columns: [{name: id, type: int64}], primary_key: [id]}]"))
		const many, config = " /connectors/many", `/config {"topics": "events, app", "table": "{topic}", "tasks.max": 4}`
		if got := connect(c, "PUT"+many+config).want(201, `"{topic}"`).Header.Get("Warning"); !strings.Contains(got, "tasks.max") {
			t.Errorf("got the warning %q", got)
		}
		awaitConnect(c, "GET"+many+"/offsets", `"kafka_offset": 25`)
		connect(c, "PUT"+many+"/stop").want(204, "")
		connect(c, "GET"+many+"/status").want(200, "STOPPED")
		connect(c, "PATCH"+many+"/offsets"+offsetsBody(`"offset": null`)).want(200, "25 will be read again")
		connect(c, "DELETE"+many).want(204, "")
		connect(c, "GET /connectors").want(200, "[\n  \"app\"\n]")
		connect(c, "PUT"+many+config).want(201, "")
		connect(c, "GET"+many+"/status").want(200, "RUNNING")
	})
}
