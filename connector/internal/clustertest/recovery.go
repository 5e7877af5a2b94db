package clustertest

// Quorum loss and recovery.

import (
	"encoding/json"
	"net/url"
	"strings"

	"nyala/connector/api"
)

// Recovery requests a recovery plan from a node, or executes it.
func (c *Cluster) Recovery(node, method string, lost ...string) (out api.Recovery, err error) {
	client := c.AsAdmin(node, true)
	q := url.Values{}
	if len(lost) > 0 {
		q.Set("lost", strings.Join(lost, ","))
	}
	res, err := client.Do(c.T.Context(), method, "/api/v1/recovery", q, nil)
	if err != nil {
		return out, err
	}
	defer res.Body.Close()
	return out, json.NewDecoder(res.Body).Decode(&out)
}

// Lose finds a tablet of a table with replicas on two nodes that the catalog can spare, and on a
// third one.
func (c *Cluster) Lose(node, table string) (left string, lost []string) {
	c.T.Helper()
	view := c.Nodes[node].Catalog.Snapshot()
	t, _ := view.Table(table)
	for _, id := range t.Partitions[0].Tablets {
		tablet, _ := view.Tablet(id)
		for _, r := range tablet.Replicas {
			lost, votes := []string{}, 0
			for _, o := range tablet.Replicas {
				if o != r {
					lost = append(lost, o.Node)
					if o.Node <= "n3" {
						votes++
					}
				}
			}
			if votes < 2 {
				return r.Node, lost
			}
		}
	}
	c.T.Fatal("no tablet has replicas beside the nodes that vote on the catalog")
	return "", nil
}
