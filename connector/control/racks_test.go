package control_test

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/internal/codes"
	"nyala/raftlog"
)

func awaitTolerance(c *clustertest.Cluster, id, text string) (s api.Status) {
	c.T.Helper()
	c.AwaitThat("the cluster can lose "+text, func() bool {
		s = c.Nodes[id].Cluster.Status(c.T.Context())
		return s.CanLose != nil && s.CanLose.Text == text
	})
	return s
}

func TestLostZone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 6, 3, 1)
		c.SetRacks("aabbcc")
		c.StartAll()
		defer c.StopAll()
		for c.CatalogVoters() == nil {
			time.Sleep(time.Millisecond)
		}
		if got := c.CatalogVoters(); !slices.Equal(got, []string{"n1", "n3", "n5"}) {
			t.Errorf("got the first voters %v", got)
		}
		c.AwaitHealthy("n3")
		c.AwaitMetrics("n3", `cluster_can_lose{unit="zone"} 1`, `cluster_can_lose{unit="node"} 1`)
		c.Kill("n1", 0)
		c.Kill("n2", 0)
		c.Produce(0, 100)
		c.Await("n4", 100)
		awaitTolerance(c, "n3", "no node")
	})
}

// TestRacksSetLater: a running cluster gets two racks, and then a third. The node that gives up its
// vote on the catalog keeps serving.
func TestRacksSetLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithFlushedRows(t, 4, 3)
		defer c.StopAll()
		awaitTolerance(c, "n1", "any one node")
		c.SetRacks("aabb")
		for _, id := range []string{"n4", "n3", "n2", "n1"} {
			c.StartWith(id, c.Disks[id])
			c.AwaitHealthy(id)
		}
		s := awaitTolerance(c, "n1", "any one node, but a lost zone may stop it")
		if !slices.ContainsFunc(s.Problems, func(p api.Problem) bool { return p.Code == codes.TooFewRacks }) {
			t.Errorf("got the problems %+v", s.Problems)
		}
		c.SetRacks("aabc")
		c.StartWith("n4", c.Disks["n4"])
		for range 200 {
			begin := time.Now()
			w := c.Serve(t.Context(), "n2", http.MethodPost, "/api/v1/tables/events/get", `{"keys":[{"tenant":1,"id":1}]}`)
			if w.Code != http.StatusOK || time.Since(begin) > 2*time.Second {
				t.Fatalf("a get: got %d %s after %s", w.Code, w.Body, time.Since(begin))
			}
			time.Sleep(50 * time.Millisecond)
		}
		awaitTolerance(c, "n1", "any one zone")
		if got := c.CatalogVoters(); !slices.Equal(got, []string{"n1", "n3", "n4"}) {
			t.Errorf("got the voters %v", got)
		}
	})
}

// Up to data format 7, the catalog has three voters whatever cluster.replicas is.
func TestUpgradeAddsCatalogVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithThreeVoters(t)
		defer c.StopAll()
		awaitTolerance(c, "n1", "any one node")
		for _, n := range c.Config.Cluster.Nodes {
			c.Stop(n.ID)
			c.EditCatalog(n.ID, func(s *catalog.Snapshot) { s.Format = 7 })
		}
		c.Config.Cluster.Replicas = 5
		c.StartAll()
		awaitTolerance(c, "n1", "any 2 nodes")
		c.Kill("n1", 0)
		c.Kill("n2", 0)
		c.Produce(0, 100)
		c.Await("n5", 100)
	})
}

// A move within a zone gives that zone two of four votes, until the old replica is removed.
func TestMoveHasAnExtraVoterOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 4, 3, 1)
		c.SetRacks("abca")
		c.Net.SetLatency(5*time.Millisecond, 5*time.Millisecond)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n2")
		old := c.Nodes["n1"].Member()
		c.Must(c.CallNode("n2", http.MethodPost, "/api/v1/nodes/n1/drain", nil, nil))
		const step = 5 * time.Millisecond
		exposed := map[raftlog.GroupID]time.Duration{}
		for began := time.Now(); len(c.Nodes["n2"].Catalog.Snapshot().ReplicasOn(old)) > 0; time.Sleep(step) {
			for _, g := range c.Nodes["n2"].Raft.Groups() {
				if votersOf(g) > 3 {
					exposed[g.ID()] += step
				}
			}
			if time.Since(began) > time.Minute {
				t.Fatal("n1 keeps its replicas")
			}
		}
		if len(exposed) == 0 || slices.Max(slices.Collect(maps.Values(exposed))) > 4*step {
			t.Errorf("the groups had four voters for %v, want at most two round trips", exposed)
		}
	})
}

// The catalog has not heard of the fourth voter, so only the tablet's log shows that its quorum is lost.
func TestZoneLostAtTheEndOfAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 4, 3, 1)
		c.SetRacks("abca")
		c.Net.SetLatency(5*time.Millisecond, 5*time.Millisecond)
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 100)
		c.Await("n2", 100)
		c.AwaitHealthy("n2")
		ofTable := func(g *raftlog.Group) bool {
			return slices.Contains(c.EventsTable().Partitions[0].Tablets, catalog.TabletID(g.ID()))
		}
		drained := "n1"
		if !slices.ContainsFunc(c.Nodes["n1"].Raft.Groups(), ofTable) {
			drained = "n4" // it has all of the table's replicas in zone a
		}
		go c.Request("n2", http.MethodPost, "/api/v1/nodes/"+drained+"/drain")
		exposed := func(g *raftlog.Group) bool { return g.IsLeader() && votersOf(g) > 3 && ofTable(g) }
		for began := time.Now(); !slices.ContainsFunc(append(c.Nodes["n2"].Raft.Groups(), c.Nodes["n3"].Raft.Groups()...), exposed); {
			time.Sleep(time.Millisecond)
			if time.Since(began) > time.Minute {
				t.Fatal("no tablet of the table gets a fourth voter")
			}
		}
		c.Isolate("n1", true)
		c.Isolate("n4", true)
		c.Kill("n1", 0)
		c.Kill("n4", 0)
		time.Sleep(30 * time.Second)
		if s := c.Nodes["n2"].Cluster.Status(t.Context()); s.Severity != api.SeverityDown || !strings.Contains(s.Reasons[0], "no quorum") {
			t.Errorf("got %s with %q, want a lost quorum", s.Severity, s.Reasons)
		}
		_, err := c.Recovery("n2", http.MethodPost, "n1", "n4")
		c.Must(err)
		c.Produce(100, 200)
		c.Await("n2", 200)
	})
}

func votersOf(g *raftlog.Group) int {
	return len(slices.DeleteFunc(g.Members(), func(m raftlog.Member) bool { return !m.Voter }))
}
