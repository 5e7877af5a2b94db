//go:build external

package parquet

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nyala/test/internal/rig"
	"nyala/test/internal/spark"
)

// TestOldSparkAndHiveReadDeclaredFolders runs the output of nyala table describe --ddl. With
// convertMetastoreParquet=false, Spark reads a Hive table with the classes of Hive 2.3.
func TestOldSparkAndHiveReadDeclaredFolders(t *testing.T) {
	s := spark.Start(t, spark.V33, spark.Settings{"spark.sql.hive.convertMetastoreParquet": "false"})
	c, dir := startTable(t, ""), filepath.Join(t.TempDir(), "the team's; lake")
	options := map[string]string{"spark": "uuid: text", "hive": "uuid: text, timestamps: int96, compression: snappy"}

	// The exports are added only now, so that the first version of each folder has all its rows.
	definition := everyType + "exports:\n"
	for engine, option := range options {
		definition += fmt.Sprintf("  - {table: every-type, format: parquet, to: %q, by: at, every: 10s, wait: 0s, %s}\n",
			filepath.Join(dir, engine), option)
	}
	c.Kill(t, c.Nodes...)
	c.Define(t, definition)
	c.Start(t, c.Nodes...)

	for engine := range options {
		to := filepath.Join(dir, engine)
		c.Await(t, "the folders", func() error {
			_, first := os.Stat(filepath.Join(to, "dt=2026-03-01", "hr=04", "_SUCCESS"))
			_, second := os.Stat(filepath.Join(to, "dt=2026-03-01", "hr=05", "_SUCCESS"))
			return errors.Join(first, second)
		})
		statements := rig.Must(c.Any().Run(t.Context(), "table", "describe", "every-type", "--ddl", engine, "--export", to))
		for statement := range strings.SplitSeq(strings.TrimSuffix(string(statements), ";\n"), ";") {
			s.Must(t, statement)
		}

		columns := flatColumns + ", tags, props, items"
		c.checkQueries(s, columns, "every_type")
		c.check(engine+": one hour", s.Must(t, "select "+columns+" from every_type where dt = '2026-03-01' and hr = '05'"),
			func(r object) bool { return r["id"].(int) >= 3600 })

		plan := strings.Join(s.Must(t, "explain select * from every_type"), "")
		if usesHive := strings.Contains(plan, "ParquetHiveSerDe"); usesHive != (engine == "hive") {
			t.Errorf("%s: got the plan %s", engine, plan)
		}
		s.Must(t, "drop table every_type")
		rig.Must(os.Stat(filepath.Join(to, "dt=2026-03-01")))
	}
}
