package clustertest

// Lets one node's catalog fall behind.

import (
	"sync/atomic"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/node"
)

// CatalogStall is an observer that stops one node's catalog, while its tablets continue.
type CatalogStall struct {
	due     atomic.Pointer[func(id string) bool]
	Release chan struct{} // the catalog continues when the test closes it
}

// Started implements Observer.
func (*CatalogStall) Started(string, *node.Node) {}

// Reached implements Observer.
func (s *CatalogStall) Reached(id, point string) {
	if due := s.due.Load(); point == "raftlog.applied" && due != nil && (*due)(id) && s.due.Swap(nil) != nil {
		<-s.Release
	}
}

// Begin stops a follower in an idle cluster, and returns its id. A change of columns or settings needs
// that node, so with pending it stops only once it has seen one begin.
func (s *CatalogStall) Begin(c *Cluster, pending bool) string {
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
