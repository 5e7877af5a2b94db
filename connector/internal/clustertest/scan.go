package clustertest

// The clients' scans, and a check of their resumption for any table.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/web"
)

// Scanned is the complete response to an api.ScanRequest.
type Scanned struct {
	api.ScanHead
	api.ScanEnd
	Rows       []string // as JSON
	Tokens     []ScanToken
	Heartbeats int
}

// ScanToken resumes a scan after a number of its rows.
type ScanToken struct {
	Text string
	Rows int
}

// Scan sends a request to a node. An error response or message becomes a *web.Error.
func (c *Cluster) Scan(id, table string, q api.ScanRequest) (out Scanned, _ error) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	w := c.Serve(ctx, id, http.MethodPost, "/api/v1/tables/"+table+"/scan", JSON(q))
	for line := range bytes.Lines(w.Body.Bytes()) {
		var m struct {
			api.ScanMessage
			Rows []json.RawMessage `json:"rows"`
		}
		if err := json.Unmarshal(line, &m); err != nil {
			return out, err
		}
		for _, row := range m.Rows {
			out.Rows = append(out.Rows, string(row))
		}
		if m.Resume != "" {
			out.Tokens = append(out.Tokens, ScanToken{m.Resume, len(out.Rows)})
		}
		switch {
		case m.Error != nil:
			return out, web.Errorf(cmp.Or(m.Status, w.Code), m.Error.Code, "%s: %s", m.Error.Code, m.Error.Message)
		case m.Head != nil:
			out.ScanHead = *m.Head
		case m.End != nil && m.End.Rows == int64(len(out.Rows)):
			out.ScanEnd = *m.End
			return out, nil
		case string(line) == "{}\n":
			out.Heartbeats++
		}
	}
	return out, fmt.Errorf("the response has no end for its %d rows", len(out.Rows))
}

// CheckResumes expects a token of a scan to return the rest of its rows.
func (c *Cluster) CheckResumes(id, table string, q api.ScanRequest, all Scanned, token ScanToken) error {
	q.Resume = token.Text
	rest, err := c.Scan(id, table, q)
	if err == nil && (rest.Timestamp != all.Timestamp || !slices.Equal(rest.Rows, all.Rows[token.Rows:])) {
		err = fmt.Errorf("%s resumes after %d rows of %.60q at %d with %.60q at %d",
			JSON(q), token.Rows, all.Rows, all.Timestamp, rest.Rows, rest.Timestamp)
	}
	return err
}

// ScanAndResume returns the rows of a resumable scan, and checks its middle token.
func (c *Cluster) ScanAndResume(id, table string, q api.ScanRequest) ([]string, error) {
	q.Resume = api.CursorStart
	all, err := c.Scan(id, table, q)
	if err != nil {
		return nil, err
	}
	return all.Rows, c.CheckResumes(id, table, q, all, all.Tokens[len(all.Tokens)/2])
}

// SchemaTag returns the tag of a table's current schema.
func (c *Cluster) SchemaTag(id, table string) string {
	c.T.Helper()
	var out api.TableSchema
	c.Must(c.CallNode(id, http.MethodGet, "/api/v1/tables/"+table+"/schema", nil, &out))
	return out.Tag
}
