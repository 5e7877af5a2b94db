package directory_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/internal/wait"
)

// site is a cluster of n1 to n3 with 100 rows. The machines n4 to n6 are in no file but their own.
type site struct{ *clustertest.Cluster }

const plain, secure = false, true

func withSite(t *testing.T, tls bool, test func(site)) {
	synctest.Test(t, func(t *testing.T) {
		c := site{clustertest.New(t, 6, 3, 1)}
		c.Seeds, c.DNS = 3, &clustertest.DNS{}
		if tls {
			c.Secure(clustertest.Enforced)
		}
		defer c.StopAll()
		for _, id := range c.IDs()[:3] {
			c.Start(id)
		}
		c.Produce(0, 100)
		c.Await("n1", 100)
		c.AwaitHealthy("n1")
		test(c)
	})
}

func machine(id string) configs.ClusterNode {
	return configs.ClusterNode{ID: id, Peer: id + ":7401", HTTP: id + ":7481", Data: "data/" + id}
}

// file returns the configuration with other nodes.
func (c site) file(ids ...string) *configs.Config {
	file := *c.Config
	file.Cluster.Nodes = nil
	for _, id := range ids {
		file.Cluster.Nodes = append(file.Cluster.Nodes, machine(id))
	}
	return &file
}

func (c site) join(ids ...string) {
	c.T.Helper()
	for _, id := range ids {
		c.Must(c.Add("n1", machine(id)))
		c.Start(id)
	}
	c.awaitReady(ids...)
}

func (c site) awaitReady(ids ...string) {
	c.T.Helper()
	for _, id := range ids {
		for end := time.Now().Add(time.Minute); !c.Nodes[id].Ready(); time.Sleep(100 * time.Millisecond) {
			if time.Now().After(end) {
				c.T.Fatalf("%s is not ready: %s", id, c.Nodes[id].Local.NotReady())
			}
		}
	}
}

func (c site) wantHeld(id, why string) {
	c.T.Helper()
	time.Sleep(8 * time.Second)
	if got := c.Nodes[id].Local.NotReady(); !strings.Contains(got, why) {
		c.T.Errorf("%s: got %q, want %q", id, got, why)
	}
}

func (c site) drain(via, id string) {
	c.T.Helper()
	c.Must(c.CallNode(via, http.MethodPost, "/api/v1/nodes/"+id+"/drain", nil, nil))
	c.AwaitThat(id+" is empty", func() bool {
		view := c.Nodes[via].Catalog.Snapshot()
		n, _ := view.Node(id)
		return len(view.ReplicasOn(n.Member())) == 0
	})
}

func (c site) remove(via, id string) {
	c.T.Helper()
	c.Must(c.CallNode(via, http.MethodDelete, "/api/v1/nodes/"+id, nil, nil))
}

// wantQuiet expects a healthy status without warnings.
func (c site) wantQuiet(id string, nodes int) (s api.Status) {
	c.T.Helper()
	for range 60 {
		s = c.AwaitHealthy(id)
		if len(s.Nodes) == nodes && len(s.Warnings) == 0 {
			return s
		}
		time.Sleep(time.Second)
	}
	c.T.Fatalf("%s: got %d nodes and %q, want %d and no warning", id, len(s.Nodes), s.Warnings, nodes)
	return s
}

// repeat calls f five times a second. stop returns the number of calls.
func repeat(f func(i int)) (stop func() int) {
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	calls := 0
	done.Go(func() {
		for ; wait.Sleep(ctx, 200*time.Millisecond); calls++ {
			f(calls)
		}
	})
	return func() int {
		cancel()
		done.Wait()
		return calls
	}
}

// keepGetting fails the test if a get on a node fails.
func (c site) keepGetting(id string) (stop func() int) {
	return repeat(func(i int) {
		var out api.GetResponse
		in := api.GetRequest{Keys: []map[string]any{{"tenant": i % 7, "id": i % 7}}}
		if err := c.CallNode(id, http.MethodPost, "/api/v1/tables/events/get", in, &out); err != nil || out.Rows[0] == nil {
			c.T.Errorf("get on %s: got %v, %v", id, out, err)
		}
	})
}

func TestGrowsAndShrinksUnderLoad(t *testing.T) {
	withSite(t, plain, func(c site) {
		c.Net.SetLatency(0, 2*time.Millisecond)
		stopProducing := repeat(func(i int) { c.Produce(100+4*i, 104+4*i) })
		defer stopProducing()
		stopGetting := map[string]func() int{}
		for _, id := range c.IDs() {
			if c.Nodes[id] == nil {
				c.join(id)
			}
			stopGetting[id] = c.keepGetting(id)
			defer stopGetting[id]()
		}
		c.AwaitThat("all nodes have replicas", func() bool {
			return !slices.ContainsFunc(c.wantQuiet("n2", 6).Nodes, func(n api.Node) bool { return n.Placed == 0 || n.Joining > 0 })
		})
		for _, id := range []string{"n6", "n1", "n5"} {
			c.drain("n2", id)
			stopGetting[id]()
			c.remove("n2", id)
			c.AwaitThat(id+" exits", func() bool { return errors.Is(c.Nodes[id].Err(), node.ErrRemoved) })
			c.Kill(id, 1)
		}
		c.Await("n4", 100+4*stopProducing())
		c.wantQuiet("n4", 3)
		if c.Starts != 6 {
			c.T.Errorf("got %d starts, want one for each node", c.Starts)
		}
	})
}

