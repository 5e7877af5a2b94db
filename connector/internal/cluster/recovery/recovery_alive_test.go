package recovery_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
	"nyala/store/vfs"
)

// wantAlive checks that both the plan and the recovery are rejected, and that nothing changes.
func wantAlive(c *clustertest.Cluster, asked, sign string, lost ...string) {
	c.T.Helper()
	for _, method := range []string{http.MethodGet, http.MethodPost} {
		w := c.Request(asked, method, "/api/v1/recovery?lost="+strings.Join(lost, ","))
		if w.Code != http.StatusConflict || !strings.Contains(w.Body.String(), sign) {
			c.T.Fatalf("%s: got %d %s, want a rejection with %q", method, w.Code, w.Body, sign)
		}
	}
	if c.Nodes[asked].Catalog.Snapshot().IsGone(c.Nodes[lost[0]].Member()) {
		c.T.Fatalf("%s was declared lost", lost[0])
	}
}

func TestRecoveryFindsNodesInKafka(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithFlushedRows(t, 3, 3)
		defer c.StopAll()
		c.Isolate("n3", true)
		wantAlive(c, "n3", "n2 is a member of the consumer group nyala-app", "n1", "n2")

		go func() {
			for i := 100; i < 120; i++ {
				c.Produce(i, i+1)
				time.Sleep(time.Second)
			}
		}()
		w := c.Request("n3", http.MethodGet, "/api/v1/recovery")
		if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "offsets of the consumer group nyala-app advance") {
			t.Errorf("without names: got %d %s", w.Code, w.Body)
		}
		c.Await("n1", 121)

		c.Kill("n1", 0)
		c.Kill("n2", 0)
		c.Isolate("n3", false)
		if r, err := c.Recovery("n3", http.MethodPost, "n1", "n2"); err != nil || r.Unchecked != nil {
			t.Fatalf("before their sessions have expired: got %+v, %v", r, err)
		}
		c.Await("n3", 121)
	})
}

// TestRecoveryOutwaitsARebalance: Kafka keeps a dead member until a slow rebalance has ended.
func TestRecoveryOutwaitsARebalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithFlushedRows(t, 3, 3)
		defer c.StopAll()
		groups, err := c.KafkaAdmin().DescribeGroups(t.Context(), "nyala-app")
		c.Must(err)
		stuck := kmsg.DescribeGroupsResponseGroup{Group: "nyala-app", State: "PreparingRebalance"}
		for _, m := range groups["nyala-app"].Members {
			stuck.Members = append(stuck.Members, kmsg.DescribeGroupsResponseGroupMember{InstanceID: m.InstanceID})
		}
		c.Kill("n1", 0)
		c.Kill("n2", 0)
		end := time.Now().Add(45 * time.Second)
		c.Broker.ControlKey(kmsg.DescribeGroups.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.Broker.KeepControl()
			resp := r.ResponseKind().(*kmsg.DescribeGroupsResponse)
			resp.Groups = append(resp.Groups, stuck)
			return resp, nil, time.Now().Before(end)
		})
		if _, err := c.Recovery("n3", http.MethodPost, "n1", "n2"); err != nil || time.Now().Before(end) {
			t.Errorf("got %v, %s after the rebalance", err, time.Since(end))
		}
	})
}

func TestRecoveryFindsNodesByHTTP(t *testing.T) {
	for _, secured := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.New(t, 3, 3, 1)
			if secured {
				c.Secure(clustertest.Enforced)
			}
			c.StartAll()
			defer c.StopAll()
			c.AwaitHealthy("n3")
			c.Net.Isolate("n3:7401")
			c.Wires["n3"].Set(true)
			wantAlive(c, "n3", "n1 responds at its http address n1:7481", "n1", "n2")
			for _, other := range []catalog.Member{c.Nodes["n2"].Member(), {Node: "n1", Incarnation: "earlier"}} {
				if alive, err := c.Nodes["n3"].Peers.IsAlive(t.Context(), other, "n1:7481"); alive || err != nil {
					t.Errorf("%s at the address of n1: got %v, %v", other, alive, err)
				}
			}
		})
	}
}

func TestRecoveryFindsNodesThroughAPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithFlushedRows(t, 4, 3)
		defer c.StopAll()
		c.Wires["n4"].Set(true)
		lag(c, "n4", []string{"n1", "n2"}, 100, 101)
		wantAlive(c, "n4", "n3 still hears n1", "n1", "n2")
	})
}

// TestRecoveryOnTheWrongSide: n3 reaches nothing, so it finds no sign of life. When the network
// returns, the others stop with their data intact, and the operator can keep either side.
func TestRecoveryOnTheWrongSide(t *testing.T) {
	for _, keep := range []struct {
		wiped []string
		puts  []string
	}{{[]string{"n3"}, []string{"-1|NULL", "-2|NULL"}}, {[]string{"n1", "n2"}, []string{"-1|NULL"}}} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.StartWithFlushedRows(t, 3, 3)
			defer c.StopAll()
			c.Isolate("n3", true)
			c.Wires["n3"].Set(true)
			w := c.Request("n3", http.MethodPost, "/api/v1/recovery?lost=n1,n2")
			if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "1 consumer group (nyala-app: ") {
				t.Fatalf("got %d %s, want a recovery that names the unchecked group", w.Code, w.Body)
			}
			c.WriteDirect("n1", 2)
			c.Isolate("n3", false)
			c.Wires["n3"].Set(false)
			time.Sleep(10 * time.Second)
			for _, id := range []string{"n1", "n2"} {
				if err := c.Nodes[id].Err(); !strings.Contains(fmt.Sprint(err), "declared lost") {
					system := c.Nodes[id].System.Member()
					t.Fatalf("%s: got the error %v, and the system group %+v of %v", id, err, system.Status(), system.Members())
				}
				c.Kill(id, 1)
				c.Start(id)
			}
			c.AwaitReasonOf(c.Nodes["n3"], "node n1 is down", "declared lost")
			time.Sleep(3 * time.Second)
			w = c.Serve(t.Context(), "n1", http.MethodPost, "/api/v1/tables/events/get", `{"keys":[{"tenant":1,"id":1}]}`)
			if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "declared lost") {
				t.Errorf("a get: got %d %s", w.Code, w.Body)
			}

			r := remedytest.Follow(c, w.Body.String(), "has continued without it: move the data directory of")
			for _, id := range keep.wiped {
				c.StartWith(id, clustertest.NewDisk(vfs.NewMem()))
			}
			c.Produce(100, 200)
			c.Await("n2", 200+len(keep.puts))
			r.WantRows("events", "id,text", append(clustertest.EventRows(0, 200), keep.puts...)...)
			c.AwaitHealthy("n3")
		})
	}
}
