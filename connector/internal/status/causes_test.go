package status_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

func TestATablesNameDoesNotDecideACause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.ReplaceAll(clustertest.RetainConfig("every: 10s, ahead: 0, retain: 10s"), "events", "clock_ins")
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		defer c.StopAll()
		c.StartAll()
		c.AwaitHealthy("n1")
		c.ProduceAt(time.Now().UnixMilli())
		c.AwaitDecided("n1", 1)
		c.SetDesired(catalog.Paused)
		c.ProduceAt(time.Now().UnixMilli())
		time.Sleep(90 * time.Second)
		c.WantWarning("n1", "table clock_ins: retention is held")
		problems := c.Nodes["n1"].Cluster.Status(t.Context()).Problems
		for _, p := range problems {
			if p.Cause == "clock" {
				t.Errorf("got a clock problem: %s", p)
			}
		}
		if !slices.ContainsFunc(problems, func(p api.Problem) bool { return p.Subject == api.Subject{Kind: "table", Name: "clock_ins"} }) {
			t.Errorf("no problem is about the table: %v", problems)
		}
	})
}
