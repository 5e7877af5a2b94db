package clustertest

// Nodes that are added while the cluster runs.

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"time"

	"nyala/configs"
)

// Add sends the node via what nyala node add sends.
func (c *Cluster) Add(via string, n configs.ClusterNode) error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	query := url.Values{"peer": {n.Peer}, "http": {n.HTTP}}
	if n.Rack != "" {
		query.Set("rack", n.Rack)
	}
	res, err := c.AsAdmin(via, true).Do(ctx, http.MethodPost, "/api/v1/nodes/"+n.ID+"/add", query, nil)
	if err != nil {
		return err
	}
	return res.Body.Close()
}

// withSeeds returns a file that lists only the seeds and the node itself.
func (c *Cluster) withSeeds(id string, config configs.Config) *configs.Config {
	nodes := config.Cluster.Nodes
	seeds := min(c.Seeds, len(nodes))
	own := slices.DeleteFunc(slices.Clone(nodes[seeds:]), func(n configs.ClusterNode) bool { return n.ID != id })
	config.Cluster.Nodes = slices.Concat(nodes[:seeds], own)
	return &config
}
