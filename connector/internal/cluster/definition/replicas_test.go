package definition_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

// A single node applies a change, and then grows to three. The cluster of data format 6 is also
// upgraded. It has all nodes from the start, because a new one would not see the edit in the log.
func TestTablesFollowAGrowingCluster(t *testing.T) {
	for name, old := range map[string]bool{"this release": false, "data format 6": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.New(t, 3, 3, 1)
				defer c.StopAll()
				single := *c.Config
				single.Cluster.Nodes, single.Cluster.Replicas = single.Cluster.Nodes[:1], 1
				count := ""
				if old { // it stored the cluster's count in every table
					single.Tables = slices.Clone(single.Tables)
					single.Tables[0].Replicas, count = 1, ", replicas: 1"
					single.Cluster.Nodes = c.Config.Cluster.Nodes
				}
				for _, n := range single.Cluster.Nodes {
					c.Configs[n.ID] = &single
					c.Start(n.ID)
				}
				c.AwaitRevision(1)
				const table = "{name: %s, columns: [{name: id, type: int64}], primary_key: [id], hash: {buckets: 1}%s}"
				kept := single.ShownDefinition()
				c.Apply(clustertest.Adding("tables: [" + fmt.Sprintf(table, "left_out", count) + "]"))
				c.Apply(clustertest.Replacing(kept))
				c.Apply(clustertest.Adding("tables: [" + fmt.Sprintf(table, "added", count) + "]"))
				var want []string
				if !old { // data format 6 cannot tell this table from the others
					c.Apply(clustertest.Adding("tables: [" + fmt.Sprintf(table, "pinned", ", replicas: 1") + "]"))
					want = []string{"pinned"}
				}
				c.AwaitHealthy("n1")
				for _, n := range single.Cluster.Nodes {
					c.Stop(n.ID)
					if old {
						c.EditCatalog(n.ID, func(s *catalog.Snapshot) { s.Format, s.Definition.Format = 6, 0 })
					}
				}
				clear(c.Configs)
				c.StartAll()
				var s api.Status
				c.AwaitThat("only the tables with their own count have one replica", func() bool {
					s = c.Nodes["n1"].Cluster.Status(t.Context())
					var got []string
					for _, table := range s.Tables {
						if table.Unreplicated {
							got = append(got, table.Name)
						}
					}
					return s.Healthy && slices.Equal(got, want)
				})
				notes := fmt.Sprint(s.Warnings)
				if strings.Contains(notes, "one lost node would take away pinned:") != (want != nil) || strings.Contains(notes, "edited") {
					t.Errorf("got notes %s", notes)
				}
				var pulled api.Definition
				c.Must(c.CallNode("n1", "GET", "/api/v1/definition", nil, &pulled))
				if strings.Count(pulled.Text, "replicas") != len(want) {
					t.Errorf("got\n%s", pulled.Text)
				}
			})
		})
	}
}