// With TLS, a node rejects a leader that it does not know, and so cannot learn of it from the log.
func TestNodesLearnOfALeaderThatTheirFilesLack(t *testing.T) {
	withSite(t, secure, func(c site) {
		c.Stop("n3")
		c.join("n4", "n5")
		c.drain("n1", "n2")
		c.Must(c.CallNode("n1", http.MethodPost, "/api/v1/nodes/n1/drain", nil, nil))
		c.AwaitThat("a new node leads", func() bool { return c.Nodes["n4"].System.Leads() || c.Nodes["n5"].System.Leads() })
		c.Start("n3")
		c.awaitReady("n3")
		c.join("n6")
		c.Await("n6", 100)
	})
}

func TestAddedNodesFormAQuorumAfterAPowerCut(t *testing.T) {
	withSite(t, secure, func(c site) {
		c.join("n4")
		c.drain("n1", "n3")
		for _, id := range c.IDs()[:4] {
			c.Kill(id, 0)
		}
		c.Start("n1")
		if c.Nodes["n1"].Directory.Address("n4") == "" {
			c.T.Error("n1 has forgotten n4")
		}
		c.Start("n4")
		c.Await("n1", 100)
	})
}

func TestLostNodeIsReplacedAfterAReload(t *testing.T) {
	withSite(t, plain, func(c site) {
		c.Kill("n3", 0)
		lost := time.Now()
		c.Reload(c.file("n1", "n2", "n3", "n4"), "n1")
		c.Start("n4")
		c.awaitReady("n4")
		c.drain("n4", "n3")
		c.remove("n4", "n3")
		if took := time.Since(lost); took > c.Config.Cluster.RepairAfter/2 {
			c.T.Errorf("the removal took %s", took)
		}
		c.wantQuiet("n2", 3)

		file := c.file("n1", "n2", "n4")
		file.Cluster.Nodes[0].HTTP = "n1:80"
		c.Reload(file, "n1")
		c.WantWarning("n1", "the change of cluster.nodes takes effect only after a restart")
		if err := c.Nodes["n1"].Reload(func() (*configs.Config, error) { return c.file("n2"), nil }); err == nil {
			c.T.Error("a file without the node was accepted")
		}
	})
}

func TestNodeWaitsUntilItIsAdded(t *testing.T) {
	for _, tls := range []bool{plain, secure} {
		withSite(t, tls, func(c site) {
			c.Start("n4")
			c.wantHeld("n4", "run nyala node add")
			if w := c.Request("n4", http.MethodGet, "/api/v1/tables/events/rows"); w.Code != http.StatusServiceUnavailable {
				c.T.Errorf("a read before the node has a catalog: got %d %s", w.Code, w.Body)
			}
			n4 := machine("n4")
			n4.Rack = "b"
			c.Must(c.Add("n2", n4))
			c.awaitReady("n4")
			c.StartWith("n4", c.Disks["n4"])
			if rack := c.AwaitHealthy("n1").Nodes[3].Rack; rack != "b" {
				c.T.Errorf("got the rack %q", rack)
			}

			c.drain("n1", "n4")
			c.remove("n1", "n4")
			c.StartWith("n4", c.Disks["n5"]) // which is empty
			c.wantHeld("n4", "run nyala node add")
			c.Must(c.Add("n2", n4))
			c.awaitReady("n4")
		})
	}
}

func TestMistakenAdditions(t *testing.T) {
	withSite(t, plain, func(c site) {
		add := func(id, peer, rack string) error {
			return c.Add("n1", configs.ClusterNode{ID: id, Peer: peer, HTTP: ":7481", Rack: rack})
		}
		clustertest.WantRemote(c.T, add("n4", "n4", ""), "bad_request", "peer: ")
		clustertest.WantRemote(c.T, add("4", "n4:7401", ""), "bad_request", "id: ")
		clustertest.WantRemote(c.T, add("n4", "n4:7401", strings.Repeat("a", 300)), "bad_request", "rack: ")
		clustertest.WantRemote(c.T, add("n4", "n2:7401", ""), "node_exists", "the peer address of n2")
		clustertest.WantRemote(c.T, add("n2", "n4:7401", ""), "node_exists", "edit the files")
		for _, id := range c.IDs()[3:] {
			c.Must(add(id, id+":7401", "a"))
		}
		_, err := c.Nodes["n1"].System.Propose(c.T.Context(), catalog.AddNode{Name: "n7", Peer: "n6:7401", HTTP: ":7481"})
		if !strings.Contains(fmt.Sprint(err), "the peer address of n6") {
			c.T.Errorf("a concurrent addition: got %v", err)
		}
		c.AwaitStatusText(true, "nyala node remove n6")
		c.Reload(clustertest.Extended(c.file("n1", "n2", "n3")), "n1", "n2", "n3")
		c.AwaitRevision(2) // although only half of the nodes run

		c.Configs["n4"] = clustertest.Extended(c.file("n1", "n2", "n3", "n4"))
		c.Configs["n4"].Cluster.Nodes[3].Rack = "b"
		c.Start("n4")
		c.wantHeld("n4", `was added with peer n4:7401 and rack "a"`)
		c.Stop("n4")
		for _, id := range c.IDs()[3:] {
			c.remove("n2", id)
		}
		c.wantQuiet("n1", 3)
	})
}

