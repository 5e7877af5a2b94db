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
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/internal/wait"
)

// Whatever an operator can do while a node is down also works while it has a lasting fault.
func TestOperationsDoNotWaitForAFaultyNode(t *testing.T) {
	faults := map[string]func(c *cluster, on bool){
		"cut from the catalog's leader": func(c *cluster, on bool) { c.Cut("n1", "n2", on) },
		"cut from a follower":           func(c *cluster, on bool) { c.Cut("n2", "n3", on) },
		"cannot dial the leader":        func(c *cluster, on bool) { c.Firewall("n2", "n1", on) },
		"only HTTP reaches it":          func(c *cluster, on bool) { c.cutPeerPort("n2", on) },
		"no Kafka":                      func(c *cluster, on bool) { c.Wires["n2"].Set(on) },
		"hung disk":                     func(c *cluster, on bool) { c.hangDisk("n2", on) },
	}
	for name, set := range faults {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T, c *cluster) {
				c.Produce(0, 30)
				c.Await("n1", 30)
				set(c, true)
				defer set(c, false)
				time.Sleep(bound)
				c.operate()
				set(c, false)
				c.AwaitHealthy("n1")
				c.AwaitThat("all disks are purged", func() bool {
					nodes := c.Nodes["n1"].Catalog.Snapshot().Nodes
					return !slices.ContainsFunc(nodes, func(n *catalog.Node) bool { return n.PurgeDue != 0 })
				})
				for _, id := range c.IDs() {
					c.AwaitRowCount(id, "events", 29)
				}
			})
		})
	}
}

func TestDrainDoesNotRelyOnAQuarantinedNode(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		c.Cut("n1", "n3", true)
		time.Sleep(bound)
		drain := func() error { return c.CallNode("n1", http.MethodPost, "/api/v1/nodes/n2/drain", nil, nil) }
		if err := drain(); err == nil || !strings.Contains(err.Error(), "n3 is quarantined") {
			t.Errorf("got %v, want a rejection", err)
		}
		c.Cut("n1", "n3", false)
		c.awaitWork("n3")
		for range 2 {
			c.Kill("n3", 1)
			c.Start("n3")
			time.Sleep(8 * time.Second)
		}
		c.AwaitStatusText(true, "node n3 is on probation")
		c.Must(drain())
		time.Sleep(5 * time.Second)
		if leaders, _ := c.work("n2"); leaders > 0 {
			t.Errorf("the drained node leads %d groups", leaders)
		}
	})
}

// Sleeping tablets have no leader that could move away from the disk.
func TestOldRangesAvoidAHungDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const days = 12
		c := &cluster{Cluster: clustertest.NewOf(t, 4, 3, 1, clustertest.RangedConfig,
			kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))}
		c.Config.Cluster.Disks, c.SleepAfter = map[string][]string{"n2": {"disk"}}, 5*time.Second
		c.StartAll()
		defer c.StopAll()
		times := c.ProduceOldDays(days)
		c.AwaitThat("the ranges sleep", func() bool {
			view := c.Nodes["n1"].Catalog.Snapshot()
			return len(view.Tablets)-view.CountAwake() >= days
		})
		c.hangDisk("n2", true)
		defer c.hangDisk("n2", false)
		read := func(id string, want int, limit time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			res := c.Serve(ctx, id, http.MethodGet, "/api/v1/tables/events/rows", "")
			if rows := strings.Count(res.Body.String(), `"id":`); rows != want || ctx.Err() != nil {
				t.Errorf("%s: got %d rows within %s, want %d", id, rows, limit, want)
			}
		}
		others := c.Nodes["n2"].Directory.Others()
		wait.Each(others, len(others), func(id string) { read(id, days, bound+10*time.Second) }) // until the quarantine, and one timeout
		time.Sleep(bound)
		wait.Each(others, len(others), func(id string) { read(id, days, time.Second) })
		for _, at := range times {
			c.post("tables/events/rows", fmt.Sprintf(`{"at":%d,"id":-1,"kafka_partition":9,"kafka_offset":0}`, at), 5*time.Second)
		}
		wait.Each(others, len(others), func(id string) { read(id, 2*days, time.Second) })
	})
}

func (c *cluster) cutPeerPort(id string, on bool) {
	if on {
		c.Net.Isolate(id + ":7401")
	} else {
		c.Net.Rejoin(id + ":7401")
	}
}

func (c *cluster) hangDisk(id string, on bool) {
	if on {
		c.Disks[id].HangDirectory("disk")
	} else {
		c.Disks[id].Heal()
	}
}

// operate runs the operations through n1. They delete one row.
func (c *cluster) operate() {
	const last, more = "kafka_offset, type: int64}", "\n      - {name: more, type: int64, nullable: true}"
	steps := []struct {
		name string
		do   func()
	}{
		{"verify", func() { c.WantExact("n1", "events", 30) }},
		{"seek", func() {
			c.Seek(api.SeekRequest{To: "earliest"})
			c.SetDesired(catalog.Running)
		}},
		{"new table", func() {
			c.Apply(clustertest.Adding("tables: [{name: more, columns: [{name: id, type: int64}], primary_key: [id]}]"))
			c.post("tables/more/rows", `{"id":1}`, 5*time.Second)
		}},
		{"backup", func() { c.BackUp(clustertest.Vault) }},
		{"rebuild", func() {
			c.BeginRebuild("buckets: 2", "buckets: 1")
			c.AwaitRebuild("n1")
		}},
		{"new column", func() { c.Apply(clustertest.Adding(c.EditedTable("buckets: 2", "buckets: 1", last, last+more))) }},
		{"purge", func() { c.post("tables/events/delete", `{"where":["id = 7"],"purge":true}`, time.Minute) }},
	}
	for _, step := range steps {
		began := time.Now()
		step.do()
		if took := time.Since(began); took > time.Minute {
			c.T.Errorf("%s took %s", step.name, took)
		}
	}
}

func (c *cluster) post(path, body string, limit time.Duration) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), limit)
	defer cancel()
	res := c.Serve(ctx, "n1", http.MethodPost, "/api/v1/"+path, body)
	lines := strings.Split(strings.TrimSpace(res.Body.String()), "\n")
	if last := lines[len(lines)-1]; res.Code != http.StatusOK || ctx.Err() != nil || strings.Contains(last, `"error"`) {
		c.T.Fatalf("POST %s: got %d %s (%v)", path, res.Code, lines[max(len(lines)-2, 0):], ctx.Err())
	}
}
