package clustertest

// Direct writes and deletes.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// WriteDirect writes a row that Kafka does not have.
func (c *Cluster) WriteDirect(id string, sequence int) {
	c.T.Helper()
	row := fmt.Sprintf(`{"tenant":0,"id":%d,"kafka_partition":99,"kafka_offset":%d}`, -sequence, sequence)
	c.PostUntilAnswered(id, fmt.Sprintf("source=test&sequence=%d", sequence), row)
}

// RequestDelete returns the last line of the response.
func RequestDelete(ctx context.Context, client *api.Client, table string, q api.DeleteRequest) (d api.Deletion, _ error) {
	res, err := client.Do(ctx, http.MethodPost, "/api/v1/tables/"+table+"/delete", nil, q)
	if err != nil {
		return d, err
	}
	defer res.Body.Close()
	for lines := json.NewDecoder(res.Body); err == nil && !d.Done; {
		err = lines.Decode(&d)
		if d.Error != "" {
			err = errors.New(d.Error)
		}
	}
	return d, err
}

// WriteRow puts a row into the tablet where its key belongs, as a direct writer without a source
// would.
func (c *Cluster) WriteRow(id, table string, op batch.Op, row ...schema.Value) {
	c.T.Helper()
	n := c.Nodes[id]
	view, ok := n.Catalog.Snapshot().Table(table)
	if !ok {
		c.T.Fatalf("no table %s", table)
	}
	rows := batch.NewBuilder(view.Schema.Columns, 1)
	for i, v := range row {
		rows.Columns[i].AppendValue(v)
	}
	b := rows.View()
	hash := make([]uint64, 1)
	batch.HashRows(view.Schema, &b, 0, 1, hash)
	p := view.Partitions[0]
	if r := view.Schema.Range; r != nil {
		if p, ok = view.Partition(b.Columns[r.Column].Int(0)); !ok {
			c.T.Fatalf("no range for %v", row)
		}
	}
	tablet := p.Tablets[schema.BucketOf(hash[0], len(p.Tablets))]
	c.WriteTo(id, tablet, view.Schema.Version, op, b)
}

// WriteTo writes a batch to a tablet, whether or not its rows belong there.
func (c *Cluster) WriteTo(id string, tablet catalog.TabletID, version uint32, op batch.Op, b batch.Batch) {
	c.T.Helper()
	entry := batch.AppendWrite(nil, &batch.Write{
		Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: version}, Batches: []batch.Batch{b}, Refs: []batch.Ref{{}}, Op: op,
	})
	answer, err := c.Nodes[id].Router.WriteRows(context.Background(), uint64(tablet), entry)
	if err != nil || answer.Status != ingest.Applied {
		c.T.Fatalf("write to tablet %d: %+v, %v", tablet, answer, err)
	}
}

// Int returns an integer value.
func Int(v int64) schema.Value { return schema.Value{Int: v} }

// String returns a string value.
func String(text string) schema.Value { return schema.Value{Bytes: []byte(text)} }

// Posted is the response to a write.
type Posted struct {
	api.Written
	Error  api.ErrorBody
	Header http.Header
}

// Post writes rows of the table events. header is a name and its value.
func (c *Cluster) Post(id, query, body string, header ...string) (out Posted) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+id+":7481/api/v1/tables/events/rows?"+query,
		strings.NewReader(body))
	if len(header) > 0 {
		req.Header.Set(header[0], header[1])
	}
	res, err := c.Outsider().Do(req)
	if err == nil {
		defer res.Body.Close()
		out.Header, err = res.Header, json.NewDecoder(res.Body).Decode(&out)
	}
	if err != nil {
		out.Error = api.ErrorBody{Code: "no_answer", Message: err.Error()}
	}
	return out
}

// PostUntilAnswered resends a request until it is accepted.
func (c *Cluster) PostUntilAnswered(id, query, body string) Posted {
	c.T.Helper()
	for tries := 0; ; tries++ {
		got := c.Post(id, query, body)
		if got.Error.Code == "" {
			return got
		}
		if tries == 20 {
			c.T.Fatalf("%s: %+v", query, got.Error)
		}
		time.Sleep(time.Second)
	}
}

// InterruptWrite sends a write with a source, which fails after its rows are applied.
func (c *Cluster) InterruptWrite(ctx context.Context, id, target, body string) {
	ctx, leave := context.WithCancelCause(ctx)
	defer leave(nil)
	writer := c.Nodes[id].Routes.Writer
	propose := writer.Propose
	defer func() { writer.Propose = propose }()
	writer.Propose = func(ctx context.Context, command catalog.Command) (*catalog.Snapshot, error) {
		if command.Kind() == catalog.KindFinishWrite {
			leave(errors.New("no quorum")) // a client that merely leaves would not interrupt it
			return nil, errors.New("no quorum")
		}
		return propose(ctx, command)
	}
	c.Serve(ctx, id, http.MethodPost, target, body)
}

// DirectRow returns a row of the table events, as a line of JSON.
func DirectRow(id int, text string) string {
	return fmt.Sprintf(`{"tenant":0,"id":%d,"text":%q,"kafka_partition":0,"kafka_offset":0}`+"\n", id, text)
}

// DeleteEvents deletes or purges rows of the table events.
func (c *Cluster) DeleteEvents(where string, purge bool) {
	c.T.Helper()
	q := api.DeleteRequest{Where: []string{where}, Purge: purge}
	_, err := RequestDelete(c.T.Context(), c.AsAdmin("n1", true), "events", q)
	c.Must(err)
}
