package recovery_test

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// lag cuts a node off from others, and produces records meanwhile. Once the others have written
// their checkpoints, it lacks rows that those cover.
func lag(c *clustertest.Cluster, node string, from []string, first, next int) {
	c.T.Helper()
	for _, other := range from {
		for _, l := range clustertest.Links(node, other) {
			c.Net.Block(l[0], l[1])
			c.Net.Block(l[1], l[0])
		}
	}
	c.Produce(first, next)
	time.Sleep(5 * time.Second)
}

// TestRecoverTablets: two of five nodes are permanently lost, and with them two replicas of some
// tablets. The third replica lacks acknowledged rows. They are re-read from Kafka, exactly once.
// That node also loses power while it takes over.
func TestRecoverTablets(t *testing.T) {
	if testing.Short() {
		t.Skip("loses a quorum at several moments")
	}
	for _, after := range []time.Duration{0, 100 * time.Millisecond, time.Minute} {
		t.Run(after.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { recoverTablets(t, after) })
		})
	}
}

func recoverTablets(t *testing.T, crashAfter time.Duration) {
	c := clustertest.New(t, 5, 3, 1)
	c.StartAll()
	defer c.StopAll()
	c.ProduceValues(`{"tenant":"no number","id":-1}`)
	c.Produce(0, 1000)
	c.Await("n1", 1000)
	c.AwaitHealthy("n1")
	c.AwaitFormat("n1")
	time.Sleep(6 * time.Minute) // until all tablets have recorded the checkpoints
	left, lost := c.Lose("n1", "events")
	lag(c, left, lost, 1000, 1500)
	for _, id := range lost {
		c.Kill(id, 0)
	}
	c.Net.Rejoin(left + ":7401")
	c.Net.Rejoin(left + ":7481")
	alive := slices.DeleteFunc([]string{"n1", "n2", "n3", "n4", "n5"}, func(id string) bool { return slices.Contains(lost, id) })
	time.Sleep(5 * time.Second)

	report, err := c.Recovery(alive[0], http.MethodGet)
	if err != nil || !slices.Equal(report.Lost, lost) || report.Catalog != "" || len(report.Tablets) == 0 || len(report.Records) == 0 {
		t.Fatalf("%s is left, %v are lost: the report: %+v, %v", left, lost, report, err)
	}
	for _, m := range report.Records {
		if m.First < 200 || m.Kept != m.First || m.Topic != "app" {
			t.Errorf("may be missing: %+v, want nothing from before the last note", m)
		}
	}
	if _, err := c.Recovery(alive[0], http.MethodPost, lost[0]); err == nil ||
		!strings.Contains(err.Error(), "node "+lost[1]+" does not answer") {
		t.Errorf("with one of two names: %v", err)
	}
	if _, err := c.Recovery(alive[0], http.MethodPost, alive[1]); err == nil || !strings.Contains(err.Error(), "it is not lost") {
		t.Errorf("with the name of a node that runs: %v", err)
	}
	if _, err := c.Recovery(alive[0], http.MethodPost, lost...); err != nil {
		t.Fatal(err)
	}
	time.Sleep(crashAfter)
	c.Kill(left, 0.5)
	c.Start(left)

	c.Produce(1500, 2000)
	c.Await(alive[0], 2000)
	c.Await(left, 2000)
	view := c.Nodes[left].Catalog.Snapshot()
	for _, gone := range report.Tablets {
		id, _ := strconv.ParseUint(gone.ID, 10, 64)
		r := c.Nodes[gone.Node].Replicas.Get(catalog.TabletID(id))
		for _, want := range view.Floors(gone.Table) {
			if r == nil || !slices.Contains(r.Tablet.Ledger().Floors(), want) {
				t.Errorf("tablet %s on %s takes what was sent before it was recovered: want the floor %v", gone.ID, gone.Node, want)
			}
		}
	}
	if again, err := c.Recovery(alive[0], http.MethodGet); err != nil || len(again.Tablets) != 0 {
		t.Errorf("afterwards: %+v, %v", again, err)
	}
	for _, id := range lost { // they return after all
		c.Start(id)
	}
	c.Produce(2000, 2500)
	c.Await(left, 2500)
	if v := c.WantExact(alive[0], "events", 2500); v.Result.DeadLetters != 1 {
		t.Errorf("%d dead letters, want 1", v.Result.DeadLetters)
	}
}

// TestRecoverCatalog: two of three nodes are permanently lost, and with them every quorum. The
// third had been cut off from them for a while. It loses power while it takes over, and the
// recovery is retried. Then the machines return with empty disks.
func TestRecoverCatalog(t *testing.T) {
	if testing.Short() {
		t.Skip("loses a quorum at several moments")
	}
	for _, after := range []time.Duration{time.Millisecond, 5 * time.Millisecond, 700 * time.Millisecond, time.Minute} {
		t.Run(after.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { recoverCatalog(t, after) })
		})
	}
}

