package rebuild_test

import (
	"strings"
	"testing"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/ingest"
	"nyala/ingest/transform"
	"nyala/store/schema"
)

const rescueTable = "columns: [{name: id, type: int64}, {name: n, type: int32, nullable: true}, {name: x, type: json, nullable: true}], " +
	"primary_key: [id]"

func TestRebuildMovesRescuedValues(t *testing.T) {
	const secret = "0123456789abcdef"
	withDefinition(t, 1, rescueTable, "rescue: x", func(c *clustertest.Cluster, rebuilding edited) {
		c.Send(0, `{"id":1,"n":0.25,"user":{"age":"7","mail":"m","card":1,"more":2}}`, `{"id":2,"n":1,"n":"text"}`,
			`{"id":3,"n":3,"user":{"age":8},"card":4}`)
		c.AwaitDecided("n1", 3)
		c.WantWarning("n1", "rescued values that do not fit column n: 1; change its type to float64")
		if got := c.Metric("n1", "nyala_rescued_values_total"); got != 6 {
			c.T.Errorf("the metric counts %v values, want 6", got)
		}
		c.WantExact("n1", "events", 3)
		submit(c, rebuilding("int32", "float64",
			"}], primary", "}, {name: age, type: int8, default: 0}, {name: mail, type: string, nullable: true}], primary",
			"rescue: x", "rescue: x, fields: {age: user.age, mail: user.mail}, drop_fields: [card, user.card], hash_columns: [mail], "+
				"hash_secret: "+secret))
		c.AwaitRebuild("n1")
		hash := string(transform.Secret(secret).Hash(schema.String, []byte("m")))
		c.WantEvents("n1", []string{`1|0.25|7|` + hash + `|{"user":{"more":2}}`, `2|NULL|0|NULL|{"n":"text","n#1":1}`, "3|3|8|NULL|NULL"},
			"id", "n", "age", "mail", "x")
		time.Sleep(ingest.RecentSpan)
		if s := c.AwaitHealthy("n1"); strings.Contains(strings.Join(s.Warnings, ""), "rescued") {
			c.T.Errorf("the warning outlasts its cause: %q", s.Warnings)
		}
	})
}

func TestRebuildMovesRescuedValuesAfterAChangeInPlace(t *testing.T) {
	withDefinition(t, 1, rescueTable, "rescue: x, format: csv, csv: {header: true}", func(c *clustertest.Cluster, rebuilding edited) {
		c.Send(0, "id,n,Price\n1,3000000000,5")
		c.AwaitDecided("n1", 1)
		added := []string{"}], primary", "}, {name: price, type: int8, default: 0}], primary"}
		req := rebuilding(append(added, "int32", "int64")...)
		c.Apply(clustertest.Replacing(req.Text))
		c.WantEvents("n1", []string{"1|NULL|0"}, "id", "n", "price")
		submit(c, req)
		c.AwaitRebuild("n1")
		c.WantEvents("n1", []string{"1|3000000000|5|NULL"}, "id", "n", "price", "x")
		if plan := submit(c, req); plan.Rebuild != "" {
			c.T.Error("the same request rebuilds the table again")
		}
	})
}

func TestMergeKeepsRescuedValuesUntilTheirFieldsChange(t *testing.T) {
	withDefinition(t, 1, rescueTable, "rescue: x, write: merge", func(c *clustertest.Cluster, rebuilding edited) {
		c.Send(0, `{"id":1,"n":1,"a":1}`, `{"id":1,"n":0.5}`, `{"id":2,"n":"a","b":2}`, `{"id":3,"a":1}`)
		c.AwaitDecided("n1", 4)
		time.Sleep(20 * time.Second) // the rows are flushed
		c.Send(0, `{"id":1,"b":2}`, `{"id":1}`, `{"id":2,"n":2}`, `{"id":3,"a":null}`)
		c.AwaitDecided("n1", 8)
		c.WantNoDifferences()
		c.WriteDeadLetters("n1", 100, 101, func(int) string { return `{"id":2,"c":3}` })
		_, err := c.ReplayOn("n1", replay.Request{})
		c.Must(err)
		want := []string{`1|NULL|{"a":1,"b":2,"n":0.5}`, `2|2|{"b":2,"c":3}`, "3|NULL|NULL"}
		c.WantEvents("n1", want, "id", "n", "x")
		c.Kill("n1", 1)
		c.Start("n1")
		c.AwaitTables("n1")
		submit(c, rebuilding("int32", "float32"))
		c.AwaitRebuild("n1")
		want[0] = `1|0.5|{"a":1,"b":2}`
		c.WantEvents("n1", want, "id", "n", "x")
	})
}
