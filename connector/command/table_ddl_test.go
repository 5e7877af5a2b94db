package command

import (
	"net/http"
	"testing"

	"nyala/connector/api"
	"nyala/connector/export"
)

func TestDDLChoosesAnExport(t *testing.T) {
	c := newCluster(t)
	exportTo := func(to string) api.ParquetExport {
		return api.ParquetExport{To: to, Location: to, Path: "dt={yyyy}-{MM}-{dd}", TextUUID: true}
	}
	for name, exports := range map[string][]api.ParquetExport{
		"one": {exportTo("s3://lake/a")},
		"two": {exportTo("s3://lake/a"), exportTo("/lake/b")},
	} {
		c.mux.HandleFunc("GET /api/v1/tables/"+name, func(w http.ResponseWriter, _ *http.Request) {
			c.json(w, api.TableDetail{Name: name, Schema: export.Schema(c.schema), ParquetExports: exports})
		})
	}
	describe := func(args ...string) result { return c.run(append([]string{"table", "describe"}, args...)...) }

	describe("one", "--ddl", "Spark").want(t, exitDone, "LOCATION 's3a://lake/a';\n\nMSCK REPAIR TABLE `one`;\n", "Note: Each folder is")
	describe("two", "--ddl", "hive", "--export", "s3a://lake/a/").want(t, exitDone, "'s3a://lake/a'", "Note:")
	describe("two", "--ddl", "hive", "--export", "/lake/b/").want(t, exitDone, "'file:///lake/b'", "Note:")

	describe("two", "--ddl", "hive").want(t, exitUsage, "", "pass --export with one of s3://lake/a, /lake/b")
	describe("one", "--ddl", "hive", "--export", "/other").want(t, exitUsage, "", "want one of the table's exports")
	describe("two", "--ddl", "athena", "--export", "/lake/b").want(t, exitUsage, "", "/lake/b cannot be declared for athena")
	describe("events", "--ddl", "hive").want(t, exitUsage, "", "no export with format: parquet")
	describe("one", "--ddl", "").want(t, exitUsage, "", "want hive, spark, impala or athena")
	describe("one", "--export", "/lake/b").want(t, exitUsage, "", "applies only to --ddl")
	describe("one", "--ddl", "hive", "--json").want(t, exitUsage, "", "cannot be used together")
}
