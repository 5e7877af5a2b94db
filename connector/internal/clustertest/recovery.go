package clustertest

// Quorum loss and recovery.

import (
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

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

var lossTime = regexp.MustCompile(`(the catalog|table \S+) may (?:lack|lose) .*?after (\S+Z)`)

// WantTimesBefore checks the times from which a recovery says to repeat writes. Those of the
// subjects, such as "table events" or "the catalog", must precede a write that was lost. It returns
// how many it has compared.
func (c *Cluster) WantTimesBefore(report api.Recovery, lost time.Time, subjects ...string) (compared int) {
	c.T.Helper()
	for _, loss := range report.Losses {
		found := lossTime.FindStringSubmatch(loss)
		if found == nil || !slices.Contains(subjects, found[1]) {
			continue
		}
		compared++
		if at, err := time.Parse(time.RFC3339, found[2]); err != nil || !at.Before(lost) {
			c.T.Errorf("a write of %s is lost, but the recovery says: %s", lost.UTC().Format(time.RFC3339Nano), loss)
		}
	}
	return compared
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
