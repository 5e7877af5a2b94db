//go:build external

package postgres

// DuckDB skips files by an OR of comparisons, and must not skip the nulls that it selects.

import (
	"flag"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/test/internal/rig"
	"nyala/test/internal/self"
)

// misleadingFiles is a data directory of 0.6.0, the last release whose files have the statistics that
// mislead DuckDB. TestRecordMisleadingFiles has the steps that make it.
const misleadingFiles = "testdata/nulls-0.6.0.tar.zst"

var misleadingBinary = flag.String("nulls.record", "", "write "+misleadingFiles+" with this binary of 0.6.0")

// nullColumn is a type with two of its values, as JSON and as SQL write them.
type nullColumn struct{ name, typ, json, first, second string }

var nullColumns = []nullColumn{
	{"flag", "type: bool", `true`, "true", "false"},
	{"small", "type: int16", `5`, "5", "7"},
	{"big", "type: int64", `5`, "5", "7"},
	{"single", "type: float32", `0`, "0", "7"},
	{"wide", "type: float64", `0`, "0", "7"},
	{"price", "type: 'decimal(9,2)'", `5`, "5", "7"},
	{"total", "type: 'decimal(38,2)'", `5`, "5", "7"},
	{"plan", "type: string", `"pro"`, "'pro'", "'trial'"},
	{"bytes", "type: binary", `"YQ=="`, "'a'", "'b'"},
	{"born", "type: date", `"2020-01-02"`, "'2020-01-02'", "'2020-01-03'"},
	{"seen", "type: timestamp", `"2020-01-02T00:00:00Z"`, "'2020-01-02 00:00:00+00'", "'2020-01-03 00:00:00+00'"},
	{"visit", "type: uuid", `"00000000-0000-0000-0000-000000000001"`,
		"'00000000-0000-0000-0000-000000000001'", "'00000000-0000-0000-0000-000000000002'"},
	{"tags", "type: list<int32>", `[5]`, "[5]", "[7]"},
	{"geo", "type: struct, fields: [{name: zip, type: int32}]", `{"zip":5}`, "{zip: 5}", "{zip: 7}"},
}

// nullTable returns the definition of the table, with a copy of nullColumns for each prefix.
func nullTable(prefixes ...string) string {
	text := `tables:
  - name: t
    primary_key: [day, id]
    hash: {buckets: 1}
    range: {column: day, every: 1d}
    columns:
      - {name: day, type: timestamp}
      - {name: id, type: int64}
`
	for _, prefix := range prefixes {
		for _, c := range nullColumns {
			text += fmt.Sprintf("      - {name: %s%s, nullable: true, %s}\n", prefix, c.name, c.typ)
		}
	}
	return text
}

// wrongCounts returns a query for the conditions that select other rows in WHERE than in a FILTER, which skips no file.
func wrongCounts(from string) string {
	var checks []string
	add := func(column, first, second string) {
		for _, condition := range []string{
			"X is distinct from A or X = B", "X is not distinct from A or X is not distinct from B", "X is null or X > A",
		} {
			condition = strings.NewReplacer("X", column, "A", first, "B", second).Replace(condition)
			const check = "if((select count(*) from %s where %s) = (select count(*) filter (%[2]s) from %[1]s), null, $$%[2]s$$)"
			checks = append(checks, fmt.Sprintf(check, from, condition))
		}
	}
	for _, prefix := range []string{"", "new_"} {
		for _, c := range nullColumns {
			add(prefix+c.name, c.first, c.second)
		}
		add(prefix+"geo.zip", "5", "7")
	}
	return "select concat_ws('; ', 'wrong:', " + strings.Join(checks, ", ") + ")"
}

// putNulls writes a row for each element of hasValues, with the ids from first on. Each call has a
// range of its own, so that no compaction combines their files.
func putNulls(t *testing.T, cluster *rig.Cluster, first int, hasValues ...bool) {
	day := time.Now().AddDate(0, 0, -first).Format(time.RFC3339)
	var body strings.Builder
	for i, hasValue := range hasValues {
		fmt.Fprintf(&body, `{"day":%q,"id":%d`, day, first+i)
		for _, c := range nullColumns {
			if hasValue {
				fmt.Fprintf(&body, `,%q:%s`, c.name, c.json)
			}
		}
		body.WriteString("}\n")
	}

	url := "http://" + cluster.Any().HTTP + "/api/v1/tables/t/rows"
	res, err := http.Post(url, "application/x-ndjson", strings.NewReader(body.String()))
	rig.Check(t, err)
	res.Body.Close()
	cluster.AwaitCount(t, "t", first+len(hasValues)-1)
}

func TestRecordMisleadingFiles(t *testing.T) {
	if *misleadingBinary == "" {
		t.Skip("it needs -nulls.record")
	}
	cluster := rig.StartCluster(t, rig.Options{Binary: *misleadingBinary, Definition: nullTable("")})
	cluster.AwaitHealthy(t)
	putNulls(t, cluster, 1, false, false)
	putNulls(t, cluster, 3, true, false)
	cluster.Nyala(t, "tablet", "flush", "t")
	rig.Check(t, cluster.Nodes[0].Stop())
	rig.Pack(t, cluster.Nodes[0].Data, misleadingFiles)
}

// The table has files of 0.6.0, a new file and rows in memory. In some, a column has only nulls, in some one
// value and nulls, and some lack it.
func TestORSelectsNullsFromAllFiles(t *testing.T) {
	cluster := rig.NewCluster(t, rig.Options{Binary: self.Binary(t), Definition: nullTable("")})
	rig.Unpack(t, misleadingFiles, cluster.Nodes[0].Data)
	cluster.Start(t, cluster.Nodes...)
	cluster.AwaitHealthy(t)
	cluster.Define(t, nullTable("", "new_"))
	cluster.Nyala(t, "apply", cluster.Config, "--yes")
	putNulls(t, cluster, 5, true, false)
	cluster.Nyala(t, "tablet", "flush", "t")
	putNulls(t, cluster, 7, true, false)

	c := connect(t, startGateway(t, cluster).url())
	c.await("select count(*) from t", "8")
	c.await("select count(*) from t where plan is distinct from 'pro' or plan = 'trial'", "5") // until the upgrade has ended
	c.want("select count(*) from t where big is distinct from 5 or big = 7", "5")
	c.want("select count(*) from t where new_flag is not true or new_flag is false", "8")

	dir := filepath.Join(cluster.Dir, "export")
	cluster.Nyala(t, "export", "t", "--to", dir)
	for _, from := range []string{"t", "read_parquet('" + dir + "/**/*.parquet')"} {
		cmd := sqlCommand(t, cluster, "--server", cluster.Any().HTTP, "--format", "csv")
		cmd.Stdin = strings.NewReader(wrongCounts(from) + " as found;")
		if got := strings.Fields(output(t, cmd)); len(got) != 2 {
			t.Errorf("%s: %s", from, got)
		}
	}
}
