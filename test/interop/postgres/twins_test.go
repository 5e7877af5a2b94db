//go:build external

package postgres

// A gateway and a real PostgreSQL with the same tables and rows.

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"nyala/test/internal/rig"
)

const twinTables = `tables:
  - name: events
    primary_key: [tenant, event_time, event_id]
    columns:
      - {name: event_id, type: int64}
      - {name: tenant, type: int16}
      - {name: event_time, type: timestamp}
      - {name: user_id, type: int32, nullable: true}
      - {name: country, type: string, nullable: true}
      - {name: url, type: string}
      - {name: total, type: 'decimal(12,2)'}
      - {name: score, type: float64}
      - {name: paid, type: bool}
      - {name: props, type: json}
      - {name: geo, type: struct, fields: [{name: city, type: string}, {name: floor, type: int32}]}
      - {name: Weight, type: float32, nullable: true}
      - {name: due, type: date, nullable: true}
      - {name: session, type: uuid, nullable: true}
      - {name: payload, type: binary, nullable: true}
`

// twinSchema gives text the operators of JSON, because a json column is text in the gateway.
const twinSchema = `
DROP SCHEMA public;
CREATE SCHEMA main AUTHORIZATION ana;
CREATE SCHEMA system AUTHORIZATION ana;
CREATE FUNCTION pg_catalog.field(text, text) RETURNS json RETURN $1::json -> $2;
CREATE FUNCTION pg_catalog.field_text(text, text) RETURNS text RETURN $1::json ->> $2;
CREATE OPERATOR pg_catalog.-> (FUNCTION = field, LEFTARG = text, RIGHTARG = text);
CREATE OPERATOR pg_catalog.->> (FUNCTION = field_text, LEFTARG = text, RIGHTARG = text);
SET ROLE ana;
CREATE TABLE system.gaps(topic text);
CREATE TABLE system.dead_letters(topic text);
CREATE TABLE system.replays(topic text);
CREATE TABLE events(event_id int8, tenant int4, event_time timestamptz, user_id int4, country text, url text NOT NULL,
  total numeric(12,2) NOT NULL, score float8 NOT NULL, paid bool NOT NULL, props text NOT NULL, geo json NOT NULL,
  "Weight" float4, due date, session uuid, payload bytea, PRIMARY KEY (tenant, event_time, event_id));
INSERT INTO events
SELECT i, i % 5, timestamptz '2026-01-01' + i * interval '7:13:17.25', nullif(i % 23, 0), (ARRAY['DE', 'NO', 'US'])[i % 4],
  (ARRAY['/p_', '/px', '/P_'])[1 + i % 3] || i % 29, i * i % 9973 / 100.0, i * 37 % 1009 / 7.0, i % 7 < 3,
  json_build_object('plan', 'p' || i % 3, 'sizes', ARRAY[i, i % 11]), json_build_object('city', 'c' || i % 4, 'floor', i % 12)
FROM generate_series(1, 300) i`

// awkwardTables have names that need quotes, or that the catalog could hide.
var awkwardTables = []string{"types", "relations", "pg_events", "pg_type", "Page-Views"}

// twins has the addresses of two servers, at which the user ana can only read the database nyala.
type twins struct{ gateway, postgres string }

func twinURL(address string) string { return "postgresql://ana@" + address + "/nyala?sslmode=disable" }

func superuser(t *testing.T, p *rig.Postgres, database string) *client {
	return connect(t, "postgresql://postgres@127.0.0.1:"+p.Port+"/"+database)
}

func startTwins(t *testing.T) twins {
	p := rig.StartPostgres(t, "--search_path=main", "--autovacuum=off")
	admin := superuser(t, p, "postgres")
	admin.want("CREATE USER ana", "")
	admin.want("CREATE DATABASE nyala OWNER ana", "")
	admin.want("ALTER DATABASE template1 ALLOW_CONNECTIONS false", "")
	admin = superuser(t, p, "nyala")
	admin.want("ALTER DATABASE postgres ALLOW_CONNECTIONS false", "")
	admin.want(twinSchema, "")

	definition := twinTables
	for i, name := range awkwardTables {
		definition += fmt.Sprintf("  - {name: %s, primary_key: [id], columns: [{name: id, type: int64}]}\n", name)
		admin.want(fmt.Sprintf("CREATE TABLE main.%q(id int8 PRIMARY KEY); INSERT INTO main.%[1]q VALUES (%d)", name, i), "")
	}
	admin.want("REVOKE ALL ON ALL TABLES IN SCHEMA main, system FROM ana; GRANT SELECT ON ALL TABLES IN SCHEMA main, system TO ana", "")

	g := startGateway(t, startCluster(t, definition))
	for i, name := range awkwardTables {
		path := filepath.Join(t.TempDir(), "rows.csv")
		rig.Check(t, os.WriteFile(path, fmt.Appendf(nil, "id\n%d\n", i), 0o600))
		g.cluster.Nyala(t, "load", name, path)
	}
	events := rig.Must(admin.text("SELECT jsonb_set(to_jsonb(events), '{props}', props::jsonb) FROM events"))
	g.load("events", "events.ndjson", events)
	return twins{gateway: g.address, postgres: "127.0.0.1:" + p.Port}
}

// wantSameOutput runs a client against both servers. The output must also contain some texts, so that two
// empty or failed results are not taken for agreement.
func (w twins) wantSameOutput(t *testing.T, run func(address string) string, texts ...string) {
	t.Helper()
	got, want := run(w.gateway), run(w.postgres)
	if got != want {
		t.Errorf("only the gateway has:\n%s\nonly PostgreSQL has:\n%s", otherLines(got, want), otherLines(want, got))
	}
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Errorf("got no %q in:\n%s", text, got)
		}
	}
}

func otherLines(text, known string) string {
	lines := strings.Split(known, "\n")
	return strings.Join(slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return slices.Contains(lines, line) }), "\n")
}
