package clustertest

// Reads of live tables, as an SQL engine makes them.

import (
	"encoding/json"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"nyala/connector/api"
	"nyala/connector/iceberg"
)

// ObjectURI matches the files that the metadata of a live table names.
var ObjectURI = regexp.MustCompile(`s3://[-/\w]+\.(avro|parquet)`)

// FetchLive fetches an object by its URI, or a catalog resource by its path.
func (c *Cluster) FetchLive(id, path string) ([]byte, error) {
	client := api.Client{Server: id + ":7481", HTTP: c.Nodes[id].Peers.Users}
	res, err := client.Do(c.T.Context(), http.MethodGet, strings.TrimPrefix(path, "s3:/"), nil, nil)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	return io.ReadAll(res.Body)
}

// LoadLive returns a table's current snapshot, which must have the given number of rows.
func (c *Cluster) LoadLive(id, table string, want int) iceberg.Snapshot {
	c.T.Helper()
	var answer struct{ Metadata iceberg.Table }
	text, err := c.FetchLive(id, "/iceberg/v1/namespaces/main/tables/"+table)
	if err != nil || json.Unmarshal(text, &answer) != nil {
		c.T.Fatalf("node %s, table %s: %s %v", id, table, text, err)
	}
	s := answer.Metadata.Snapshots[len(answer.Metadata.Snapshots)-1]
	rows, _ := strconv.Atoi(s.Summary["total-records"])
	if dead, _ := strconv.Atoi(s.Summary["total-position-deletes"]); rows-dead != want {
		c.T.Fatalf("node %s, table %s: got %v, want %d rows", id, table, s.Summary, want)
	}
	return s
}
