package job_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
)

func TestReadAsOfFailsBeforeARecreation(t *testing.T) {
	for name, recreate := range map[string]func(*sums){
		"apply":   func(c *sums) { c.Apply(c.edited()) },
		"restore": func(c *sums) { c.Restore(api.RestoreRequest{}) },
	} {
		t.Run(name, func(t *testing.T) {
			withSums(t, func(c *sums) {
				readAt := func(at int64) error {
					in, _, err := c.ReadAt("n1", "events", at, []string{"n"}, time.Minute)
					if err == nil {
						err = in.Close()
					}
					return err
				}
				c.Must(readAt(int64(c.EventsTable().Created) - 1)) // the first table of this name allows for a slow clock
				c.BackUp(clustertest.Vault)
				c.Must(c.CallNode("n1", http.MethodDelete, "/api/v1/tables/events", nil, new(any)))
				c.AwaitThat("the drop is complete", func() bool { return len(c.Nodes["n1"].Catalog.Snapshot().Clearing()) == 0 })
				recreate(c)
				created := int64(c.EventsTable().Created)
				if err := readAt(created - 1); err == nil || !strings.Contains(err.Error(), "cannot be read as of") {
					c.T.Errorf("a read before the creation: got %v, want an error", err)
				}
				c.Must(readAt(created))
			})
		})
	}
}
