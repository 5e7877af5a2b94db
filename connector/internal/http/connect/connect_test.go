package connect_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
)

func awaitConnect(c *clustertest.Cluster, line, part string) {
	c.T.Helper()
	for i := 0; i < 300 && !strings.Contains(c.CallConnect(line).Text, part); i++ {
		time.Sleep(200 * time.Millisecond)
	}
	c.CallConnect(line).Want(200, part)
}

func offsetsBody(offset string) string {
	return ` {"offsets": [{"partition": {"kafka_topic": "app", "kafka_partition": "0"}, ` + offset + `}]}`
}

func TestConnectRewindsAndReportsFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartSecured(t, 2)
		const app, secret = " /connectors/app", "0123456789abcdef"
		c.CallConnect("PATCH"+app+`/config {"hash_columns": "text", "hash_secret": "${file:/etc/hostname}"}`).Want(400, "reads no files")
		c.CallConnect("PATCH"+app+`/config {"value.converter": "x"}`).Want(400, `unknown key \"value.converter\"`)
		c.CallConnect("PATCH"+app+`/config {"hash_columns": "text", "hash_secret": "`+secret+`"}`).Want(200, `"hash_secret": "***"`)
		c.CallConnect("PATCH"+app+`/config {"on_bad_record": "fail", "topics": null, "topics.regex": "ap+"}`).Want(200, `"topics.regex": "ap+"`)
		if got := c.Nodes["n1"].Definition.Connectors()[0]; got.HashSecret.Reveal() != secret || len(got.Add) != 2 {
			t.Errorf("PATCH has changed other keys: %+v", got)
		}
		validated := c.CallConnect(`PUT /connector-plugins/NyalaSink/config/validate {"hash_secret": "`+secret+`"}`).Want(200, "is missing")
		if strings.Contains(validated.Text, secret) {
			t.Error("the validation shows the secret")
		}
		c.AwaitRevision(3)

		c.CallConnect("DELETE"+app+"/offsets").Want(400, "STOPPED")
		c.CallConnect("PUT"+app+"/stop").Want(204, "")
		c.CallConnect("PATCH"+app+"/offsets"+offsetsBody(`"offset": {"kafka_offset": 26}`)).Want(400, "outside the log")
		c.CallConnect("PATCH"+app+"/offsets"+offsetsBody(`"ofset": {"kafka_offset": 5}`)).Want(400, "want a body")
		c.CallConnect("PATCH"+app+"/offsets"+offsetsBody(`"offset": {"kafka_offset": 5}`)).Want(200, "20 will be read again")
		c.CallConnect("DELETE"+app+"/offsets").Want(200, "100 will be read again")
		c.CallConnect("PUT"+app+"/resume").Want(202, "")
		c.AwaitDecided("n1", 100)
		if rows := c.RequestAs(c.Security.Admin, "GET "+clustertest.EventRowsPath).Text; strings.Contains(rows, "event") ||
			strings.Count(rows, "\n") != 100 {
			t.Errorf("after the rewind, want 100 rows with hashes: %.300s", rows)
		}

		c.ProduceValues("not JSON")
		awaitConnect(c, "GET"+app+"/status", `"FAILED"`)
		c.CallConnect("GET"+app+"/status").Want(200, "offset 25")
		c.CallConnect("POST"+app+"/restart?onlyFailed=true").Want(202, "RESTARTING")
	})
}

func TestConnectTreatsAConnectorForManyTablesAsOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartSecured(t, 1)
		c.Apply(clustertest.Adding("tables: [{name: app, columns: [{name: id, type: int64}], primary_key: [id]}]"))
		const many, config = " /connectors/many", `/config {"topics": "events, app", "table": "{topic}", "tasks.max": 4}`
		if got := c.CallConnect("PUT"+many+config).Want(201, `"{topic}"`).Header.Get("Warning"); !strings.Contains(got, "tasks.max") {
			t.Errorf("got the warning %q", got)
		}
		awaitConnect(c, "GET"+many+"/offsets", `"kafka_offset": 25`)
		c.CallConnect("PUT"+many+"/stop").Want(204, "")
		c.CallConnect("GET"+many+"/status").Want(200, "STOPPED")
		c.CallConnect("PATCH"+many+"/offsets"+offsetsBody(`"offset": null`)).Want(200, "25 will be read again")
		c.CallConnect("DELETE"+many).Want(204, "")
		c.CallConnect("GET /connectors").Want(200, "[\n  \"app\"\n]")
		c.CallConnect("PUT"+many+config).Want(201, "")
		c.CallConnect("GET"+many+"/status").Want(200, "RUNNING")
	})
}
