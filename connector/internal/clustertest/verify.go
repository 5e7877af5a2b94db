package clustertest

// Verification against Kafka.

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"nyala/connector/api"
)

// WantNoDifferences verifies the table events, and expects an exact result.
func (c *Cluster) WantNoDifferences() *api.Verification {
	c.T.Helper()
	v, err := c.Verify("n1", "events")
	if err != nil || !v.Result.Exact {
		c.T.Fatalf("verify: %s, %s, %v", JSON(v.Result), JSON(v.Differences), err)
	}
	return v.Result
}

// Verification is what a client got.
type Verification struct {
	steps       []string
	Differences []api.Difference
	Result      *api.Verification
}

// Verify requests a table's verification from a node over HTTP.
func (c *Cluster) Verify(id, table string) (*Verification, error) {
	return c.VerifyWithin(context.Background(), id, table)
}

// VerifyWithin is Verify with a context.
func (c *Cluster) VerifyWithin(ctx context.Context, id, table string) (*Verification, error) {
	return c.VerifySince(ctx, id, table, "")
}

// VerifySince is VerifyWithin for a window, unless since is empty.
func (c *Cluster) VerifySince(ctx context.Context, id, table, since string) (*Verification, error) {
	client, values := c.AsAdmin(id, true), url.Values{"values": {"true"}}
	if since != "" {
		values.Set("since", since)
	}
	res, err := client.Do(ctx, http.MethodGet, "/api/v1/tables/"+table+"/verify", values, nil)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	v := &Verification{}
	lines := bufio.NewScanner(res.Body)
	for lines.Scan() {
		var e api.VerifyEvent
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			return nil, err
		}
		switch {
		case e.Progress != nil && (len(v.steps) == 0 || v.steps[len(v.steps)-1] != e.Progress.Step):
			v.steps = append(v.steps, e.Progress.Step)
		case e.Difference != nil:
			v.Differences = append(v.Differences, *e.Difference)
		case e.Result != nil:
			v.Result = e.Result
		}
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	if text := res.Trailer.Get(api.ErrorTrailer); text != "" {
		return nil, errors.New(text)
	}
	if v.Result == nil {
		return nil, errors.New("no result")
	}
	storedMax := v.Result.Rows
	if t, ok := c.Nodes[id].Catalog.Snapshot().Table(table); ok && t.Schema.CellVersionsColumn() >= 0 {
		storedMax *= int64(len(t.Schema.Columns) - len(t.Schema.Key) - 2) // one record for each cell
	}
	if o := v.Result.Outcomes; o.Superseded < 0 || o.Stored > storedMax ||
		o.Stored+o.Combined+o.Superseded+o.Deletes+o.Filtered+o.DeadLetters+o.Dropped+o.InFlight+o.Unmatched != v.Result.Records {
		c.T.Errorf("the outcomes do not add up to the records: %s", JSON(v.Result))
	}
	return v, nil
}

// WantExact verifies a table, and expects an exact result that is complete but for the lag.
func (c *Cluster) WantExact(id, table string, rows int64) *Verification {
	c.T.Helper()
	v, err := c.Verify(id, table)
	if err != nil {
		c.T.Fatalf("verify: %v", err)
	}
	if r := v.Result; !r.Exact || !Checked(r) || r.Differences != 0 || r.Rows != rows {
		c.T.Fatalf("verify: %s, differences %s, want %d rows and no difference", JSON(v.Result), JSON(v.Differences), rows)
	}
	return v
}

// Checked reports whether a verification is complete, apart from the records that are unread.
func Checked(r *api.Verification) bool {
	return r.Complete || r.Unread > 0 && r.Exact && r.NotCheckable+r.ByHand+r.OlderRelease+r.DeletedLetters == 0
}

// List formats the differences as text: kind, key, position, columns.
func (v *Verification) List() []string {
	var out []string
	for _, d := range v.Differences {
		at := "nowhere"
		if d.Partition != nil {
			at = fmt.Sprintf("%s/%d/%d", d.Topic, *d.Partition, *d.Offset)
		}
		out = append(out, strings.TrimSpace(fmt.Sprintf("%s %s at %s %s", d.Kind, d.Key, at, strings.Join(d.Columns, ","))))
	}
	slices.Sort(out)
	return out
}
