package node_test

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/raftlog"
	"nyala/store/vfs"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// listenAsFormat5 answers handshakes at a node's peer address as a release below data format 6 does:
// with a welcome that has no credentials.
func listenAsFormat5(c *clustertest.Cluster, id string) (stop func()) {
	le, payload := binary.LittleEndian, []byte("\x01\x01\x00\x00\x001\x00\x00\x00\x00") // welcome, incarnation "1", no text
	block := le.AppendUint32(le.AppendUint16([]byte("NYLA\x01\x00"), uint16(len(payload))), crc32.Checksum(payload, castagnoli))
	block = append(block, payload...)
	listener := c.Net.Host(id + ":7401").Listen()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go func() {
				defer conn.Close()
				conn.Write(block)
				io.Copy(io.Discard, conn)
			}()
		}
	}()
	return func() { listener.Close() }
}

// listenAsFormat7 has credentials without a format, like releases 0.3.0 and 0.4.0.
func listenAsFormat7(c *clustertest.Cluster, id string) (stop func()) {
	host := c.Net.Host(id + ":7401")
	log, err := raftlog.Open(raftlog.Options{
		Node: id, Incarnation: "1", Cluster: "test", FS: vfs.NewMem(), Dir: "wal", SegmentBytes: 64 << 10, Logger: c.Logger(),
		Listener: host.Listen(), Dial: host.Dial, Address: func(node string) string { return node + ":7401" },
	})
	c.Must(err)
	return func() { log.Close() }
}

// stoppedAtFormat returns a stopped cluster of three nodes with 100 rows, whose catalogs have the
// format of an older release.
func stoppedAtFormat(t *testing.T, format int) *clustertest.Cluster {
	c := clustertest.New(t, 3, 3, 1)
	c.StartAll()
	c.Produce(0, 100)
	c.Await("n1", 100)
	c.AwaitHealthy("n1")
	for _, id := range []string{"n1", "n2", "n3"} {
		c.Stop(id)
		c.EditCatalog(id, func(s *catalog.Snapshot) { s.Format = format })
	}
	return c
}

// TestTooOldReleaseRejected: a node does not run together with one below catalog.RollingFormat, whichever
// of them starts first, and says what to do. Once the format is raised, it is the old node that
// stays out.
func TestTooOldReleaseRejected(t *testing.T) {
	t.Run("0.2.0", func(t *testing.T) { testTooOldRelease(t, 5, listenAsFormat5) })
	t.Run("0.4.0", func(t *testing.T) { testTooOldRelease(t, 7, listenAsFormat7) })
}

func testTooOldRelease(t *testing.T, format int, listen func(*clustertest.Cluster, string) (stop func())) {
	const want = "the nyala on n3 is too old for a rolling upgrade, which needs data format 10: stop all nodes, then start"
	synctest.Test(t, func(t *testing.T) {
		c := stoppedAtFormat(t, format)
		defer c.StopAll()
		c.Start("n1")
		c.AwaitThat("n1 is admitted while it is alone", c.Nodes["n1"].Admitted)
		stop := listen(c, "n3")
		c.AwaitThat("n1 ends", func() bool { return strings.Contains(fmt.Sprint(c.Nodes["n1"].Broken()), want) })
		c.Stop("n1")

		c.Start("n1")
		c.Start("n2")
		time.Sleep(time.Minute)
		for id, n := range c.Nodes {
			if got := n.Local.NotReady(); !strings.Contains(got, want) || n.Catalog.Snapshot().Format != format {
				t.Fatalf("%s has format %d, and says %q", id, n.Catalog.Snapshot().Format, got)
			}
		}
		stop() // the waiting nodes continue without a restart
		c.Produce(100, 200)
		c.Await("n1", 200)

		defer listen(c, "n3")()
		c.Stop("n1")
		c.Start("n1")
		c.AwaitStatusText(false, "an older nyala runs on n3, and the cluster has been upgraded")
		c.Produce(200, 300)
		c.Await("n1", 300)
		for id, n := range c.Nodes {
			if err := n.Broken(); err != nil {
				t.Errorf("%s: %v", id, err)
			}
		}
	})
}

// formatWatcher fails the test if a node starts its work before its catalog is raised.
type formatWatcher struct{ t *testing.T }

func (w formatWatcher) Reached(string, string) {}

func (w formatWatcher) Started(id string, n *node.Node) {
	go func() {
		select {
		case <-n.Registered():
			if f := n.Catalog.Snapshot().Format; f < catalog.RollingFormat {
				w.t.Errorf("%s starts its work at format %d", id, f)
			}
		case <-w.t.Context().Done():
		}
	}()
}

// TestNodeWaitsForTheFormat starts the data of an older release. A write waits for the raise, which
// needs only a quorum.
func TestNodeWaitsForTheFormat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := stoppedAtFormat(t, 5)
		defer c.StopAll()
		c.Observers = append(c.Observers, formatWatcher{t})
		c.Start("n1")
		const query = "source=test&sequence=1&op=insert" // the key exists, so the rows stay those of Kafka
		if got := c.Post("n1", query, clustertest.DirectRow(7, "early")).Error; got.Code != "no_quorum" {
			t.Errorf("without a quorum, a write got %+v", got)
		}
		answer := make(chan clustertest.Posted)
		go func() { answer <- c.Post("n1", query, clustertest.DirectRow(7, "early")) }()
		synctest.Wait()
		c.Start("n2")
		if got := <-answer; got.Error.Code != "" {
			t.Errorf("with a quorum, a write got %+v", got.Error)
		}
		c.Start("n3")
		c.Produce(100, 200)
		c.Await("n3", 200)
		c.AwaitHealthy("n1")
	})
}

// A recovery is the only way to a quorum here, so it cannot wait for the format.
func TestRecoveryOfAnOlderFormat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := stoppedAtFormat(t, 5)
		defer c.StopAll()
		c.Start("n1")
		time.Sleep(time.Minute)
		if _, err := c.Recovery("n1", http.MethodPost, "n2", "n3"); err != nil {
			t.Fatal(err)
		}
		c.Produce(100, 200)
		c.Await("n1", 200)
	})
}
