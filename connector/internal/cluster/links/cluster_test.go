package links_test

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

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/internal/codes"
	"nyala/store/vfs"
)

// bound is the time within which a node with a lasting fault must have given up its work.
const bound = 30 * time.Second

type cluster struct {
	*clustertest.Cluster
	rows int
}

// run tests a cluster of three nodes and three brokers, in which each node leads and reads.
func run(t *testing.T, test func(t *testing.T, c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{Cluster: clustertest.NewOf(t, 3, 3, 1, clustertest.Config,
			kfake.NumBrokers(3), kfake.Ports(9092, 9093, 9094), kfake.SeedTopics(3, "app"))}
		c.Config.Cluster.Disks = map[string][]string{"n2": {"disk"}}
		c.Net.SetLatency(time.Millisecond, time.Millisecond)
		c.AllowVault()
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		time.Sleep(25 * time.Second) // no node is new
		for _, id := range c.IDs() {
			c.awaitWork(id)
		}
		test(t, c)
	})
}

func (c *cluster) status(id string) api.Status { return c.Nodes[id].Cluster.Status(c.T.Context()) }

func (c *cluster) work(id string) (leaders, partitions int) {
	return c.Nodes[id].Raft.Stats().Leaders, len(c.Nodes[id].Connectors.Statuses()["app"].Partitions)
}

// awaitWork waits until a node is ready, leads and reads, and returns how long that took.
func (c *cluster) awaitWork(id string) time.Duration {
	c.T.Helper()
	began := time.Now()
	c.AwaitThat(id+" has work", func() bool {
		leaders, partitions := c.work(id)
		return leaders > 0 && partitions > 0 && c.Nodes[id].Ready()
	})
	return time.Since(began)
}

// wantServes requires that puts, reads and records from Kafka work at once on some nodes.
func (c *cluster) wantServes(ids ...string) {
	c.T.Helper()
	for _, id := range ids {
		ctx, cancel := context.WithTimeout(c.T.Context(), time.Second)
		var body strings.Builder
		for range 10 {
			fmt.Fprintf(&body, `{"tenant":9,"id":%d,"kafka_partition":99,"kafka_offset":%[1]d}`+"\n", c.rows)
			c.rows++
		}
		put := c.Serve(ctx, id, http.MethodPost, "/api/v1/tables/events/rows", body.String())
		c.Produce(c.rows, c.rows+9)
		c.rows += 9
		time.Sleep(500 * time.Millisecond)
		got := c.Serve(ctx, id, http.MethodGet, "/api/v1/tables/events/rows", "").Body.String()
		cancel()
		if rows := strings.Count(got, "\n"); put.Code != http.StatusOK || rows != c.rows || !c.Nodes[id].Ready() {
			c.T.Fatalf("%s does not serve: put %d, %d of %d rows, %q", id, put.Code, rows, c.rows, c.status(id).Reasons)
		}
	}
}

// wantQuarantined requires that one node has given up its work, that the others serve, and that every
// node's status has that as its only reason.
func (c *cluster) wantQuarantined(id, code, text string) {
	c.T.Helper()
	if leaders, partitions := c.work(id); leaders+partitions > 0 || c.Request(id, http.MethodGet, "/ready").Code == http.StatusOK {
		c.T.Fatalf("%s is not quarantined: %d leaders, %d partitions, %q", id, leaders, partitions, c.status(id).Reasons)
	}
	c.wantServes(c.Nodes[id].Directory.Others()...)
	for _, asked := range c.IDs() {
		s := c.status(asked)
		if len(s.Reasons) != 1 || s.Problems[0].Code != code || s.Severity != api.SeverityDegraded ||
			!strings.Contains(s.Reasons[0], "node "+id+" is quarantined, because "+text) {
			c.T.Errorf("status of %s: got %s with %q, want only %q", asked, s.Severity, s.Reasons, text)
		}
	}
	if got := c.Metric(id, "nyala_node_withdrawn"); got != 1 {
		c.T.Errorf("nyala_node_withdrawn is %v, want 1", got)
	}
}

