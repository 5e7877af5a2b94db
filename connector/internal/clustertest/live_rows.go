package clustertest

// The rows of a live table, read from the files that DuckDB would read.

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"nyala/connector/api"
	"nyala/connector/export/place"
	"nyala/connector/iceberg"
	"nyala/connector/live"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/tools/exported"
)

// RowsForDuckDB returns the sorted rows of a live table's last snapshot, in the format of exported.Texts. The node
// lister describes the snapshot, and the node server serves its files, as behind a load balancer.
func (c *Cluster) RowsForDuckDB(ctx context.Context, lister, server, table string, columns []schema.Column) ([]string, error) {
	metadata, keys, err := c.LoadForDuckDB(ctx, lister, table)
	if err != nil {
		return nil, err
	}
	snapshots := metadata.Snapshots
	if len(snapshots) == 0 {
		return nil, nil
	}
	name := live.Bucket(c.Nodes[lister].Catalog.Snapshot().Cluster)
	bucket := liveBucket{name: name, client: c.AsAdmin(server, false), keys: keys}
	return exported.RowsWithDefaults(ctx, bucket, snapshots[len(snapshots)-1], columns)
}

// LoadForDuckDB returns the metadata of a live table as a node describes it to DuckDB, and the keys for its files.
func (c *Cluster) LoadForDuckDB(ctx context.Context, id, table string) (_ iceberg.Table, keys LoadedTable, _ error) {
	client := c.AsAdmin(id, false)
	text, err := getAsDuckDB(ctx, client, live.CatalogPath+"/v1/namespaces/main/tables/"+table, func(r *http.Request) {
		if client.Token != "" {
			r.Header.Set("Authorization", "Bearer "+client.Token)
		}
	})

	var loaded struct {
		LoadedTable
		Metadata iceberg.Table
	}
	if err == nil {
		err = json.Unmarshal(text, &loaded)
	}
	return loaded.Metadata, loaded.LoadedTable, err
}

// liveBucket is the bucket that a node serves. It has only the methods for reading.
type liveBucket struct {
	place.Place
	name   string
	client *api.Client
	keys   LoadedTable
}

// URI implements place.Place.
func (b liveBucket) URI(name string) string {
	if name == "" {
		return "s3://" + b.name
	}
	return "s3://" + b.name + "/" + name
}

// Open implements place.Place.
func (b liveBucket) Open(ctx context.Context, name string) (rowset.ReaderAt, int64, error) {
	body, err := getAsDuckDB(ctx, b.client, "/"+b.name+"/"+name, b.keys.Sign)
	return fetchedFile{bytes.NewReader(body)}, int64(len(body)), err
}

type fetchedFile struct{ *bytes.Reader }

// Close implements rowset.ReaderAt.
func (fetchedFile) Close() error { return nil }

func getAsDuckDB(ctx context.Context, client *api.Client, path string, authorize func(*http.Request)) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, client.URL(path, nil), nil)
	if err != nil {
		return nil, err
	}
	r.Header.Set("User-Agent", "duckdb/v1.5.5")
	authorize(r)
	res, err := client.HTTP.Do(r)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("clustertest: GET %s: %s: %s", r.URL, res.Status, body)
	}
	return body, err
}
