package definition_test

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/clustertest"
)

func renameWithout(c *clustertest.Cluster, others, command int) (status int, body string) {
	return applyWithout(c, clustertest.Replacing(c.EditedTable("name: events", clustertest.Renaming("events", "former"))), others, command)
}

// applyWithout changes a table that takes puts, through a follower of the catalog. The leader and some
// more nodes lose their power just before the request proposes its command with a certain number.
func applyWithout(c *clustertest.Cluster, change api.ApplyRequest, others, command int) (status int, body string) {
	c.PostUntilAnswered("n1", "", clustertest.DirectRow(0, "old"))
	c.AwaitThat("the table has a lease", func() bool { return c.EventsTable().Lease.State == catalog.LeaseGranted })
	var leader string
	var followers []string
	for _, id := range c.CatalogVoters() {
		if c.Nodes[id].System.Leads() {
			leader = id
		} else {
			followers = append(followers, id)
		}
	}

	proposed := 0
	ctx := system.WithFence(c.T.Context(), func(cmd catalog.Command) catalog.Command {
		proposed++
		if proposed == command {
			for _, id := range append(followers[1:1+others], leader) {
				c.Kill(id, 1)
			}
		}
		return cmd
	})
	request, err := json.Marshal(change)
	c.Must(err)
	response := c.Serve(ctx, followers[0], http.MethodPost, "/api/v1/definition", string(request))
	if proposed < command {
		c.T.Fatalf("the request has proposed only %d commands", proposed)
	}
	return response.Code, response.Body.String()
}

// The commands of a rename, after the barrier with which each request begins.
var renameCommands = map[int]string{2: "first attempt", 3: "revocation", 4: "end of the lease", 5: "second attempt"}

func TestApplyWaitsForAnElectionOfTheCatalog(t *testing.T) {
	for number, name := range renameCommands {
		t.Run(name, func(t *testing.T) {
			clustertest.WithNodes(t, 3, func(t *testing.T, c *clustertest.Cluster) {
				if status, body := renameWithout(c, 0, number); status != http.StatusOK || !strings.Contains(body, `"applied": true`) {
					t.Errorf("got %d %s", status, body)
				}
			})
		})
	}
}

func TestRebuildWaitsForAnElectionOfTheCatalog(t *testing.T) {
	clustertest.WithNodes(t, 3, func(t *testing.T, c *clustertest.Cluster) {
		if status, body := applyWithout(c, c.Rebuilding("buckets: 2", "buckets: 3"), 0, 2); status != http.StatusOK {
			t.Errorf("got %d %s", status, body)
		}
	})
}

func TestEachCommandOfAnOperatorWaitsForAnElectionOfTheCatalog(t *testing.T) {
	for _, path := range []string{"connectors/app/pause", "connectors/app/restart", "clock/confirm?time=2000-01-01T00:00:10Z"} {
		t.Run(path, func(t *testing.T) {
			clustertest.WithNodes(t, 3, func(t *testing.T, c *clustertest.Cluster) {
				c.AwaitFormat("n1")
				voters := c.CatalogVoters()
				leader := slices.IndexFunc(voters, func(id string) bool { return c.Nodes[id].System.Leads() })
				var once sync.Once
				ctx := system.WithFence(t.Context(), func(cmd catalog.Command) catalog.Command {
					if cmd.Kind() != catalog.Barrier(catalog.Member{}).Kind() {
						once.Do(func() {
							c.Kill(voters[leader], 1)
							time.Sleep(100 * time.Millisecond) // a command that was sent to it is not repeated
						})
					}
					return cmd
				})
				if response := c.Serve(ctx, voters[(leader+1)%3], http.MethodPost, "/api/v1/"+path, ""); response.Code >= 300 {
					t.Errorf("got %d %s", response.Code, response.Body)
				}
			})
		})
	}
}

func TestApplyIsRejectedWithoutAQuorumOfTheCatalog(t *testing.T) {
	for number, want := range map[int]int{2: http.StatusServiceUnavailable, 4: http.StatusConflict} {
		t.Run(renameCommands[number], func(t *testing.T) {
			clustertest.WithNodes(t, 3, func(t *testing.T, c *clustertest.Cluster) {
				began := time.Now()
				status, body := renameWithout(c, 1, number)
				if took := time.Since(began); status != want || took > 10*time.Second {
					t.Errorf("got %d %s after %s, want %d", status, body, took, want)
				}
			})
		})
	}
}
