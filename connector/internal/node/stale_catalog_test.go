package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
)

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

// begin stops a follower in an idle cluster, and returns its id. A change of columns or settings needs
// that node, so with pending it stops only once it has seen one begin.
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

func TestReadsSeeChangesThatTheirNodeMissed(t *testing.T) {
	submit := func(c *clustertest.Cluster, text string) {
		_, err := c.Submit("n1", clustertest.Replacing(text))
		c.Must(err)
		time.Sleep(2 * time.Second)
	}
	for name, change := range map[string]func(*clustertest.Cluster){
		"rebuild": func(c *clustertest.Cluster) {
			c.BeginRebuild("buckets: 2", "buckets: 1")
			c.AwaitRebuild("n1")
		},
		"rename": func(c *clustertest.Cluster) {
			submit(c, c.EditedTable("name: events", clustertest.Renaming("events", "former")))
			submit(c, c.EditedTable("name: events", "name: former")+c.EditedTable("tables:\n", ""))
		},
		"drop": func(c *clustertest.Cluster) {
			c.Must(c.CallNode("n1", http.MethodDelete, "/api/v1/tables/events", nil, nil))
			submit(c, c.EditedTable())
		},
		"extra": func(c *clustertest.Cluster) { submit(c, clustertest.Extended(c.Config).ShownDefinition()) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, stall := clustertest.New(t, 3, 3, 1), &catalogStall{release: make(chan struct{})}
				c.Observers = append(c.Observers, stall)
				c.Net.SetLatency(time.Millisecond, time.Millisecond)
				c.StartAll()
				defer c.StopAll()
				release := sync.OnceFunc(func() { close(stall.release) })
				defer release()
				c.AwaitHealthy("n1")
				c.PostUntilAnswered("n1", "", directRow(1, "old"))
				time.Sleep(2 * time.Second)
				lagging := stall.begin(c, name == "extra")
				change(c)
				column := "text"
				if name == "extra" {
					column = name
				}
				put := c.PostUntilAnswered("n1", "", strings.Replace(directRow(1, "new"), "text", column, 1))
				const keys = `"keys":[{"tenant":0,"id":1}]`
				var reads sync.WaitGroup
				for _, q := range [][3]string{
					{http.MethodPost, "get", "{" + keys + "}"},
					{http.MethodPost, "get", `{"columns":["` + column + `"],` + keys + "}"},
					{http.MethodPost, fmt.Sprint("get?at=", put.Timestamp), "{" + keys + "}"},
					{http.MethodGet, "rows"},
					{http.MethodGet, "rows?order=key&cursor=start"},
				} {
					reads.Go(func() {
						w := c.Serve(t.Context(), lagging, q[0], "/api/v1/tables/events/"+q[1], q[2])
						if !strings.Contains(w.Body.String(), `"new"`) {
							t.Errorf("%s: got %d %s, want the new row", q, w.Code, w.Body)
						}
					})
				}
				time.Sleep(100 * time.Millisecond)
				release()
				reads.Wait()
			})
		})
	}
}

func TestGetConfirmsTheCatalogInItsOneRoundTrip(t *testing.T) {
	withNodes(t, 3, func(t *testing.T, c *clustertest.Cluster) {
		c.PostUntilAnswered("n1", "", directRow(1, "a"))
		for _, id := range c.IDs() {
			fastest, applied := time.Hour, c.Nodes[id].Catalog.Applied()
			for range 20 {
				time.Sleep(100 * time.Millisecond)
				began := time.Now()
				if status, body := getKeys(c, id, "", `{"keys":[{"tenant":0,"id":1}]}`); status != http.StatusOK {
					t.Fatal(body)
				}
				fastest = min(fastest, time.Since(began))
			}
			if entries := c.Nodes[id].Catalog.Applied() - applied; fastest > 3*time.Millisecond || entries > 2 {
				t.Errorf("%s: gets took at least %s, and the catalog got %d entries", id, fastest, entries)
			}
		}
	})
}