func TestNodesChangeTheirAddresses(t *testing.T) {
	withSite(t, plain, func(c site) {
		c.join("n4")
		c.Configs["n4"] = c.file("n1", "n2", "n3", "n4")
		moved := &c.Configs["n4"].Cluster.Nodes[3]
		moved.Peer, moved.HTTP = "n4:7402", "n4:7482"
		clustertest.WantRemote(c.T, c.Add("n1", *moved), "node_exists", "is running at n4:7401")
		c.StartWith("n4", c.Disks["n4"])
		c.wantHeld("n4", "nyala node add changes the address")
		c.Must(c.Add("n1", *moved))
		c.wantQuiet("n1", 4)

		c.Configs["n3"] = c.file("n1", "n2", "n3", "n4")
		c.Configs["n3"].Cluster.Nodes[2].Peer, c.Configs["n3"].Cluster.Nodes[3] = "n3:7402", *moved
		c.StartWith("n3", c.Disks["n3"])
		c.Reload(c.Configs["n3"], "n1", "n2", "n4")
		c.wantQuiet("n1", 4)
	})
}

func TestJoiningNodesCreateNoCluster(t *testing.T) {
	withSite(t, plain, func(c site) {
		c.Must(errors.Join(c.Add("n1", machine("n4")), c.Add("n1", machine("n5")), c.Add("n1", machine("n6"))))
		for _, id := range c.IDs()[:3] {
			c.Stop(id)
		}
		c.Configs["n4"], c.Configs["n5"] = c.file("n4", "n1", "n2"), c.file("n5", "n6")
		for _, id := range c.IDs()[3:] {
			c.Start(id)
		}
		c.wantHeld("n4", "waiting for node n1")
		if w := c.Request("n4", http.MethodGet, "/api/v1/tables/events/rows"); w.Code != http.StatusServiceUnavailable {
			c.T.Errorf("a read before the node has a system group: got %d %s", w.Code, w.Body)
		}
		c.wantHeld("n5", "n6 is waiting for n1")
		for _, id := range c.IDs()[:3] {
			c.Start(id)
		}
		c.Await("n4", 100)
		c.Await("n5", 100)
	})
}

func TestDefinitionMayUseAddedNodes(t *testing.T) {
	withSite(t, plain, func(c site) {
		c.join("n4", "n5")
		text := "tables: [{name: wide, replicas: 5, columns: [{name: id, type: int64}], primary_key: [id], hash: {buckets: 1}}]"
		c.Apply(api.ApplyRequest{Submission: configs.Submission{Text: text, Add: true}})
	})
}

func TestShortListOfSeedsDropsNoReplicas(t *testing.T) {
	withSite(t, plain, func(c site) {
		for id := range c.Nodes {
			file := c.file(id)
			file.Cluster.Replicas = 1 // the default of such a file
			c.Reload(file, id)
		}
		time.Sleep(15 * time.Second)
		c.WantWarning("n1", "it keeps 3 replicas")
		c.WantWarning("n1", "lists no other node of the cluster")

		file := c.file("n1", "n2", "n3")
		file.Cluster.Replicas = 1
		c.Reload(file, "n1", "n2", "n3")
		c.AwaitThat("a complete list lowers the count", func() bool { return c.EventsTable().Replicas == 1 })
	})
}

func TestSuccessorAtTheSameAddressGetsNoRequestsOfTheLostNode(t *testing.T) {
	withSite(t, plain, func(c site) {
		c.Kill("n3", 0)
		c.Configs["n4"] = c.file("n1", "n2", "n4")
		c.Configs["n4"].Cluster.Nodes[2].Peer = "n3:7401"
		c.Reload(c.Configs["n4"], "n1", "n2")
		c.Start("n4")
		c.awaitReady("n4")
		if body, err := c.Nodes["n1"].Peers.Stream(c.T.Context(), "n3", "/internal/v1/local"); err == nil {
			body.Close()
			c.T.Error("n4 has answered for n3")
		}
		c.drain("n1", "n3")
		c.remove("n1", "n3")
		c.wantQuiet("n1", 3)
	})
}
