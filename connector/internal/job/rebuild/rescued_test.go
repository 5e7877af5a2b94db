package rebuild_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/remedytest"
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
		c.WantWarning("n1", "rescued values that do not fit column n: 2; for 1 of them (bad_type), change its type to string "+
			"with nyala apply --rebuild; the rest (inexact) may still not fit")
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
		c.WantEvents("n1", []string{`1|0.25|7|` + hash + `|{"user":{"more":2}}`, `2|NULL|0|NULL|{"n#1":1,"n":"text"}`, "3|3|8|NULL|NULL"},
			"id", "n", "age", "mail", "x")
		time.Sleep(ingest.RecentSpan)
		if s := c.AwaitHealthy("n1"); strings.Contains(strings.Join(s.Warnings, ""), "rescued") {
			c.T.Errorf("the warning outlasts its cause: %q", s.Warnings)
		}
	})
}

func TestRebuildMovesNoHashedFieldInTheClear(t *testing.T) {
	withDefinition(t, 1, rescueTable, "rescue: x", func(c *clustertest.Cluster, rebuilding edited) {
		c.Send(0, `{"id":1,"mail":"m"}`)
		c.AwaitDecided("n1", 1)
		submit(c, rebuilding(
			"}], primary", "}, {name: mail, type: string, nullable: true}, {name: copy, type: string, nullable: true}], primary",
			"rescue: x", "rescue: x, fields: {copy: mail}, hash_columns: [mail], hash_secret: "+clustertest.Secret))
		c.AwaitRebuild("n1")
		hash := string(transform.Secret(clustertest.Secret).Hash(schema.String, []byte("m")))
		c.WantEvents("n1", []string{hash + "|" + hash + "|NULL"}, "mail", "copy", "x")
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

func wantNote(c *clustertest.Cluster, plan api.Plan, text string) {
	c.T.Helper()
	if !strings.Contains(strings.Join(plan.Warnings, "\n"), text) {
		c.T.Errorf("got the notes %q, want %q", plan.Warnings, text)
	}
}

func TestOnlyARequestedRebuildMovesValuesIntoUnchangedColumns(t *testing.T) {
	withDefinition(t, 1, rescueTable, "rescue: x", func(c *clustertest.Cluster, rebuilding edited) {
		const fields = `"consent":true,"contact":{"phone":"555","fax":1}`
		c.Send(0, `{"id":1,`+fields+"}", `{"id":2,`+fields+"}")
		c.AwaitDecided("n1", 2)
		added := []string{"rescue: x", "rescue: x, fields: {phone: contact.phone}",
			"}], primary", "}, {name: consent, type: bool, default: false}, {name: phone, type: string, nullable: true}], primary"}
		c.Apply(clustertest.Replacing(rebuilding(added...).Text))
		c.PostUntilAnswered("n1", "op=update", `{"id":1,"consent":false,"phone":null}`)
		c.PostUntilAnswered("n1", "op=upsert", `{"id":3,"x":[null]}`)
		want := []string{`1|false|NULL|{"contact":{"fax":1}}`, "2|false|NULL|{" + fields + "}", "3|false|NULL|[null]"}
		req := rebuilding(append(added, "[id]", "[id], hash: {buckets: 2}")...)
		plan := submit(c, req)
		wantNote(c, plan, "consent, phone: rescued values stay")
		r := remedytest.Follow(c, strings.Join(plan.Warnings, "\n"), "To move them, run nyala apply --rebuild again afterwards")
		c.AwaitRebuild("n1")
		c.WantEvents("n1", want, "id", "consent", "phone", "x")

		want[1] = `2|true|555|{"contact":{"fax":1}}`
		for _, note := range []string{"move into column consent, phone,", "no table needs"} {
			if printed := r.Run("nyala apply", r.Edited()); !strings.Contains(printed.Stderr, note) {
				t.Errorf("got %s, want the note %q", printed, note)
			}
			r.WantRows("events", "id,consent,phone,x", want...)
		}
	})
}

func TestRescuedValuesMoveAsAFreshRecordIsRead(t *testing.T) {
	event := func(id int) string {
		const row = `"type":"struct","fields":[{"field":"id","type":"int64"},{"field":"raw","type":"string"},` +
			`{"field":"at","type":"int64","name":"io.debezium.time.Timestamp"}]`
		return fmt.Sprintf(`{"schema":{"type":"struct","fields":[{"field":"after",%s},{"field":"op","type":"string"}]},`+
			`"payload":{"before":null,"after":{"id":%d,"at":7200000,"raw":"dGVh"},"source":{},"op":"c"}}`, row, id)
	}
	withDefinition(t, 1, rescueTable, "rescue: x, format: debezium-json", func(c *clustertest.Cluster, rebuilding edited) {
		c.Send(0, event(1))
		c.AwaitDecided("n1", 1)
		req := rebuilding("rescue: x", "rescue: x, time_zone: '+02:00'",
			"}], primary", "}, {name: at, type: timestamp, nullable: true}, {name: raw, type: binary, nullable: true}], primary")
		c.Apply(clustertest.Replacing(req.Text))
		c.Send(0, event(2))
		c.AwaitDecided("n1", 2)
		wantNote(c, submit(c, req), "column raw cannot take its rescued values")
		c.AwaitRebuild("n1")
		c.WantEvents("n1", []string{`1|1970-01-01T00:00:00Z|NULL|{"raw":"dGVh"}`, "2|1970-01-01T00:00:00Z|ZEdWaA==|NULL"},
			"id", "at", "raw", "x")
		_, err := c.Submit("n1", req)
		clustertest.WantRemote(t, err, api.DefinitionRejected, "column raw cannot take its rescued values")

		r := remedytest.Follow(c, fmt.Sprint(err), "seek back, so that the connector reads their records again")
		r.Nyala("connector", "pause", "app")
		r.Nyala("connector", "seek", "app", "--to", "earliest")
		r.Run("nyala connector resume")
		r.WantRows("events", "id,raw,x", "1|ZEdWaA==|NULL", "2|ZEdWaA==|NULL")
	})
}

func TestRebuildCopiesNestedValuesExactly(t *testing.T) {
	const table = "columns: [{name: id, type: int64}, {name: m, type: 'map<string,list<struct>>', nullable: true, " +
		"fields: [{name: s, type: string}, {name: f, type: float32}]}], primary_key: [id]"
	withDefinition(t, 1, table, "empty_as_null: true", func(c *clustertest.Cluster, rebuilding edited) {
		const value = `{"":[],"a":[{"s":"","f":0.1},null,{"s":null,"f":null}],"b":null}`
		c.PostUntilAnswered("n1", "op=upsert", `{"id":1,"m":`+value+"}")
		submit(c, rebuilding("[id]", "[id], hash: {buckets: 2}"))
		c.AwaitRebuild("n1")
		c.WantEvents("n1", []string{value}, "m")
	})
}

func TestRebuildConvertsNoValueThatTheConnectorWouldRescue(t *testing.T) {
	withDefinition(t, 1, strings.Replace(rescueTable, "int32", "string", 1), "rescue: x", func(c *clustertest.Cluster, rebuilding edited) {
		c.Send(0, `{"id":1,"n":"01234"}`)
		c.AwaitDecided("n1", 1)
		submit(c, rebuilding("string", "int32"))
		c.AwaitRebuild("n1", "01234")
		c.WantColumn("events", "n", "01234")
	})
}

func TestPutClearsWhatAConnectorRescuedEarlier(t *testing.T) {
	withDefinition(t, 1, rescueTable, "rescue: x", func(c *clustertest.Cluster, rebuilding edited) {
		c.Send(0, `{"id":1,"n":0.5}`, `{"id":2,"n":0.5}`)
		c.AwaitDecided("n1", 2)
		const renamed = "name: m, renamed_from: n,"
		c.Apply(clustertest.Replacing(rebuilding("name: n,", renamed, "rescue: x", "fields: {m: n}").Text))
		c.PostUntilAnswered("n1", "op=update", `{"id":1,"m":null}`)
		edits := []string{"name: n,", renamed, "rescue: x", "rescue: x, fields: {m: n}"}
		c.Apply(clustertest.Replacing(rebuilding(edits...).Text))
		wantNote(c, submit(c, rebuilding(append(edits, "int32", "float64")...)), "a connector without rescue")
		c.AwaitRebuild("n1")
		c.WantEvents("n1", []string{"1|NULL|NULL", "2|0.5|NULL"}, "id", "m", "x")
	})
}
