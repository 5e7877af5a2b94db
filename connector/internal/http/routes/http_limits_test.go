package routes_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/http/conns"
	"nyala/connector/internal/http/routes"
	"nyala/connector/internal/job/replay"
	"nyala/store/vfs"
)

// smallNode starts one node of 64 MiB whose table is larger than the buffers of a connection.
func smallNode(t *testing.T) *clustertest.Cluster {
	c := clustertest.New(t, 1, 1, 1)
	c.Config.Node.MemoryBytes = 64 << 20
	c.StartAll()
	c.AwaitHealthy("n1")
	var body strings.Builder
	for id := range 2000 {
		fmt.Fprintf(&body, `{"tenant":1,"id":%d,"kafka_partition":0,"kafka_offset":0,"text":"`, id)
		for range 128 {
			fmt.Fprintf(&body, "%016x", c.Rand.Uint64())
		}
		body.WriteString("\"}\n")
	}
	c.PostUntilAnswered("n1", "source=test&sequence=1", body.String())
	return c
}

// sendRaw sends text to n1 on a new connection, and reads nothing.
func sendRaw(c *clustertest.Cluster, format string, args ...any) net.Conn {
	conn, err := c.Net.Host("outsider").Dial(c.T.Context(), "n1:7481")
	if err != nil {
		c.T.Fatal(err)
	}
	c.T.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, format, args...)
	return conn
}

func sendGet(c *clustertest.Cluster, path string) net.Conn {
	return sendRaw(c, "GET %s HTTP/1.1\r\nHost: n1\r\n\r\n", path)
}

// answerOn reads a response to its end. The status is 0 if it is late or truncated.
func answerOn(conn net.Conn, within time.Duration) (status int, body string) {
	conn.SetReadDeadline(time.Now().Add(within))
	res, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0, err.Error()
	}
	text, err := io.ReadAll(res.Body)
	if err != nil {
		return 0, err.Error()
	}
	return res.StatusCode, string(text)
}

func TestStalledReadersHoldBoundedMemoryForABoundedTime(t *testing.T) {
	if testing.Short() {
		t.Skip("stalls 40 readers in each format")
	}
	synctest.Test(t, func(t *testing.T) {
		c := smallNode(t)
		defer c.StopAll()
		n := c.Nodes["n1"]
		for _, query := range []string{"format=ndjson", "format=csv", "format=arrow", "format=parquet", "format=batches", "order=key"} {
			var readers []net.Conn
			for range 40 {
				readers = append(readers, sendGet(c, clustertest.EventRowsPath+"?"+query))
			}
			time.Sleep(5 * time.Second)
			if lent, limit := n.Tablets.Budget().Usage().Lent, n.Tablets.Budget().Limit(); lent == 0 || lent > limit/2 {
				t.Fatalf("%s: readers hold %d of %d bytes", query, lent, limit)
			}
			if reads := n.Cluster.Status(t.Context()).Nodes[0].Reads; !strings.Contains(reads, "scans wait for memory") {
				t.Errorf("%s: the status says %q of reads", query, reads)
			}
			for _, path := range []string{
				clustertest.EventRowsPath + "?count=true", clustertest.EventRowsPath + "?where=tenant=1&where=id=7",
				clustertest.EventRowsPath + "?order=key&limit=1",
				"/api/v1/tables/events/snapshot", "/iceberg/v1/namespaces/main/tables/events",
			} {
				if status, body := answerOn(sendGet(c, path), 2*time.Second); status != http.StatusOK {
					t.Errorf("%s: %s is blocked: %d %.200s", query, path, status, body)
				}
			}
			if rows, err := c.Table("n1", "events", "id"); err != nil || len(rows) != 2000 {
				t.Errorf("%s: the node's own read is blocked: %v", query, err)
			}
			time.Sleep(2*conns.StallTimeout + 5*time.Second) // for the running reads, and for the queued ones
			if lent := n.Tablets.Budget().Usage().Lent; lent > 1<<20 {
				t.Fatalf("%s: stalled readers still hold %d bytes", query, lent)
			}
			busy := 0
			for _, conn := range readers {
				if status, body := answerOn(conn, time.Second); status == http.StatusServiceUnavailable &&
					strings.Contains(body, `"busy"`) {
					busy++
				} else if status != 0 {
					t.Errorf("%s: a stalled reader got the status %d", query, status)
				}
			}
			if busy == 0 {
				t.Errorf("%s: no reader was rejected", query)
			}
		}
	})
}

func TestEnginesWaitForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := smallNode(t)
		defer c.StopAll()
		time.Sleep(2 * time.Second)
		list := strings.TrimPrefix(c.LoadLive("n1", "events", 2000).List, "s3:/")
		release, err := c.Nodes["n1"].Reader.Admit(t.Context(), 64<<20)
		if err != nil {
			t.Fatal(err)
		}
		for path, want := range map[string]string{
			list: "<Code>SlowDown</Code>", "/iceberg/v1/namespaces/main/tables/events": "ServiceUnavailableException",
			"/api/v1/tables/events/snapshot": `"busy"`,
			clustertest.EventRowsPath + "?where=id+in+(" + strings.Repeat("1,", 4000) + "1)": `"busy"`,
		} {
			if status, body := answerOn(sendGet(c, path), time.Minute); status != http.StatusServiceUnavailable ||
				!strings.Contains(body, want) {
				t.Errorf("%.60s: got %d %.200q, want 503 and %s", path, status, body, want)
			}
		}
		waiting := sendGet(c, list)
		time.AfterFunc(10*time.Second, release)
		if status, body := answerOn(waiting, time.Minute); status != http.StatusOK {
			t.Errorf("after the wait: got %d %s", status, body)
		}
	})
}

func TestRepeatedColumnsAreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		for query, want := range map[string]int{
			"columns=id,id": 400, "columns=id&columns=ID&format=csv": 400, "columns=id,id&format=arrow": 400,
			"columns=id,id&format=parquet":    400,
			"columns=id,id,id&format=batches": 400, "columns=id,text,id&format=batches": 200, // as nyala scan --newest requests
		} {
			if status, body := answerOn(sendGet(c, clustertest.EventRowsPath+"?"+query), time.Second); status != want {
				t.Errorf("%s: got %d %q, want %d", query, status, body, want)
			}
		}
	})
}

func TestStalledUploadsBlockNoWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.Config.Node.MemoryBytes = 64 << 20 // one slot, and 4 MiB for bodies
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		const row = `{"tenant":1,"id":1,"kafka_partition":0,"kafka_offset":0,"text":"%s"}`
		const head = "POST " + clustertest.EventRowsPath + "?source=s%d&sequence=1 HTTP/1.1\r\nHost: n1\r\nContent-Length: %d\r\n\r\n%s"
		write := func(source, bytes int) net.Conn {
			body := fmt.Sprintf(row, strings.Repeat("x", bytes))
			return sendRaw(c, head, source, len(body), body)
		}
		var stalled []net.Conn
		for i := range 8 {
			stalled = append(stalled, sendRaw(c, head, i, 16<<20, strings.Repeat(" ", i*50_000)))
		}
		time.Sleep(time.Second)
		began := time.Now()
		if status, body := answerOn(write(10, 5<<20), time.Minute); status != http.StatusOK || time.Since(began) > 10*time.Second {
			t.Fatalf("a large write beside stalled uploads: got %d %s after %s", status, body, time.Since(began))
		}
		stalled = append(stalled, sendRaw(c, head, 11, 16<<20, strings.Repeat(" ", 6<<20))) // takes all memory for bodies
		time.Sleep(time.Second)
		if status, body := answerOn(write(12, 10), 2*time.Second); status != http.StatusOK {
			t.Errorf("a small write beside stalled uploads: got %d %s", status, body)
		}
		waiting := write(13, 100_000)
		if status, _ := answerOn(waiting, 2*time.Second); status != 0 {
			t.Errorf("got %d for a body that exceeds the free memory", status)
		}
		if status, body := answerOn(waiting, conns.StallTimeout); status != http.StatusOK {
			t.Errorf("after the stalled uploads have timed out: got %d %s", status, body)
		}
		for _, conn := range stalled {
			if status, body := answerOn(conn, conns.StallTimeout); status != http.StatusBadRequest {
				t.Errorf("a stalled upload: got %d %s", status, body)
			}
		}
		time.Sleep(time.Second) // net/http lingers before it closes a connection with an unread body
	})
}

func TestIdleConnectionsAreBoundedAndClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.Config.Node.MemoryBytes = 64 << 20
		c.StartAll()
		defer c.StopAll()
		limit := routes.UserConnections(c.Config.Node.MemoryBytes)
		var idle []net.Conn
		for range limit + 20 {
			conn := sendGet(c, "/health")
			if status, body := answerOn(conn, time.Second); status != http.StatusOK {
				t.Fatalf("beside %d idle connections: got %d %s", len(idle), status, body)
			}
			idle = append(idle, conn)
		}
		open := func() (n int) {
			for _, conn := range idle {
				conn.SetReadDeadline(time.Now().Add(time.Millisecond))
				if _, err := conn.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
					n++
				}
			}
			return n
		}
		if n := open(); n != limit || limit > vfs.FileLimit()/4 {
			t.Errorf("%d connections are open, want %d", n, limit)
		}
		time.Sleep(conns.IdleTimeout)
		if n := open(); n != 0 {
			t.Errorf("%d idle connections are still open", n)
		}
	})
}

func TestOtherSitesChangeNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		ask := func(route, header string) (int, string) {
			return answerOn(sendRaw(c, "%s HTTP/1.1\r\nHost: n1\r\n%s\r\n\r\n", route, header), time.Minute)
		}
		for _, header := range []string{"Sec-Fetch-Site: cross-site", "Sec-Fetch-Site: same-site", "Origin: http://site.invalid"} {
			for _, route := range []string{
				"POST " + clustertest.EventRowsPath, "POST /api/v1/tablets/5/flush", "POST /api/v1/tablets/5/compact",
				"POST /api/v1/dead-letters/replay",
				"POST /api/v1/nodes/n1/drain", "POST /api/v1/nodes/n1/undrain", "POST /api/v1/nodes/n1/replace", "POST /api/v1/exports",
				"POST /api/v1/nodes/n1/add", "POST /api/v1/recovery", "DELETE /api/v1/nodes/n1", "DELETE /api/v1/tables/events",
			} {
				if status, body := ask(route, header); status != http.StatusForbidden || !strings.Contains(body, "from_browser") {
					t.Errorf("%s with %s: got %d %s, want 403", route, header, status, body)
				}
			}
			if status, body := ask("GET /api/v1/status", header); status != http.StatusOK {
				t.Errorf("a link from another site: got %d %s", status, body)
			}
		}
	})
}

// A scan that stalls for a while, as on a starved CPU, is awaited if no replica does better.
func TestReadWaitsForTheLastReplica(t *testing.T) {
	for _, replicas := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.New(t, 3, replicas, 1)
			c.StartAll()
			defer c.StopAll()
			c.Produce(0, 200)
			c.Await("n1", 200)
			for _, n := range c.Nodes {
				if err := n.Checkpoint(context.Background()); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(5 * time.Second)
			for _, id := range []string{"n1", "n2", "n3"} { // with one replica, some tablets are local and some are not
				resume := make(chan struct{})
				time.AfterFunc(14*time.Second, func() { close(resume) })
				for _, d := range c.Disks {
					d.Add(vfs.Rule{Op: vfs.OpRead, Path: "*.parquet", Hang: resume})
				}
				if rows, err := c.Rows(id); err != nil || len(rows) != 200 {
					t.Errorf("%d replicas, node %s: got %d rows, %v, want the read to wait", replicas, id, len(rows), err)
				}
				<-resume
				for _, d := range c.Disks {
					d.Heal()
				}
			}
		})
	}
}

func TestReplaysAndVerificationsWaitThenAreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		defer c.StopAll()
		c.ProduceValues("not json")
		time.Sleep(10 * time.Second)
		n := c.Nodes["n1"]
		if err := n.Checkpoint(t.Context()); err != nil {
			t.Fatal(err)
		}
		resume := make(chan struct{})
		defer close(resume)
		c.Disks["n1"].Add(vfs.Rule{Op: vfs.OpRead, Path: "*.parquet", Hang: resume})
		var last net.Conn
		for range replay.RequestsMax + 1 {
			last = sendRaw(c, "POST /api/v1/dead-letters/replay?dry_run=true HTTP/1.1\r\nHost: n1\r\n\r\n")
			time.Sleep(time.Second)
		}
		if status, body := answerOn(last, time.Minute); status != http.StatusServiceUnavailable ||
			!strings.Contains(body, "other replays") {
			t.Errorf("one replay too many: got %d %s", status, body)
		}
		budget := n.Tablets.Budget()
		if err := budget.Acquire(t.Context(), budget.Limit()); err != nil {
			t.Fatal(err)
		}
		defer budget.Release(budget.Limit())
		if status, body := answerOn(sendGet(c, "/api/v1/tables/events/verify"), time.Minute); !strings.Contains(body, `"busy"`) {
			t.Errorf("a verification without memory: got %d %s", status, body)
		}
	})
}
