//go:build external

package postgres

// How fast Polars reads a large table from the gateway, beside PostgreSQL: make bench NAME=copy.

import (
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

var copyRows = flag.Int("copy.rows", 0, "the rows that TestSpeedOfCopy reads; 0 skips it")

const (
	visitsTable = `tables:
  - name: visits
    primary_key: [id]
    columns:
      - {name: id, type: int64}
      - {name: at, type: timestamp}
      - {name: user_id, type: int32, nullable: true}
      - {name: url, type: string}
      - {name: total, type: 'decimal(12,2)'}
      - {name: score, type: float64}
      - {name: paid, type: bool}
`
	// visitsRows has the same result in PostgreSQL and DuckDB.
	visitsRows = `select i::int8 as id, timestamptz '2026-01-01 00:00:00Z' + i * interval '1 second' as "at",
		nullif(i %% 50000, 0)::int4 as user_id, '/products/' || (i %% 9973)::text as url, (i %% 100000 * 0.01)::numeric(12,2) as total,
		i::float8 / 7 as score, i %% 3 = 0 as paid from generate_series(1, %d) t(i)`
)

func TestSpeedOfCopy(t *testing.T) {
	if *copyRows == 0 {
		t.Skip("it measures, so only make bench NAME=copy runs it")
	}
	python, err := foreign.Python("drivers/requirements.txt")
	rig.Check(t, err)
	rows := fmt.Sprintf(visitsRows, *copyRows)

	p := rig.StartPostgres(t, "--shared_buffers=1GB", "--autovacuum=off")
	admin := superuser(t, p, "postgres")
	admin.want("create unlogged table visits as "+rows, "")
	admin.want("vacuum freeze visits", "")

	c := startCluster(t, visitsTable)
	file := filepath.Join(t.TempDir(), "visits.parquet")
	output(t, sqlCommand(t, c, "--server", c.Addresses()[0], fmt.Sprintf("copy (%s) to '%s'", rows, file)))
	c.Nyala(t, "load", "visits", file)
	c.Nyala(t, "tablet", "flush", "visits")
	c.Nyala(t, "tablet", "compact", "visits")
	g := startGateway(t, c)
	connect(t, g.url()).await("select count(*) from visits", strconv.Itoa(*copyRows))
	before := g.peakBytes()

	// The servers take turns, so that a busy moment of the machine does not favor one.
	var seconds [2][]float64
	for range 3 {
		var summaries [2]string
		for i, url := range []string{"postgresql://postgres@127.0.0.1:" + p.Port + "/postgres", g.url()} {
			took, summary, _ := strings.Cut(output(t, exec.Command(python, "time_polars.py", url)), "\n")
			seconds[i] = append(seconds[i], rig.Must(strconv.ParseFloat(took, 64)))
			summaries[i] = summary
		}
		if summaries[0] != summaries[1] {
			t.Fatalf("got the rows %s, want %s", summaries[1], summaries[0])
		}
	}

	ratio := slices.Sorted(slices.Values(seconds[1]))[1] / slices.Sorted(slices.Values(seconds[0]))[1]
	grown := g.peakBytes() - before
	t.Logf("%d rows: PostgreSQL %.2f s, gateway %.2f s, ratio of the medians %.2f; the gateway has grown from %d MiB by %d MiB",
		*copyRows, seconds[0], seconds[1], ratio, before>>20, grown>>20)
	if ratio > 2 || grown > 64<<20 {
		t.Error("want a ratio of at most 2, and a growth of at most 64 MiB")
	}
}
