package control_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// No file can be read during the incremental read, which must still find a late row in a woken range.
func TestIncrementalReadSkipsSleepingRanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.Replace(clustertest.RangedConfig, "    primary_key:",
			"      - {name: written_at, type: timestamp, set: write_time}\n    primary_key:", 1)
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
		c.SleepAfter = 20 * time.Second
		c.StartAll()
		defer c.StopAll()
		times := c.ProduceOldDays(5)
		c.AwaitAsleep(5, 2)
		seen := time.Now().UTC().Format(time.RFC3339Nano)
		c.ProduceAt(times[2] + 1)
		c.AwaitDecided("n1", 6)

		failure := errors.New("an older file was read")
		defer c.Disks["n1"].Faulty.Add(vfs.Rule{Op: vfs.OpRead, Path: "*.parquet", Err: failure})()
		defer c.Disks["n1"].Faulty.Add(vfs.Rule{Op: vfs.OpRead, Path: "manifest", Err: failure})()
		for query, want := range map[string]string{"columns=id": `{"id":0}`, "aggregate=count&group_by=id": `{"id":0,"count":1}`} {
			got := c.Request("n1", http.MethodGet, "/api/v1/tables/events/rows?format=ndjson&where=written_at>'"+seen+"'&"+query)
			if strings.TrimSpace(got.Body.String()) != want {
				t.Errorf("%s: got %s, want %s", query, got.Body, want)
			}
		}
	})
}