func recoverCatalog(t *testing.T, crashAfter time.Duration) {
	c := clustertest.New(t, 3, 3, 1)
	c.StartAll()
	defer c.StopAll()
	c.ProduceValues(`{"tenant":"no number","id":-1}`)
	c.Produce(0, 1000)
	c.Await("n1", 1000)
	c.AwaitHealthy("n1")
	c.AwaitFormat("n1")
	time.Sleep(6 * time.Minute)
	lost := []string{"n1", "n3"}
	lag(c, "n2", lost, 1000, 1500)
	for _, id := range lost {
		c.Kill(id, 0)
	}
	c.Net.Rejoin("n2:7401")
	c.Net.Rejoin("n2:7481")
	time.Sleep(5 * time.Second)
	report, err := c.Recovery("n2", http.MethodGet)
	if err != nil || report.Catalog != "n2" || !slices.Equal(report.Lost, lost) || len(report.Tablets) != 5 {
		t.Fatalf("the report: %+v, %v", report, err)
	}

	first := make(chan error, 1)
	go func() {
		_, err := c.Recovery("n2", http.MethodPost, lost...)
		first <- err
	}()
	time.Sleep(crashAfter)
	c.Kill("n2", 0.5)
	<-first
	c.Start("n2")
	time.Sleep(5 * time.Second)
	if _, err := c.Recovery("n2", http.MethodPost, lost...); err != nil {
		t.Fatal(err)
	}
	c.Produce(1500, 2000)
	c.Await("n2", 2000)
	c.WantExact("n2", "events", 2000)

	for _, id := range lost {
		c.Disks[id] = clustertest.NewDisk(vfs.NewMem())
		c.Start(id)
	}
	c.Produce(2000, 2500)
	c.Await("n1", 2500)
	c.Await("n3", 2500)
	if v := c.WantExact("n3", "events", 2500); v.Result.DeadLetters != 1 {
		t.Errorf("%d dead letters, want 1", v.Result.DeadLetters)
	}
}

// TestRecoverWithStaleLeader: the command arrives while the remaining node still recognizes a
// leader, itself or a dead one.
func TestRecoverWithStaleLeader(t *testing.T) {
	all := []string{"n1", "n2", "n3"}
	for i, left := range all {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.New(t, 3, 3, 1)
			c.StartAll()
			c.AwaitFormat(left)
			recoverWithout(c, left, slices.Delete(slices.Clone(all), i, i+1)...)
		})
	}
}

// TestCatalogFromOtherNodes: all of the catalog's voters are lost. It is rebuilt from the other
// nodes' copies.
func TestCatalogFromOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { recoverWithout(clustertest.StartWithThreeVoters(t), "n5", "n1", "n2", "n3") })
}

// TestRecoveryReportsFromTheNewestCatalog: the node that is asked was cut off, so its checkpoints are
// too low to show what may be missing.
func TestRecoveryReportsFromTheNewestCatalog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithThreeVoters(t)
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.Isolate("n5", true)
		c.Produce(0, 100)
		c.Await("n1", 100)
		time.Sleep(5 * time.Second)
		lost := []string{"n1", "n2", "n3"}
		for _, id := range lost {
			c.Kill(id, 0)
		}
		c.Isolate("n5", false)
		time.Sleep(5 * time.Second)

		ask := func(node, method string, wantWarning bool) api.Recovery {
			report, err := c.Recovery(node, method, lost...)
			c.Must(err)
			if warns := strings.Contains(fmt.Sprint(report.Losses), "run the command on n4"); warns != wantWarning {
				t.Errorf("%s on %s: got %q, want a warning of an older catalog: %t", method, node, report.Losses, wantWarning)
			}
			return report
		}
		stale, want := ask("n5", http.MethodGet, true), ask("n4", http.MethodGet, false)
		if slices.Equal(stale.Records, want.Records) {
			t.Fatalf("both nodes list %+v, want n5 to have missed the checkpoints", want.Records)
		}
		if got := ask("n5", http.MethodPost, false); !slices.Equal(got.Records, want.Records) || !slices.Equal(got.Tablets, want.Tablets) {
			t.Errorf("got the report %+v, want %+v", got, want)
		}
	})
}

func recoverWithout(c *clustertest.Cluster, asked string, lost ...string) {
	defer c.StopAll()
	c.Produce(0, 100)
	c.Await(asked, 100)
	c.AwaitHealthy(asked)
	time.Sleep(2 * time.Second)
	for _, id := range lost {
		c.Kill(id, 0)
	}
	if _, err := c.Recovery(asked, http.MethodPost, lost...); err != nil {
		c.T.Fatalf("without %v: %v", lost, err)
	}
	for _, id := range lost {
		c.Disks[id] = clustertest.NewDisk(vfs.NewMem())
		c.Start(id)
	}
	c.Produce(100, 200)
	c.Await(asked, 200)
	c.AwaitHealthy(asked)
	c.WantExact(asked, "events", 200)
}
