package write_test

import (
	"compress/gzip"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
)

func TestLoadTakesWhatARequestRejects(t *testing.T) {
	const definition = "tables: [{name: events, columns: [{name: id, type: int64}], primary_key: [id], hash: {buckets: 1}}]"
	clustertest.OnOneNode(t, definition, func(t *testing.T, c clustertest.OneNode) {
		var zipped strings.Builder
		w := gzip.NewWriter(&zipped)
		fmt.Fprintln(w, `{"id":1}`)
		c.Must(w.Close())
		r := remedytest.Follow(c.Cluster, c.Post("n1", "", zipped.String()).Error.Message, "nyala load reads such files")
		r.Nyala("load", "events", remedytest.File(t, "rows.gz", zipped.String()))
		r.WantRows("events", "id", "1")

		encoder, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
		c.Must(err)
		body := string(encoder.EncodeAll([]byte(`{"id":2}`), nil))
		r = remedytest.Follow(c.Cluster, c.Post("n1", "", body).Error.Message, "zstd or bzip2: decompress it, or use nyala load")
		r.Run("nyala load", "events", remedytest.File(t, "rows.zst", body))
		r.WantRows("events", "id", "1", "2")

		padding := strings.Repeat(" ", api.WriteBytesMax/2)
		body = `{"id":3}` + padding + "\n" + `{"id":4}` + padding + "\n"
		rejected := c.Serve(t.Context(), "n1", http.MethodPost, clustertest.EventRowsPath, body)
		r = remedytest.Follow(c.Cluster, strings.ReplaceAll(rejected.Body.String(), `"`, "\n"), "send several requests, or use nyala load")
		r.Run("nyala load", "events", remedytest.File(t, "rows.ndjson", body))
		r.WantRows("events", "id", "1", "2", "3", "4")
	})
}

func TestFilesLoadWithTheFlagsThatTheirErrorsName(t *testing.T) {
	const definition = "tables: [{name: events, columns: [{name: id, type: string}, {name: n, type: float64}], primary_key: [id]}]"
	clustertest.OnOneNode(t, definition, func(t *testing.T, node clustertest.OneNode) {
		c, file := node.Cluster, ""
		load := func(rows string) string {
			file = remedytest.File(t, "rows.csv", "id;n\n"+rows)
			return remedytest.Try(c, "load", "events", file).String()
		}

		r := remedytest.Follow(c, load("a;1.234\n"), "pass --decimal-comma if it does, or --decimal-point if it does not")
		r.Nyala("load", "events", file, r.Value(`pass (\S+) if it does,`))
		r.WantRows("events", "id,n", "a|1234")

		r = remedytest.Follow(c, load("a;1,234\n"), "for decimals use nyala load --decimal-comma")
		r.Run("nyala load", "events", file)
		r.WantRows("events", "id,n", "a|1.234")

		r = remedytest.Follow(c, load("a;2.000\nb;0,5\n"), "if that point separates thousands, use nyala load --decimal-comma")
		r.Run("nyala load", "events", file)
		r.WantRows("events", "id,n", "a|2000", "b|0.5")

		r = remedytest.Follow(c, load("\xe4;3\n"), "pass its encoding to nyala load, such as --encoding windows-1252")
		r.Run("nyala load", "events", file, "--encoding", r.Value(`--encoding ([\w-]+)`))
		r.WantRows("events", "id,n", "a|2000", "b|0.5", "ä|3")
	})
}

func TestIncrementalExportLoadsAsItsErrorSays(t *testing.T) {
	const table = "columns: [{name: id, type: int64}, {name: n, type: int64, nullable: true}], primary_key: [id], hash: {buckets: 1}"
	clustertest.OnOneNode(t, "tables: [{name: events, "+table+"}, {name: copy, "+table+"}]", func(t *testing.T, c clustertest.OneNode) {
		full, changes := t.TempDir(), t.TempDir()
		c.PostRows("", `[{"id":1,"n":1},{"id":2,"n":2},{"id":3,"n":3}]`, "status 200")
		remedytest.Nyala(c.Cluster, "export", "events", "--to", full)
		remedytest.Nyala(c.Cluster, "load", "copy", full+"/events")
		c.PostRows("op=delete", `{"id":1}`, "status 200")
		c.PostRows("", `[{"id":2,"n":20},{"id":4,"n":4}]`, "status 200")
		remedytest.Nyala(c.Cluster, "export", "events", "--to", changes, "--since", full+"/events/_manifest.json")

		r := remedytest.Follow(c.Cluster, remedytest.Try(c.Cluster, "load", "copy", changes+"/events").String(),
			"load the files of deleted keys with --op delete, and then the other files")
		deleted, _ := filepath.Glob(changes + "/events.deleted/*.parquet")
		others, _ := filepath.Glob(changes + "/events/*.parquet")
		r.Nyala(append([]string{"load", "copy", "--op", r.Value(`--op (\w+)`)}, deleted...)...)
		r.Nyala(append([]string{"load", "copy"}, others...)...)
		r.WantRows("copy", "id,n", "2|20", "3|3", "4|4")
	})
}
