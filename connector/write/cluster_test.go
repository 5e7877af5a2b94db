package write_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/ingest"
	"nyala/store/vfs"
)

// withNodes runs a test on a cluster whose nodes all have the table events.
func withNodes(t *testing.T, nodes int, test func(t *testing.T, c *clustertest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, nodes, nodes, 1)
		c.Net.SetLatency(time.Millisecond, time.Millisecond)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		test(t, c)
	})
}

// startWithTable starts one node without a connector. table has the keys of the table events.
func startWithTable(t *testing.T, table string) *clustertest.Cluster {
	head, _, _ := strings.Cut(clustertest.Config, "tables:")
	config := head + "node: {memory: 512MiB}\ntables: [{name: events, " + table + "}]\n"
	c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092))
	c.Flush = node.FlushOptions{}
	c.StartAll()
	c.AwaitFormat("n1")
	return c
}

func directRow(id int, text string) string {
	return fmt.Sprintf(`{"tenant":0,"id":%d,"text":%q,"kafka_partition":0,"kafka_offset":0}`+"\n", id, text)
}

// awaitTexts waits until the table has these rows, each as id|text, in any order.
func awaitTexts(c *clustertest.Cluster, id string, want ...string) {
	c.T.Helper()
	slices.Sort(want)
	for tries := 0; ; tries++ {
		got, err := c.Table(id, "events", "id", "text")
		slices.Sort(got)
		if err == nil && slices.Equal(got, want) {
			return
		}
		if tries == 120 {
			c.T.Fatalf("got %q %v, want %q", got, err, want)
		}
		time.Sleep(time.Second)
	}
}

// fillDisk leaves the given number of free bytes on a node's disk.
func fillDisk(c *clustertest.Cluster, id string, free int64) {
	c.T.Helper()
	d := c.Disks[id]
	d.SetTotal(1 << 40)
	s, err := vfs.SpaceOf(d, "/")
	if err != nil {
		c.T.Fatal(err)
	}
	d.SetTotal(s.Total - s.Free + free)
}

// oneNode is a cluster of one node with the table events.
type oneNode struct{ *clustertest.Cluster }

func onOneNode(t *testing.T, definition string, test func(*testing.T, oneNode)) {
	synctest.Test(t, func(t *testing.T) {
		head, _, _ := strings.Cut(clustertest.Config, "tables:")
		c := oneNode{clustertest.NewOf(t, 1, 1, 1, head+definition, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))}
		c.Flush = node.FlushOptions{Bytes: 1 << 20, Age: time.Minute} // the tests choose when to flush
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		test(t, c)
	})
}

// post writes rows, and checks that the status and the response have some texts.
func (c oneNode) post(query, body string, want ...string) string {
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

func (c oneNode) flush() {
	c.T.Helper()
	for _, id := range c.EventsTable().Partitions[0].Tablets {
		if w := c.Request("n1", http.MethodPost, fmt.Sprintf("/api/v1/tablets/%d/flush", id)); w.Code != http.StatusOK {
			c.T.Fatal(w.Body)
		}
	}
}

// loseAnswers makes the node send each entry of direct writes twice, as after a leader change.
func (c oneNode) loseAnswers() {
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

// catalogStall is an observer that stops one node's catalog, while its tablets continue.
type catalogStall struct {
	due     atomic.Pointer[func(id string) bool]
	release chan struct{}
}

func (*catalogStall) Started(string, *node.Node) {}

func (s *catalogStall) Reached(id, point string) {
	if due := s.due.Load(); point == "raftlog.applied" && due != nil && (*due)(id) && s.due.Swap(nil) != nil {
		<-s.release
	}
}

// begin stops a follower in an idle cluster, and returns its id. A change of columns or settings
// needs that node, so with pending it stops only once it has seen one begin.
func (s *catalogStall) begin(c *clustertest.Cluster, pending bool) string {
	follower := "n3"
	if c.Nodes[follower].System.Leads() {
		follower = "n2"
	}
	own := c.Nodes[follower].Catalog
	s.due.Store(new(func(id string) bool {
		view := own.Snapshot()
		t, _ := view.Table("events")
		k, _ := view.Connector("app")
		return id == follower && view.WritesHeld != 0 && (!pending || t.Change != nil || k.Coming != nil)
	}))
	_, err := c.Nodes["n1"].System.Commit(c.T.Context(), catalog.HoldWrites{})
	c.Must(err)
	time.Sleep(2 * time.Second)
	return follower
}
