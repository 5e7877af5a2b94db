//go:build external

package postgres

// The instant at which a transaction reads.

import (
	"strings"
	"testing"

	"nyala/test/internal/rig"
	"nyala/test/internal/self"
)

func TestRepeatableReadKeepsItsInstantOrFails(t *testing.T) {
	cluster := rig.StartCluster(t, rig.Options{Binary: self.Binary(t), Definition: twoTables, Nodes: 3})
	cluster.AwaitHealthy(t)
	g := startGateway(t, cluster)
	g.load("events", "events.csv", "id,a\n1,one\n2,two\n3,three\n")
	c, fresh := connect(t, g.url()), connect(t, g.url())
	const both = "select (select sum(id) from events), (select count(*) from salaries)"

	// A table that the transaction has not read yet has the same instant, also at another node.
	c.want("begin isolation level repeatable read; select sum(id) from events", "6")
	c.want("declare early cursor for select id from events order by 1; fetch 2 early", "1\n2")
	cluster.Nyala(t, "delete", "events", "--where", "id = 1", "--yes")
	g.load("salaries", "salaries.csv", "id\n7\n")
	cluster.Nyala(t, "tablet", "flush", "events")
	fresh.await(both, "5|1")
	c.want(both, "6|0")
	cluster.Kill(t, cluster.Nodes[0])
	fresh.await(both, "5|1")
	c.want(both+"; copy salaries to stdout; move backward all in early; fetch all early", "6|0\n1\n2\n3")
	cluster.Start(t, cluster.Nodes[0])
	cluster.AwaitHealthy(t)
	c.want("commit and chain; "+both, "5|1")

	// A purge ends the history of one table, and the others stay readable.
	cluster.Nyala(t, "delete", "events", "--where", "id = 2", "--purge", "--yes")
	c.wantError(both, "40001", "purged.*run the transaction again")
	c.want("select count(*) from salaries", "1")
	c.want("rollback; set default_transaction_isolation = serializable", "")
	c.want("begin; "+both, "3|1")

	// The copy that a rebuild makes has no history.
	rebuilt := strings.Replace(twoTables, "primary_key: [id]}", "primary_key: [id], hash: {buckets: 2}}", 1)
	cluster.Define(t, rebuilt)
	cluster.Nyala(t, "apply", cluster.Config, "--rebuild", "--yes")
	c.wantError(both, "40001", "rebuilt")
	c.want("rollback and chain; "+both, "3|1")

	// Another table takes the name.
	withoutSalaries, _, _ := strings.Cut(rebuilt, "  - {name: salaries")
	cluster.Define(t, withoutSalaries)
	cluster.Nyala(t, "apply", cluster.Config, "--yes")
	cluster.Nyala(t, "table", "drop", "salaries", "--yes")
	cluster.Define(t, rebuilt)
	cluster.Nyala(t, "apply", cluster.Config, "--yes")
	fresh.await(both, "3|0")
	c.wantError(both, "40001", "run the transaction again")
	c.want("rollback; "+both, "3|0")
}
