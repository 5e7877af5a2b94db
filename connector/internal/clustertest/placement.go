package clustertest

// Where the replicas are, and requests that move them.

import (
	"context"
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// CatalogVoters lists the nodes that vote on the catalog.
func (c *Cluster) CatalogVoters() (nodes []string) {
	if g := c.Nodes["n1"].System.Member(); g != nil {
		for _, m := range g.Members() {
			if m.Voter {
				nodes = append(nodes, m.Node)
			}
		}
	}
	slices.Sort(nodes)
	return nodes
}

// Placed counts each node's replicas according to a node's catalog. It also reports whether every
// tablet is fully replicated, with no replica moving.
func (c *Cluster) Placed(id string) (loads map[string]int, whole bool) {
	loads, whole = map[string]int{}, true
	for _, t := range c.Nodes[id].Catalog.Snapshot().Tablets {
		for _, r := range t.Replicas {
			loads[r.Node]++
			whole = whole && r.Voter && !r.Leaving
		}
		whole = whole && len(t.Replicas) == c.Config.Cluster.Replicas
	}
	return loads, whole
}

// AwaitPlaced waits until all tablets are fully replicated, and the nodes' loads satisfy want.
func (c *Cluster) AwaitPlaced(id string, want func(loads map[string]int) bool) {
	c.T.Helper()
	for range 1200 {
		if loads, whole := c.Placed(id); whole && want(loads) {
			return
		}
		time.Sleep(time.Second)
	}
	loads, whole := c.Placed(id)
	c.T.Fatalf("got %v, complete %v; status %v %+v", loads, whole, c.Nodes[id].Cluster.Status(context.Background()).Reasons,
		c.Nodes[id].Healer.Status())
}

// NodeRequest sends a request about nodes to n1, as a command does.
func (c *Cluster) NodeRequest(method, path string) (out api.Node, err error) {
	client := api.Client{Server: "n1:7481", HTTP: c.Nodes["n1"].Peers.Users}
	path, query, _ := strings.Cut(path, "?")
	given, err := url.ParseQuery(query)
	if err != nil {
		return out, err
	}
	res, err := client.Do(c.T.Context(), method, "/api/v1/nodes/"+path, given, nil)
	if err != nil {
		return out, err
	}
	defer res.Body.Close()
	return out, json.NewDecoder(res.Body).Decode(&out)
}

// AwaitEmpty waits until a node has no replica, and no vote on the catalog.
func (c *Cluster) AwaitEmpty(node string) {
	c.T.Helper()
	member := c.Nodes[node].Member()
	for range 1200 {
		if len(c.Nodes["n1"].Catalog.Snapshot().ReplicasOn(member)) == 0 {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.T.Fatalf("%s still has replicas: %s", node, JSON(c.Nodes["n1"].Cluster.Status(context.Background())))
}

// OldestTablet returns a tablet of the first range of the table events.
func (c *Cluster) OldestTablet(node string) *catalog.Tablet {
	view := c.Nodes[node].Catalog.Snapshot()
	table, _ := view.Table("events")
	tablet, _ := view.Tablet(table.Partitions[0].Tablets[0])
	return tablet
}
