//go:build external

package postgres

// What real clients read from the catalog.

import (
	"flag"
	"os"
	"os/exec"
	"strings"
	"testing"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

var updateCatalog = flag.Bool("update", false, "rewrite pgcatalog's generated files")

func TestCatalogIsPostgreSQLs(t *testing.T) {
	c := superuser(t, rig.StartPostgres(t), "postgres")
	if version := c.PgConn().ParameterStatus("server_version"); !strings.HasPrefix(version, "15.") {
		t.Skipf("needs PostgreSQL 15, got %s", version)
	}
	for file, generator := range map[string]string{"postgres.sql": "generate_catalog.sql", "relations.txt": "generate_relations.sql"} {
		path := "../../../connector/internal/gateway/pgcatalog/" + file
		want := rig.Must(c.text(string(rig.Must(os.ReadFile("testdata/"+generator))))) + "\n"
		if *updateCatalog {
			rig.Check(t, os.WriteFile(path, []byte(want), 0o644))
		}
		if got := string(rig.Must(os.ReadFile(path))); got != want {
			t.Errorf("%s is out of date: run this test with -update. It lacks:\n%s", path, otherLines(want, got))
		}
	}
}

// sameListings has psql's commands that print the same as for PostgreSQL, each with a part of its output.
var sameListings = map[string]string{
	`\d`:              "main|events|table|ana",
	`\dt`:             "main|Page-Views|table|ana",
	`\dt system.*`:    "system|gaps|table|ana",
	`\dt main.pg_*`:   "main|pg_type|table|ana",
	`\d events`:       "total|numeric(12,2)||not null|",
	`\d+ main.events`: "url|text||not null||extended",
	`\d "Page-Views"`: "id|bigint",
	`\d events_pkey`:  "tenant|integer|yes|tenant",
	`\d missing`:      "Did not find any relation",
	`\di`:             "main|events_pkey|index|ana|events",
	`\dn+`:            "system|ana",
	`\l nyala`:        "nyala|ana|UTF8",
	`\du ana`:         "ana||{}",
	`\dp events`:      "ana=r/ana",
	`\dv`:             "Did not find any relations",
	`\dm`:             "Did not find any relations",
	`\ds`:             "Did not find any relations",
	`\df`:             "(0 rows)",
	`\dT`:             "(0 rows)",
	`\dD`:             "(0 rows)",
	`\dx a*`:          "(0 rows)",
}

// ownListings has those that differ, because of sizes or PostgreSQL's other databases.
var ownListings = map[string]string{
	`\d+`:  "main|events|table|ana|permanent|heap||\n",
	`\di+`: "main|events_pkey|index|ana|events|permanent|btree||\n",
	`\l`:   "nyala|ana|UTF8|C|C||libc|\n(1 row)",
	`\l+`:  "|pg_default|\n(1 row)",
}

func TestClientsListTheSameTablesAsInPostgreSQL(t *testing.T) {
	w := startTwins(t)
	t.Run("psql", func(t *testing.T) {
		for command, text := range sameListings {
			w.wantSameOutput(t, func(address string) string {
				out, _ := psql(twinURL(address), "--no-align", "--command", command) // an error is part of the output
				return command + "\n" + out
			}, text)
		}
		for command, text := range ownListings {
			if out, err := psql(twinURL(w.gateway), "--no-align", "--command", command); err != nil || !strings.Contains(out, text) {
				t.Errorf("%s: got %s, %v, want %q", command, out, err, text)
			}
		}
	})
	t.Run("the differences that the manual lists", func(t *testing.T) {
		c := connect(t, twinURL(w.gateway))
		c.want("select 'events'::regclass::oid, pg_table_size('events')", "1608350398|NULL")
		c.want("select (indkey::int2[])[1], pg_stat_get_numscans(indexrelid) from pg_index where indrelid = 'events'::regclass", "2|NULL")
		c.want("select abbrev from pg_timezone_names where name = 'Europe/Berlin'", "NULL")
	})
	t.Run("JDBC", func(t *testing.T) {
		w.wantSameOutput(t, func(address string) string {
			return java(t, "Metadata.java", "jdbc:postgresql://"+address+"/nyala", "ana")
		},
			"INDEX_NAME=events_pkey TYPE=3 ORDINAL_POSITION=3 COLUMN_NAME=event_id ASC_OR_DESC=A", "TYPE_NAME=numeric COLUMN_SIZE=12")
	})
	t.Run("SQLAlchemy", func(t *testing.T) {
		python, err := foreign.Python("requirements-sqlalchemy.txt")
		rig.Check(t, err)
		w.wantSameOutput(t, func(address string) string { return output(t, exec.Command(python, "inspector.py", twinURL(address))) },
			"['tenant', 'event_time', 'event_id']", "NUMERIC(precision=12, scale=2)")
	})
}

func TestTheCatalogKeepsNothingOfAConnection(t *testing.T) {
	g := startGateway(t, startCluster(t, twinTables), "--concurrency", "1")
	ana := connect(t, g.url()+"&application_name=canary")
	bo := connect(t, strings.Replace(g.url(), "ana@", "bo@", 1)+"&application_name=second&search_path=system")
	const session = "select current_setting('application_name'), usename, pg_table_is_visible('main.events'::regclass) from pg_user"

	// A load recreates its tables, so they get new OIDs in DuckDB.
	const loaded = "select max(table_oid) from duckdb_tables() where database_name = 'memory' and current_user is not null"
	before := rig.Must(ana.text(loaded))
	ana.want(session, "canary|ana|t")
	bo.want(session, "second|bo|f")
	bo.want(loaded, before)

	ana.want(session, "canary|ana|t")
	bo.want("select count(*) from duckdb_variables() where value like '%canary%'", "0")
	bo.want("select usename from query_table('memory.pg_private.' || 'pg_user')", "NULL")
}
