//go:build external

package hdfs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/export/place"
	"nyala/internal/connector/placetest"
	"nyala/test/internal/hdfsserver"
	"nyala/test/internal/rig"
	"nyala/test/internal/self"
	"nyala/test/internal/spark"
)

func TestMain(m *testing.M) { self.Main(m) }

func optionsWith(settings configs.HDFS) place.Options {
	return place.Options{HDFS: settings, Env: func(string) (string, bool) { return "", false }}
}

func open(t *testing.T, to string, settings configs.HDFS) place.Place {
	p := rig.Must(place.Open(to, optionsWith(settings)))
	t.Cleanup(p.Close)
	return p
}

func probe(t *testing.T, to string, settings configs.HDFS) error {
	_, err := place.Probe(t.Context(), to, optionsWith(settings), place.Guarantees{Exclusive: true, Fenced: true})
	return err
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
	t.Log(err)
}

func TestOneNameNode(t *testing.T) {
	server := hdfsserver.Start(t, hdfsserver.Options{Settings: map[string]string{
		"dfs.ls.limit": "3", "dfs.webhdfs.rest-csrf.enabled": "true", "dfs.webhdfs.rest-csrf.browser-useragents-regex": ".*",
	}})

	t.Run("probe", func(t *testing.T) {
		rig.Check(t, probe(t, server.URL+"/new/deep", server.Settings))
		if left := server.Do(t, "dfs", "-ls", "-R", hdfsserver.Root); strings.Contains(left, hdfsserver.Root+"/") {
			t.Errorf("the probe has left:\n%s", left)
		}
	})

	t.Run("conformance", func(t *testing.T) { placetest.Conforms(t, open(t, server.URL+"/conformance", server.Settings)) })

	t.Run("names", func(t *testing.T) {
		const name = "a b+c%20d=é;/e f+g%41"
		rig.Check(t, open(t, server.URL, server.Settings).Put(t.Context(), name, []byte("content")))
		if got := server.Do(t, "dfs", "-cat", hdfsserver.Root+"/"+name); !strings.Contains(got, "content") {
			t.Errorf("Hadoop's own client reads %q", got)
		}
	})

	t.Run("errors", func(t *testing.T) {
		wantError(t, probe(t, server.URL, configs.HDFS{User: "stranger"}), "the user needs permission")
		wantError(t, probe(t, "webhdfs://"+server.RPC[0]+"/lake", server.Settings), "is the port for RPC")
		wantError(t, open(t, "webhdfs://"+server.RPC[0]+"/lake", server.Settings).Put(t.Context(), "file", nil), "usually 9870")
		wantError(t, probe(t, "s"+server.URL, server.Settings), "does not speak TLS")

		p := open(t, server.URL+"/small", server.Settings)
		rig.Check(t, p.Put(t.Context(), "file", nil))
		server.Do(t, "dfsadmin", "-setSpaceQuota", "1m", "/lake/small")
		wantError(t, probe(t, server.URL+"/small", server.Settings), "-setSpaceQuota")
		wantError(t, p.Put(t.Context(), "large", placetest.Content(placetest.LargeBytes)), "-setSpaceQuota")
		server.Do(t, "dfsadmin", "-setQuota", "2", "/lake/small")
		wantError(t, p.Put(t.Context(), "other", nil), "-setQuota")
		wantError(t, p.Put(t.Context(), "file/below", nil), "in the way")
	})

	t.Run("safe mode", func(t *testing.T) {
		server.Do(t, "dfsadmin", "-safemode", "enter")
		written := make(chan error)
		go func() { written <- open(t, server.URL, server.Settings).Put(t.Context(), "after safe mode", nil) }()
		select {
		case err := <-written:
			t.Errorf("in safe mode, a write has returned %v", err)
		case <-time.After(2 * time.Second):
			defer func() { rig.Check(t, <-written) }()
		}
		server.Do(t, "dfsadmin", "-safemode", "leave")
	})

	t.Run("commands", func(t *testing.T) {
		t.Setenv("HADOOP_USER_NAME", hdfsserver.User)
		useFromACluster(t, server)

		session := spark.Start(t, spark.V35, spark.Settings{
			"spark.sql.catalog.lake":           "org.apache.iceberg.spark.SparkCatalog",
			"spark.sql.catalog.lake.type":      "hadoop",
			"spark.sql.catalog.lake.warehouse": server.URL + "/tables",
		})
		overRPC := "parquet.`hdfs://" + server.RPC[0] + hdfsserver.Root
		for _, table := range []string{"lake.events", overRPC + "/once/events`", overRPC + "/folders`"} {
			got := session.Must(t, "select count(distinct text) as n from "+table)
			if want := fmt.Sprintf(`{"n":%d}`, rows); len(got) != 1 || got[0] != want {
				t.Errorf("Spark reads %s from %s, want %s", got, table, want)
			}
		}
	})
}

const rows = 1000

// useFromACluster exports a table in each way, backs it up and restores it. The commands need the
// server's settings in the environment.
func useFromACluster(t *testing.T, server *hdfsserver.Server) {
	c := rig.StartCluster(t, rig.Options{Binary: self.Binary(t), Memory: "1GiB", Destinations: []string{server.Destination()},
		Definition: "tables: [{name: events, columns: [{name: id, type: int64}, {name: text, type: string}], primary_key: [id]}]\n"})
	c.AwaitHealthy(t)
	write := func(name, text string) string {
		rig.Check(t, os.WriteFile(filepath.Join(c.Dir, name), []byte(text), 0o644))
		return filepath.Join(c.Dir, name)
	}

	csv := "id,text\n"
	for id := range rows {
		csv += fmt.Sprintf("%d,text %[1]d\n", id)
	}
	c.Nyala(t, "load", "events", write("rows.csv", csv))

	c.Nyala(t, "apply", "--add", "--yes", write("exports.yaml", fmt.Sprintf(`exports:
  - {table: events, to: '%s/tables', every: 1h}
  - {table: events, to: '%[1]s/folders', every: 1d, format: parquet}
`, server.URL)))
	c.AwaitStatus(t, "the exports", func(s api.Status) bool {
		return len(s.Exports) == 2 && !slices.ContainsFunc(s.Exports, func(e api.Export) bool { return e.Last == nil })
	})
	c.Nyala(t, "export", "events", "--to", server.URL+"/once")
	c.Nyala(t, "export", "events", "--to", server.URL+"/since", "--since", server.URL+"/once/events")

	vault := server.URL + "/vault"
	c.Nyala(t, "backup", "create", "--to", vault)
	c.Nyala(t, "backup", "verify", "--from", vault, "--config", c.Config)
	c.Nyala(t, "restore", "--from", vault, "--table", "events", "--as", "copy", "--yes")
	c.AwaitCount(t, "copy", rows)
}
