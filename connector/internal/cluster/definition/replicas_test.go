package definition_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/ingest/decode"
)

// A single node applies a change, and then grows to three. In data format 6, it is also upgraded.
func TestTablesFollowAGrowingCluster(t *testing.T) {
	for name, rules := range map[string]decode.Rules{"this release": 0, "data format 6": decode.FirstRules} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.New(t, 3, 3, 1)
				defer c.StopAll()
				single := *c.Config
				single.Cluster.Nodes, single.Cluster.Replicas = single.Cluster.Nodes[:1], 1
				c.Configs["n1"], c.Rules["n1"] = &single, rules
				c.Start("n1")
				c.AwaitRevision(1)
				const table = "{name: %s, columns: [{name: id, type: int64}], primary_key: [id], hash: {buckets: 1}%s}"
				kept := c.Config.ShownDefinition()
				c.Apply(clustertest.Adding("tables: [" + fmt.Sprintf(table, "left_out", "") + "]"))
				c.Apply(clustertest.Replacing(kept))
				c.Apply(clustertest.Adding("tables: [" + fmt.Sprintf(table, "added", "") + "]"))
				var want []string
				if rules == 0 { // data format 6 cannot tell this table from the others
					c.Apply(clustertest.Adding("tables: [" + fmt.Sprintf(table, "pinned", ", replicas: 1") + "]"))
					want = []string{"pinned"}
				}
				c.Stop("n1")
				c.Configs["n1"], c.Rules["n1"] = nil, 0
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
