package routes_test

import (
	"context"
	"crypto/tls"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/access/accessfiles"
	"nyala/connector/internal/clustertest"
	"nyala/raftlog"
	"nyala/store/vfs"
)

// keepProducing produces records until the returned function is called. It returns their number.
func keepProducing(c *clustertest.Cluster) (stop func() int) {
	ctx, cancel := context.WithCancel(c.T.Context())
	var work sync.WaitGroup
	produced := 0
	work.Go(func() {
		for ; ctx.Err() == nil; produced += 20 {
			c.Produce(produced, produced+20)
			time.Sleep(500 * time.Millisecond)
		}
	})
	c.T.Cleanup(work.Wait)
	return func() int { cancel(); work.Wait(); return produced }
}

// TestAccessIsTurnedOnAndTheCAReplacedUnderWrites follows both procedures of docs/operate/security.md. After each
// step, all connections are new, and the cluster is healthy and ingests.
func TestAccessIsTurnedOnAndTheCAReplacedUnderWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		s, ids := c.Secure(clustertest.Unsecured), []string{"n1", "n2", "n3"}
		c.StartAll()
		t.Cleanup(c.StopAll)
		stop := keepProducing(c)
		seen := 0
		step := func(err error) {
			t.Helper()
			c.Must(err)
			time.Sleep(3 * time.Second)
			for i, id := range ids {
				c.Net.Reset(id+":7401", ids[(i+1)%3]+":7401")
			}
			for _, id := range ids {
				c.AwaitHealthy(id)
			}
			rows, err := c.Rows("n1")
			if len(rows) <= seen {
				t.Fatalf("no new rows after %d: %v", seen, err)
			}
			seen = len(rows)
		}
		restart := func(ids ...string) {
			for _, id := range ids {
				c.Must(c.Nodes[id].Stop(t.Context()))
				step(c.TryStart(id))
			}
		}
		c.AwaitHealthy("n1")
		restart("n1")
		c.WantNote("node n1: it would reject node n2")
		restart("n2", "n3")
		c.RequestAs("", "GET "+clustertest.EventRowsPath, withoutTLS).Want(200, "event 1")
		c.WantNote("it would reject writer at GET /api/v1/tables/{table}/rows")
		restart(ids...)
		c.RequestAs("", "GET "+clustertest.EventRowsPath).Want(401, "")
		c.WantNote("")

		old := s.KeyPair(c, "n2")
		step(accessfiles.AddCA(s.Config))
		for _, id := range ids {
			if accessfiles.DropOldCAs(s.Config) == nil {
				t.Fatalf("the CA of %s was dropped", id)
			}
			step(accessfiles.Issue(s.Config, id))
		}
		step(accessfiles.DropOldCAs(s.Config))
		c.WantNote("")
		c.Net.SetLatency(time.Millisecond, time.Millisecond) // the dialler's hello leaves before the rejection arrives
		wantPeerRejected(c, "n2", &tls.Config{Certificates: old}, "tls: ")
		c.Await("n2", stop())
	})
}

// wantPeerRejected dials n1 as a node. A nil config means plain text, and an empty reason no rejection.
func wantPeerRejected(c *clustertest.Cluster, node string, config *tls.Config, reason string) {
	c.T.Helper()
	host := c.Net.Host("stranger:7401")
	log, err := raftlog.Open(raftlog.Options{
		Node: node, Incarnation: "x", Cluster: "test", FS: vfs.NewMem(), Dir: "wal", Listener: host.Listen(),
		Address: func(node string) string { return node + ":7401" },
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := host.Dial(ctx, addr)
			if err != nil || config == nil {
				return conn, err
			}
			config.RootCAs, config.ServerName = c.Security.Roots(), "n1"
			if len(config.Certificates) > 0 { // also if n1 asks for another CA
				config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
					return &config.Certificates[0], nil
				}
			}
			return tls.Client(conn, config), nil
		},
	})
	c.Must(err)
	defer log.Close()
	if _, err = log.Probe(c.T.Context(), "n1"); (err == nil) != (reason == "") || err != nil && !strings.Contains(err.Error(), reason) {
		c.T.Errorf("a peer as %s: got %v, want the rejection %q", node, err, reason)
	}
}

func TestPeersAreKnownByCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartSecured(t, 3)
		c.Net.SetLatency(time.Millisecond, time.Millisecond) // the dialler's hello leaves before the rejection arrives
		s := c.Security
		foreign := c.Secure(clustertest.Enforced)
		c.Security = s
		wantPeerRejected(c, "n2", nil, "requires TLS")
		wantPeerRejected(c, "n2", &tls.Config{}, "certificate required")
		wantPeerRejected(c, "n2", &tls.Config{Certificates: foreign.KeyPair(c, "n2")}, "unknown certificate authority")
		wantPeerRejected(c, "n2", &tls.Config{Certificates: s.KeyPair(c, "n3")}, "not valid for n2")
		wantPeerRejected(c, "n9", &tls.Config{Certificates: s.KeyPair(c, "n3")}, "has not been added")
		wantPeerRejected(c, "n2", &tls.Config{Certificates: s.KeyPair(c, "n2"), MaxVersion: tls.VersionTLS12}, "protocol version")
		wantPeerRejected(c, "n2", &tls.Config{Certificates: s.KeyPair(c, "n2")}, "")

		// An operator runs access init a second time, or forgets the section.
		for remedy, other := range map[string]*clustertest.Security{"all nodes need the same ca_file": foreign, "set enforce: false": nil} {
			c.Kill("n3", 1)
			c.Security = other
			c.Start("n3")
			time.Sleep(5 * time.Second)
			if got := strings.Join(c.Nodes["n1"].Cluster.Status(t.Context()).Reasons, "\n"); !strings.Contains(got, remedy) {
				t.Errorf("got the reasons %q, want %q", got, remedy)
			}
		}
	})
}
