package definition_test

// A setting that is added late does not repair the rows that were stored without it.

import (
	"strings"
	"testing"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
)

func TestLateMergeSaysThatTheTotalsStayWrong(t *testing.T) {
	const totals = `
tables: [{name: events, columns: [{name: id, type: int64}, {name: n, type: int64, default: 0, merge: sum}], primary_key: [id]}]
connectors: [{name: app, topics: [app], table: events, write: upsert}]
`
	clustertest.OnOneNode(t, totals, func(t *testing.T, c clustertest.OneNode) {
		merging := strings.Replace(totals, "write: upsert", "write: merge", 1)
		c.Send(0, `{"id":1,"n":2}`, `{"id":1,"n":3}`)
		c.AwaitDecided("n1", 2)

		r := remedytest.Follow(c.Cluster, remedytest.Nyala(c.Cluster, "apply", remedytest.File(t, "merging.yaml", merging)).String(),
			"the stored values of %s lack the earlier records of each key: to correct them, read the topics into a new table")
		r.Add(strings.NewReplacer("events", "corrected", "name: app", "name: corrected").Replace(merging))
		r.WantRows("corrected", "id,n", "1|5")

		changed := remedytest.File(t, "changed.yaml", strings.Replace(merging, "write: merge", "write: merge, where: id > 0", 1))
		if got := remedytest.Nyala(c.Cluster, "apply", changed, "--add").String(); strings.Contains(got, "earlier records") {
			t.Errorf("a connector that has merged before: got %s", got)
		}
	})
}

func TestLateVersionColumnNamesTheRewind(t *testing.T) {
	const orders = `
tables: [{name: events, columns: [{name: id, type: int64}, {name: version, type: int64}], primary_key: [id]}]
connectors: [{name: app, topics: [app], table: events}]
`
	clustertest.OnOneNode(t, orders, func(t *testing.T, c clustertest.OneNode) {
		c.Send(0, `{"id":1,"version":2}`, `{"id":1,"version":1}`)
		c.AwaitDecided("n1", 2)

		versioned := remedytest.File(t, "versioned.yaml", strings.Replace(orders, "[id]}", "[id], version_column: version}", 1))
		r := remedytest.Follow(c.Cluster, remedytest.Nyala(c.Cluster, "apply", versioned, "--rebuild").String(),
			"pause its connectors after the rebuild, seek them to earliest, and resume them")
		r.WantRows("events", "id,version", "1|1")

		r.Nyala("connector", "pause", "app")
		r.Nyala("connector", "seek", "app", "--to", "earliest")
		r.Nyala("connector", "resume", "app")
		r.WantRows("events", "id,version", "1|2")
	})
}
