//go:build external

package postgres

// Real drivers, each of which must read the same from the gateway as from PostgreSQL. Their programs are in the folder drivers.

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

const kindsTable = `tables:
  - name: kinds
    primary_key: [region, id]
    columns:
      - {name: id, type: int64}
      - {name: region, type: string}
      - {name: flag, nullable: true, type: bool}
      - {name: i8, nullable: true, type: int8}
      - {name: i16, nullable: true, type: int16}
      - {name: i32, nullable: true, type: int32}
      - {name: i64, nullable: true, type: int64}
      - {name: f32, nullable: true, type: float32}
      - {name: f64, nullable: true, type: float64}
      - {name: price, nullable: true, type: 'decimal(12,2)'}
      - {name: words, nullable: true, type: string}
      - {name: bytes, nullable: true, type: binary}
      - {name: day, nullable: true, type: date}
      - {name: instant, nullable: true, type: timestamp}
      - {name: key, nullable: true, type: uuid}
      - {name: props, nullable: true, type: json}
      - {name: scores, nullable: true, type: list<int32>}
      - {name: labels, nullable: true, type: 'map<string,string>'}
      - {name: geo, nullable: true, type: struct, fields: [{name: zip, type: int32}]}
`

// startTwinsOfKinds starts twins whose only table is that of kinds.sql.
func startTwinsOfKinds(t *testing.T) (twins, *rig.Postgres) {
	p := rig.StartPostgres(t, "--search_path=main", "--autovacuum=off")
	admin := superuser(t, p, "postgres")
	admin.want("CREATE USER ana", "")
	admin.want("CREATE DATABASE nyala OWNER ana", "")
	admin = superuser(t, p, "nyala")
	admin.want("DROP SCHEMA public; CREATE SCHEMA main AUTHORIZATION ana; SET ROLE ana", "")
	admin.want(string(rig.Must(os.ReadFile("testdata/kinds.sql"))), "")

	g := startGateway(t, startCluster(t, kindsTable))
	g.load("kinds", "kinds.ndjson", rig.Must(admin.text(
		`SELECT to_jsonb(kinds) || jsonb_build_object('props', props::jsonb, 'bytes', encode(bytes, 'base64')) FROM kinds`)))
	return twins{gateway: g.address, postgres: "127.0.0.1:" + p.Port}, p
}

func TestDriversReadTheSameAsFromPostgreSQL(t *testing.T) {
	w, p := startTwinsOfKinds(t)

	// Each program's output has these texts, besides the rows that its parameters select.
	for program, texts := range map[string][]string{
		"with_asyncpg.py": {"day = [2]", "any [1, 3]", "pool 4"},
		"with_psycopg.py": {"day = [2]", "named [(2,), (3,)]"},
		"with_odbc.py":    {"day = [2]", "primaryKeys ('nyala', 'main', 'kinds', 'id', 2, 'kinds_pkey')", "statistics ('nyala'"},
		"with_adbc.py":    {"day = [2]", "PRIMARY KEY ['id', 'region']"},
		"with_polars.py":  {"connectorx", "adbc day = [2]", "'price': Decimal('-649.37"},
		"with_duckdb.py":  {"day = [2]", "DECIMAL(12,2)"},
	} {
		t.Run(strings.TrimSuffix(program, ".py"), func(t *testing.T) {
			python, err := foreign.Python("drivers/requirements.txt")
			rig.Check(t, err)
			w.wantSameFromProgram(t, []string{python, "-B", filepath.Join("drivers", program)}, texts...)
		})
	}

	t.Run("node-postgres", func(t *testing.T) {
		dir := t.TempDir()
		rig.Check(t, os.CopyFS(dir, os.DirFS("drivers/node")))
		rig.Exec(t, dir, "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline")
		w.wantSameFromProgram(t, []string{"node", filepath.Join(dir, "main.js")}, "day = [2]", "any [1,3]")
	})

	t.Run("Rust", func(t *testing.T) {
		target := filepath.Join(rig.Must(os.UserCacheDir()), "nyala", "cargo")
		rig.Exec(t, "drivers/rust", "cargo", "build", "--quiet", "--locked", "--target-dir", target)
		w.wantSameFromProgram(t, []string{filepath.Join(target, "debug", "read-kinds")}, "day = [2]", "any [1, 3]")
	})

	t.Run("postgres_fdw", func(t *testing.T) {
		w.wantSameOutput(t, func(address string) string {
			host, port, _ := net.SplitHostPort(address)
			url := fmt.Sprintf("postgresql://postgres@127.0.0.1:%s/postgres", p.Port)
			out, err := psql(url, "--no-align", "--set", "host="+host, "--set", "port="+port, "--file", "drivers/with_fdw.sql")
			if err != nil {
				t.Errorf("%s: %v\n%s", address, err, out)
			}
			return out
		}, "price|numeric(12,2)", "day = {2}", "Remote SQL: SELECT region, count(*), sum(price)")
	})
}

// wantSameFromProgram runs a command with each server's URL as its last argument.
func (w twins) wantSameFromProgram(t *testing.T, command []string, texts ...string) {
	t.Helper()
	w.wantSameOutput(t, func(address string) string {
		cmd := exec.Command(command[0], append(command[1:], twinURL(address))...)
		cmd.Env = append(os.Environ(), "TZ=Europe/Berlin") // a driver that sends a date as a time then reads another day
		return output(t, cmd)
	}, texts...)
}

func TestSystemTablesHavePostgreSQLsRowsAndTypes(t *testing.T) {
	w, _ := startTwinsOfKinds(t)
	ours, theirs := connect(t, twinURL(w.gateway)), connect(t, twinURL(w.postgres))
	text := string(rig.Must(os.ReadFile("testdata/system_tables.sql")))
	for _, sql := range strings.Split(text, "\n\n")[1:] {
		title, _, _ := strings.Cut(sql, "\n")
		if err := compareResults(ours, theirs, sql, strings.HasSuffix(title, ": no rows")); err != nil {
			t.Errorf("%s: %v", title, err)
		} else if got, want := ours.columnTypes(sql), theirs.columnTypes(sql); !slices.Equal(got, want) {
			t.Errorf("%s: got the types %v, want %v", title, got, want)
		}
	}

	// A query cannot change its session, so it must not seem to.
	ours.wantError("select set_config('TimeZone', 'Asia/Tokyo', false), now()::date from kinds", "22000", "cannot change")
	for zone := range strings.Lines(rig.Must(ours.text("select name from pg_timezone_names"))) {
		ours.want("set time zone '"+strings.TrimSpace(zone)+"'", "")
	}
}

// sentAs has the types that the gateway describes as others: name, varchar, pg_node_tree, the references, their arrays and aclitem[].
var sentAs = map[uint32]uint32{19: 25, 1043: 25, 194: 25, 24: 25, 2205: 25, 2206: 25, 4089: 25, 2210: 1009, 2211: 1009, 1034: 1009}

func (c *client) columnTypes(sql string) (types []uint32) {
	for _, field := range rig.Must(c.PgConn().Prepare(c.t.Context(), "", sql, nil)).Fields {
		types = append(types, cmp.Or(sentAs[field.DataTypeOID], field.DataTypeOID))
	}
	return types
}