func (c *cluster) elections() (sum float64) {
	for id := range c.Nodes {
		sum += c.Metric(id, "nyala_raft_elections_total")
	}
	return sum
}

func TestCutLinkQuarantinesOneEnd(t *testing.T) {
	for _, link := range [][2]string{{"n2", "n3"}, {"n1", "n2"}} { // n1 leads the catalog
		t.Run(link[0]+"-"+link[1], func(t *testing.T) {
			run(t, func(t *testing.T, c *cluster) {
				c.Cut(link[0], link[1], true)
				c.Produce(0, 30) // these get stuck
				c.rows = 30
				time.Sleep(bound)
				c.wantQuarantined(link[1], codes.BrokenLink, "its link to "+link[0]+" is broken")
				if got := c.status("n1").BrokenLinks; len(got) != 2 || got[0].From != link[0] || got[0].To != link[1] {
					t.Errorf("got the broken links %v", got)
				}
				if s := c.status("n1"); s.UnderReplicated == 0 || s.UnderReplicated == len(s.Tablets) {
					t.Errorf("%d tablets are under-replicated, want those that %s leads", s.UnderReplicated, link[0])
				}
				if up, trip := c.Metric("n2", "nyala_peer_up"), c.Metric("n2", "nyala_peer_round_trip_seconds"); up != 1 || trip != 0.002 {
					t.Errorf("n2 has %v peers up, with a round trip of %v s, want 1 and 0.002", up, trip)
				}
				before := c.elections()
				time.Sleep(bound)
				if more := c.elections() - before; more > 0 {
					t.Errorf("%v more elections", more)
				}
				c.Cut(link[0], link[1], false)
				if took := c.awaitWork(link[1]); took > 15*time.Second {
					t.Errorf("its work returned after %s", took)
				}
				c.AwaitHealthy("n1")
			})
		})
	}
}

func TestLossyNodeIsQuarantined(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		lose := func(share float64) {
			c.LosePackets("n1", "n2", share) // n1 leads the catalog
			c.LosePackets("n1", "n3", share)
		}
		lose(0.25)
		time.Sleep(bound)
		for second := range 60 {
			leaders, partitions := c.work("n1")
			if leaders+partitions > 0 || c.Nodes["n1"].Ready() || !c.Nodes["n2"].Ready() || !c.Nodes["n3"].Ready() {
				t.Fatalf("after %d s, n1 has %d leaders and %d partitions: %q", second, leaders, partitions, c.status("n2").Reasons)
			}
			time.Sleep(time.Second)
		}
		c.wantServes("n2", "n3")
		lose(0) // the verdict outlasts the fault, and the status can now query n1 reliably
		time.Sleep(20 * time.Second)
		c.wantQuarantined("n1", codes.LossyLink, "its link to n2, n3 loses or delays packets")
		c.awaitWork("n1")
		c.AwaitHealthy("n1")
	})
}

func TestEvenNetworkQuarantinesNoNode(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		wantNoVerdict := func() {
			t.Helper()
			for range bound / time.Second {
				time.Sleep(time.Second)
				for id, n := range c.Nodes {
					if own := n.Links.View().Own(); own.Code == codes.LossyLink {
						t.Fatalf("%s is quarantined, because %s", id, own.Text)
					}
				}
			}
		}
		for _, other := range []string{"n1:7401", "n2:7401"} { // n3 is far away
			c.Net.SetDistance("n3:7401", other, 150*time.Millisecond)
			c.Net.SetDistance(other, "n3:7401", 150*time.Millisecond)
		}
		wantNoVerdict()
		if s := c.status("n1"); !s.Healthy {
			t.Errorf("with a distant node, got %q", s.Reasons)
		}

		// All links delay unevenly. The delays are random, so one node's links may be the only lossy ones for
		// a while, and its quarantine is right until the others follow.
		c.Net.SetLatency(time.Millisecond, 500*time.Millisecond)
		for id, n := range c.Nodes {
			c.AwaitThat("both links of "+id+" are lossy", func() bool { return len(n.Links.View().Lossy()) == 2 })
		}
		time.Sleep(3 * time.Second) // the nodes exchange their rows
		wantNoVerdict()
		c.AwaitStatusText(false, "the link from node n1 to n2 loses or delays packets")
	})
}

