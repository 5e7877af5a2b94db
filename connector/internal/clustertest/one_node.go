package clustertest

// A cluster of one node, for tests of what a write does to a row.

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/catalog"
	"nyala/connector/internal/node"
	"nyala/ingest"
)

// OneNode is a cluster of one node with the table events.
type OneNode struct{ *Cluster }

// OnOneNode runs a test on a node with the tables and connectors of a definition.
func OnOneNode(t *testing.T, definition string, test func(*testing.T, OneNode)) {
	synctest.Test(t, func(t *testing.T) {
		head, _, _ := strings.Cut(Config, "tables:")
		c := OneNode{NewOf(t, 1, 1, 1, head+definition, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))}
		c.Flush = node.FlushOptions{Bytes: 1 << 20, Age: time.Minute} // the tests choose when to flush
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		test(t, c)
	})
}

// PostRows writes rows, and checks that the status and the response have some texts.
func (c OneNode) PostRows(query, body string, want ...string) string {
	c.T.Helper()
	w := c.Serve(context.Background(), "n1", http.MethodPost, "/api/v1/tables/events/rows?"+strings.ReplaceAll(query, " ", "+"), body)
	got := fmt.Sprint("status ", w.Code, " ", w.Body)
	for _, text := range want {
		if !strings.Contains(got, text) {
			c.T.Errorf("%.80s with %.80s: got %s, want %s", query, body, got, text)
		}
	}
	return got
}

// FlushEvents flushes the tablets of the first range.
func (c OneNode) FlushEvents() {
	c.T.Helper()
	for _, id := range c.EventsTable().Partitions[0].Tablets {
		if w := c.Request("n1", http.MethodPost, fmt.Sprintf("/api/v1/tablets/%d/flush", id)); w.Code != http.StatusOK {
			c.T.Fatal(w.Body)
		}
	}
}

// LoseAnswers makes the node send each entry of direct writes twice, as after a change of the leader.
func (c OneNode) LoseAnswers() {
	server := c.Nodes["n1"].Routes.Writer
	writerOf := server.Writer
	server.Writer = func(view *catalog.Snapshot) ingest.TableWriter {
		w := writerOf(view)
		write := w.Write
		w.Write = func(ctx context.Context, tablet uint64, entry []byte) (ingest.Answer, error) {
			_, _ = write(ctx, tablet, slices.Clone(entry))
			time.Sleep(time.Millisecond) // other requests share the next entry
			return write(ctx, tablet, entry)
		}
		return w
	}
}
