package read_test

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/read"
	"nyala/connector/read/query"
)

// delayedAsks calls before ahead of each request to another node.
type delayedAsks struct {
	read.Node
	before func()
}

func (d delayedAsks) Ask(ctx context.Context, node *catalog.Node, path string, values url.Values) (*http.Response, error) {
	d.before()
	return d.Node.Ask(ctx, node, path, values)
}

// The only replica moves after a read has chosen its node.
func TestReadFollowsAMovedTablet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 4, 1, 1)
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 100)
		c.Await("n1", 100)
		var holder catalog.Member
		c.AwaitThat("a tablet is on another node", func() bool {
			return slices.ContainsFunc(read.AllTablets(c.EventsTable()), func(id catalog.TabletID) bool {
				tablet, _ := c.Nodes["n1"].Catalog.Snapshot().Tablet(id)
				holder = tablet.Replicas[0].Member
				return len(tablet.Replicas) == 1 && holder.Node != "n1"
			})
		})
		options := c.Nodes["n1"].Reader.Options
		options.Node = delayedAsks{options.Node, sync.OnceFunc(func() {
			drain := catalog.SetNodeState{Name: holder.Node, Incarnation: holder.Incarnation, State: catalog.NodeDraining}
			_, err := c.Nodes["n1"].System.Commit(t.Context(), drain)
			c.Must(err)
			c.AwaitThat("the node is drained", func() bool { return len(c.Nodes["n1"].Catalog.Snapshot().ReplicasOn(holder)) == 0 })
			c.Kill(holder.Node, 1)
		})}
		r, err := read.New(options).Rows(t.Context(), "events", query.Request{Columns: []string{"tenant"}})
		c.Must(err)
		defer r.Stream.Close()
		if rows, err := clustertest.TableRows(r.Stream, c.EventsSchema("n1").Columns[0]); err != nil || len(rows) != 100 {
			t.Errorf("got %d rows and %v, want 100", len(rows), err)
		}
	})
}