func TestRejectedConnectionIsNotAnExit(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		before := c.elections()
		c.Firewall("n1", "n3", true)
		c.Firewall("n2", "n3", true)
		time.Sleep(5 * time.Second)
		if more := c.elections() - before; more > 0 {
			t.Errorf("%v elections deposed a live leader", more)
		}
	})
}

func TestNodeThatCannotDialIsQuarantined(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		c.Firewall("n2", "n3", true)
		time.Sleep(bound)
		c.wantQuarantined("n2", codes.BrokenLink, "it cannot reach n3")
	})
}

// Neither of two nodes can dial a third, which is therefore quarantined. When one link is repaired,
// moving the verdict to the other end of the remaining link would move work for no gain.
func TestVerdictStaysWhenOneOfTwoLinksIsRepaired(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		c.Firewall("n1", "n3", true)
		c.Firewall("n2", "n3", true)
		time.Sleep(bound)
		if c.Nodes["n3"].Ready() {
			t.Fatal("n3 is ready, although no node can dial it")
		}

		c.Firewall("n1", "n3", false)
		time.Sleep(bound)
		c.wantQuarantined("n3", codes.BrokenLink, "n2 cannot reach it")
	})
}

// TestRestartedNodeDisplacesNoOther: one peer cannot reach a node after its restart, as with a stale
// DNS cache.
func TestRestartedNodeDisplacesNoOther(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		c.Stop("n2")
		time.Sleep(2 * time.Second)
		c.Firewall("n3", "n2", true)
		c.Start("n2")
		for range bound / time.Second {
			time.Sleep(time.Second)
			if leaders, _ := c.work("n2"); leaders > 0 || !c.Nodes["n3"].Ready() {
				t.Fatalf("n2 has %d leaderships back, or n3 is not ready", leaders)
			}
		}
		c.wantQuarantined("n2", codes.BrokenLink, "n3 cannot reach it")
	})
}

func TestLostBrokerQuarantinesItsNode(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		broker := (c.Broker.CoordinatorFor(c.Config.Connectors[0].ConsumerGroup) + 1) % 3
		for partition := range int32(3) {
			c.Must(c.Broker.MoveTopicPartition("app", partition, broker))
		}
		time.Sleep(10 * time.Second)
		address := c.Broker.ListenAddrs()[broker]
		c.Wires["n1"].Reject(address)
		time.Sleep(bound)
		c.wantQuarantined("n1", codes.LostBroker, "it cannot reach Kafka at "+address)

		c.Wires["n2"].Reject(address) // a majority keeps its readiness
		time.Sleep(bound)
		c.wantServes(c.IDs()...)

		c.Wires["n3"].Reject(address) // the broker is down
		time.Sleep(bound)
		if s := c.status("n1"); s.Healthy || slices.ContainsFunc(s.Nodes, func(n api.Node) bool { return n.Withdrawn != nil }) {
			t.Errorf("with a broker that is down, got %q", s.Reasons)
		}
		for _, w := range c.Wires {
			w.Reject("")
		}
		c.AwaitHealthy("n1")
	})
}

