package routes_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"nyala/connector/internal/clustertest"
)

func TestGracefulStopFailsNoPut(t *testing.T) {
	clustertest.WithNodes(t, 3, func(t *testing.T, c *clustertest.Cluster) {
		c.Net.SetLatency(time.Millisecond, 5*time.Millisecond)
		want := c.InsertDuring("events", func(id int64) string { return clustertest.DirectRow(int(id), "a") }, func() {
			time.Sleep(100 * time.Millisecond)
			c.Stop("n1")
		})
		if got, _ := c.Count("n2", 0); got != want || want == 0 {
			t.Errorf("got %d rows, and %d were acknowledged", got, want)
		}
	})
}

func TestStoppingNodeFinishesUpload(t *testing.T) {
	clustertest.WithNodes(t, 3, func(t *testing.T, c *clustertest.Cluster) {
		n := c.Nodes["n1"]
		body, upload := io.Pipe()
		var work sync.WaitGroup
		defer work.Wait()
		work.Go(func() {
			res, err := c.AsAdmin("n1", false).Send(t.Context(), http.MethodPost, "/api/v1/tables/events/rows", nil, "", body)
			if err != nil {
				t.Errorf("the upload has failed: %v", err)
				return
			}
			res.Body.Close()
		})
		io.WriteString(upload, clustertest.DirectRow(1, "a"))
		work.Go(func() {
			defer upload.Close()
			time.Sleep(3 * time.Second)
			if leaders := n.Raft.Stats().Leaders; n.Ready() || leaders > 0 {
				t.Errorf("the stopping node is ready: %v, and has %d leaders", n.Ready(), leaders)
			}
		})
		time.Sleep(100 * time.Millisecond)
		c.Stop("n1")
	})
}

func TestStartingNodeRejectsPutAsUnwritten(t *testing.T) {
	clustertest.WithNodes(t, 3, func(t *testing.T, c *clustertest.Cluster) {
		c.Stop("n1")
		c.Isolate("n1", true)
		c.Start("n1")
		conn, err := c.Net.Host("writer:1").Dial(t.Context(), "n1:7481")
		c.Must(err)
		defer conn.Close()
		row := clustertest.DirectRow(1, strings.Repeat("a", 2<<20))
		_, err = fmt.Fprintf(conn, "POST /api/v1/tables/events/rows HTTP/1.0\r\nContent-Length: %d\r\n\r\n%s", len(row), row)
		if text, _ := io.ReadAll(conn); err != nil || !strings.Contains(string(text), `"not_ready"`) {
			t.Errorf("got %s, %v, want not_ready after the complete body", text, err)
		}
	})
}
