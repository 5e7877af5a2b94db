package clustertest

// Rebuilds of tables.

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// rebuildHold lets a test act between the steps of a rebuild.
type rebuildHold struct {
	hook atomic.Pointer[func(id, point string)]
}

func (h *rebuildHold) reached(id, point string) {
	if hook := h.hook.Load(); hook != nil && strings.HasPrefix(point, "rebuild.") {
		(*hook)(id, point)
	}
}

// HoldRebuild calls start, and waits until a node reaches a point with matching progress. That
// node's rebuild continues when release is called.
func (c *Cluster) HoldRebuild(point string, when func(catalog.Pass) bool, start func()) (node string, release func()) {
	c.T.Helper()
	catalogs := map[string]*catalog.Catalog{}
	for id, n := range c.Nodes {
		catalogs[id] = n.Catalog
	}
	held := make(chan string)
	ctx, release := context.WithTimeout(context.Background(), 20*time.Minute)
	c.holding.hook.Store(new(func(id, at string) {
		if r := catalogs[id].Snapshot().Rebuild; at == point && r != nil && when(r.Pass) && c.holding.hook.Swap(nil) != nil {
			held <- id
			<-ctx.Done()
		}
	}))
	start()
	select {
	case node = <-held:
	case <-time.After(2 * time.Minute):
		c.T.Fatalf("the rebuild does not reach %s: %+v", point, c.Progress("n1"))
	}
	return node, release
}

// Rebuilding returns a request for a rebuild to the tables that EditedTable returns.
func (c *Cluster) Rebuilding(pairs ...string) api.ApplyRequest {
	req := Adding(c.EditedTable(pairs...))
	req.Rebuild = true
	return req
}

// BeginRebuild submits Rebuilding(pairs...), and does not wait for the rebuild.
func (c *Cluster) BeginRebuild(pairs ...string) {
	c.T.Helper()
	if plan, err := c.Submit("n1", c.Rebuilding(pairs...)); err != nil || plan.Rebuild == "" {
		c.T.Fatalf("got %+v, %v", plan, err)
	}
}

// Progress returns the progress of the newest revision. A failed request looks like a running rebuild.
func (c *Cluster) Progress(id string) (p api.RevisionProgress) {
	if err := c.CallNode(id, http.MethodGet, "/api/v1/definition/progress", nil, &p); err != nil {
		p.Rebuild = &api.Rebuild{Step: err.Error()}
	}
	return p
}

// AwaitRebuild waits until the rebuild has ended, with an error that has all of the texts, or none.
func (c *Cluster) AwaitRebuild(id string, texts ...string) {
	c.T.Helper()
	var p api.RevisionProgress
	c.AwaitThat("the rebuild ends", func() bool { p = c.Progress(id); return p.Rebuild == nil })
	lacks := func(text string) bool { return !strings.Contains(p.RebuildError, text) }
	if texts == nil && p.RebuildError != "" || slices.ContainsFunc(texts, lacks) {
		c.T.Fatalf("the rebuild ended with %q, want %q", p.RebuildError, texts)
	}
}