func TestHungDiskQuarantinesItsNode(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		disk := c.Disks["n2"]
		defer disk.Heal()
		for _, probation := range []bool{false, true} {
			disk.Hang = make(chan struct{})
			disk.Add(vfs.Rule{Path: "probe*", Hang: disk.Hang})
			time.Sleep(bound)
			c.wantQuarantined("n2", codes.HungDisk, "the disk of disk hangs")
			disk.Heal()
			if took := c.awaitWork("n2"); took > 15*time.Second != probation {
				t.Errorf("its work returned after %s, want a probation: %v", took, probation)
			}
		}
	})
}

func TestFlappingNodeGetsNoWorkBack(t *testing.T) {
	flaps := map[string]func(c *cluster, on bool){
		"all links": func(c *cluster, on bool) { c.Isolate("n3", on) },
		"one link":  func(c *cluster, on bool) { c.Cut("n2", "n3", on) },
	}
	for name, cut := range flaps {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T, c *cluster) {
				for flap := range 4 {
					before, end := c.elections(), time.Now().Add(3*time.Second)
					cut(c, true)
					if flap == 3 {
						c.wantServes("n1", "n2")
					}
					time.Sleep(time.Until(end))
					cut(c, false)
					time.Sleep(6 * time.Second)
					if more := c.elections() - before; flap >= 2 && more > 0 {
						t.Errorf("flap %d caused %v elections", flap, more)
					}
				}
				if name == "one link" && c.Nodes["n3"].Ready() {
					t.Error("n3 is ready between the flaps")
				}
				ended := time.Now()
				c.AwaitStatusText(true, "node n3 is on probation")
				c.wantServes("n3")
				c.awaitWork("n3")
				if took := time.Since(ended); took < 45*time.Second || took > 75*time.Second {
					t.Errorf("its work returned after %s, want a minute", took)
				}
			})
		})
	}
}

func TestOnlyRepeatedCrashesCauseAProbation(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		crash := func() { c.Kill("n3", 1); c.Start("n3") }
		restart := func() { c.Stop("n3"); time.Sleep(3 * time.Second); c.Start("n3") }
		blackout := func() {
			for _, on := range []bool{true, false} {
				c.Isolate("n2", on)
				c.Isolate("n3", on)
				time.Sleep(3 * time.Second)
			}
		}
		steps := []struct {
			fail      func()
			probation bool
		}{{crash, false}, {blackout, false}, {crash, true}, {crash, true}, {restart, false}, {restart, false}, {crash, false}}
		for i, step := range steps {
			step.fail()
			time.Sleep(8 * time.Second)
			if got := c.status("n1").Nodes[2].Withdrawn; (got != nil) != step.probation {
				t.Fatalf("step %d: got %+v, want a probation: %v", i, got, step.probation)
			}
		}
	})
}

func TestCutOffNodeSpeaksOnlyForItself(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		want := func(text string, recovery bool) {
			t.Helper()
			time.Sleep(bound)
			s := c.status("n3")
			got := fmt.Sprint(s.Headline, s.Reasons)
			if !strings.Contains(got, text) || strings.Contains(got, "unsafe recover") != recovery {
				t.Errorf("got %s, want %q, and a recovery: %v", got, text, recovery)
			}
		}
		c.Net.Isolate("n3:7401") // the others still respond at their http addresses
		want("node n3 is cut off from n1, n2", false)
		if w := c.status("n1").Nodes[2].Withdrawn; w == nil || w.Code != codes.CutOff {
			t.Errorf("got %+v, want n3 cut off", w)
		}
		c.Isolate("n3", true)
		want("the state of test is unknown: node n3 is cut off", false)
		c.Kill("n1", 1)
		c.Kill("n2", 1)
		want("this is the view of n3", true)
		_, err := c.Recovery("n3", http.MethodPost, "n1", "n2")
		c.Must(err)
		want("with an empty data directory", false)
		if notes := fmt.Sprint(c.status("n3").Warnings); strings.Contains(notes, "Set cluster.replicas") {
			t.Errorf("got %s, but that is set", notes)
		}
	})
}
