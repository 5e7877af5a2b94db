//go:build external

package parquet

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nyala/test/internal/rig"
	"nyala/test/internal/spark"
)

// checkQueries reads all rows of a source, and those of conditions that the reader evaluates with
// bounds, dictionaries and Bloom filters. The value of text is in a page after the dictionary's end.
func (c *table) checkQueries(s *spark.Session, columns, source string) {
	c.t.Helper()
	lastText := fmt.Sprintf("%01000d", tableRows/4-1)
	for condition, keep := range map[string]func(object) bool{
		"true":                             nil,
		"small >= 2990":                    func(r object) bool { return r["small"] != nil && r["small"].(int) >= 2990 },
		"price = -2000.25":                 func(r object) bool { return r["price"] == json.Number("-2000.25") },
		"total < -98":                      func(r object) bool { return r["total"] != nil && r["id"].(int) <= 2 },
		"`größe` = 'é😀2'":                  func(r object) bool { return r["größe"] == "é😀2" },
		"text = '" + lastText + "'":        func(r object) bool { return r["text"] == lastText },
		"moment < timestamp'1970-01-01'":   func(r object) bool { return r["moment"] != nil && r["moment"].(string) < "1970" },
		"guid is null and nothing is null": func(r object) bool { return r["guid"] == nil },
	} {
		what := fmt.Sprintf("%s where %.40s", source, condition)
		if got, err := s.SQL(fmt.Sprintf("select %s from %s where %s", columns, source, condition)); err != nil {
			c.t.Errorf("%s: %.2000v", what, err)
		} else {
			c.check(what, got, keep)
		}
	}
}

func TestOldSparkReadsFilesOfEveryType(t *testing.T) {
	s := spark.Start(t, spark.V33, nil)
	c, dir := startTable(t, ""), t.TempDir()

	c.Nyala(t, "export", "every-type", "--to", dir, "--uuid", "text")
	c.checkQueries(s, "*", "parquet.`"+filepath.Join(dir, "every-type")+"`")

	scanned := filepath.Join(dir, "scan.parquet")
	file := rig.Must(c.Any().Run(t.Context(), "scan", "every-type", "--format", "parquet", "--uuid", "text"))
	rig.Check(t, os.WriteFile(scanned, file, 0o600))
	c.checkQueries(s, "*", "parquet.`"+scanned+"`")

	// A response has no option for UUIDs, so it leaves them out.
	response := rig.Must(http.Get("http://" + c.Nodes[0].HTTP + "/api/v1/tables/every-type/rows?format=parquet&columns=id,text,doc"))
	defer response.Body.Close()
	downloaded := filepath.Join(dir, "response.parquet")
	rig.Check(t, os.WriteFile(downloaded, rig.Must(io.ReadAll(response.Body)), 0o600))
	for id, row := range c.rows {
		c.rows[id] = object{"id": id, "text": row["text"], "doc": row["doc"]}
	}
	c.check("a response", s.Must(t, "select * from parquet.`"+downloaded+"`"), nil)
}

func TestOldSparkReadsIcebergTablesWithoutASetting(t *testing.T) {
	// With the default file_size, the small file would be rewritten instead of getting a delete file.
	dir := t.TempDir()
	c := startTable(t, fmt.Sprintf(`exports:
  - {table: every-type, to: '%[1]s/uuids', every: 1d, file_size: 1MiB}
  - {table: every-type, to: '%[1]s/texts', every: 1d, file_size: 1MiB, uuid: text}
`, dir))
	s := spark.Start(t, spark.V35, spark.Settings{
		"spark.sql.catalog.lake":           "org.apache.iceberg.spark.SparkCatalog",
		"spark.sql.catalog.lake.type":      "hadoop",
		"spark.sql.catalog.lake.warehouse": dir,
		"spark.sql.catalog.nyala":          "org.apache.iceberg.spark.SparkCatalog",
		"spark.sql.catalog.nyala.type":     "rest",
		"spark.sql.catalog.nyala.uri":      "http://" + c.Nodes[0].HTTP + "/iceberg",
	})

	c.Nyala(t, "tablet", "flush", "every-type")
	c.post("exports", nil)
	c.write("upsert", 100, 200, 1)
	c.write("delete", 300, 350, 0)
	c.post("exports", nil)
	if deletes, _ := filepath.Glob(filepath.Join(dir, "*", "every-type", "data", "*-deletes.parquet")); len(deletes) != 2 {
		t.Fatalf("got the delete files %q, want one in each export", deletes)
	}

	// Iceberg uses its vectorized reader only for a query without nested columns, so read both ways.
	for _, source := range []string{"lake.uuids.`every-type`", "lake.texts.`every-type`", "nyala.main.`every-type`"} {
		c.checkQueries(s, "*", source)
		c.withoutNested().checkQueries(s, flatColumns, source)
	}

	// The live table is readable only because its property turns that reader off.
	s.Must(t, "set spark.sql.iceberg.vectorization.enabled=true")
	if _, err := s.SQL("select raw from nyala.main.`every-type`"); err == nil || !strings.Contains(err.Error(), "DELTA_") {
		t.Errorf("got %.500v, want an error about the encodings", err)
	}
}

const flatColumns = "id, at, flag, tiny, small, `order`, ratio, score, price, total, wide, " +
	"`größe`, text, raw, guid, day, moment, doc, nothing"

// withoutNested returns the table with only flatColumns.
func (c *table) withoutNested() *table {
	flat := &table{Cluster: c.Cluster, t: c.t, rows: map[int]object{}}
	for id, row := range c.rows {
		flat.rows[id] = maps.Clone(row)
		for _, name := range []string{"tags", "props", "items"} {
			delete(flat.rows[id], name)
		}
	}
	return flat
}
