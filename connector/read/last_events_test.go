package read_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/internal/clustertest"
	"nyala/store"
)

func TestLastEventsScanOnlyTheRangesThatHaveThem(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		config := strings.Replace(clustertest.RangedConfig, "[at, id]", "[id, at]", 1)
		c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.SleepAfter = 3 * time.Second
		c.StartAll()
		defer c.StopAll()
		now := time.Now()
		day := func(ago int) int64 { return now.AddDate(0, 0, -ago).UnixMilli() }
		for ago := 3; ago <= 6; ago++ {
			c.ProduceAt(day(ago), day(max(ago, 5)), day(ago)) // the ids 0 and 2 on each day, and 1 only on the first two
		}
		c.AwaitRowCount("n1", "events", 10)
		c.AwaitThat("the ranges sleep", func() bool { asleep, _ := c.Asleep("n1"); return asleep >= 4 })
		time.Sleep(5 * time.Second) // their replicas stop
		scans := 0
		c.Nodes["n1"].Reader.Decline = func(context.Context, *store.Tablet) error { scans++; return nil }
		wantLast := func(date string) {
			t.Helper()
			scans = 0
			const target = "/api/v1/tables/events/rows?order=key_desc&limit=1&where=id=1&where=at<'1999-12-30'"
			if got := c.Request("n1", http.MethodGet, target).Body.String(); !strings.Contains(got, date) {
				t.Fatalf("got %s, want the event of %s", got, date)
			}
		}
		wantLast("1999-12-27")
		wantLast("1999-12-27")
		if open, _ := c.Nodes["n1"].Replicas.Counts(); scans != 1 || open != 3 {
			t.Errorf("got %d scans of %d open tablets, want 1 of 3", scans, open)
		}
		c.ProduceAt(day(3), day(3))
		c.AwaitRowCount("n1", "events", 11)
		wantLast("1999-12-29")
	})
}
