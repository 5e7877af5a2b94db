package duty_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

type cluster struct{ *clustertest.Cluster }

// run tests a cluster with one replica and without a connector.
func run(t *testing.T, nodes int, test func(c cluster), adjust ...func(c cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := cluster{clustertest.New(t, nodes, 1, 1)}
		c.Config.Connectors = nil
		c.AllowVault()
		for _, f := range adjust {
			f(c)
		}
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		c.AwaitHealthy("n1")
		test(c)
	})
}

// schedule lets a node write a backup and an export. They are overdue after 80 s.
func (c cluster) schedule(node string) {
	c.Apply(clustertest.Adding(fmt.Sprintf("backups: [{to: /lake/vault, every: 10s, node: %s}]\n"+
		"exports: [{table: events, to: /lake, every: 10s, node: %[1]s}]", node)))
}

func (c cluster) status() api.Status { return c.Nodes["n1"].Cluster.Status(c.T.Context()) }

func (c cluster) overdueMetric(kind string) (seconds int) {
	series := regexp.MustCompile(`nyala_cluster_` + kind + `_overdue_seconds{.*} (\d+)`)
	if found := series.FindStringSubmatch(c.Request("n1", http.MethodGet, "/metrics").Body.String()); found != nil {
		seconds, _ = strconv.Atoi(found[1])
	}
	return seconds
}

func (c cluster) wantNotOverdue() {
	c.T.Helper()
	if s := c.status(); strings.Contains(fmt.Sprint(s.Reasons), "overdue") {
		c.T.Fatalf("got the reasons %q too early", s.Reasons)
	}
}

// wantOverdue requires that the backup and the export are overdue, in the status and the metrics.
func (c cluster) wantOverdue(texts ...string) {
	c.T.Helper()
	s := c.status()
	for _, kind := range []string{"backup", "export"} {
		var reason string
		for _, p := range s.Problems {
			if p.Cause == kind && p.Severity == api.SeverityDegraded {
				reason = p.Text + " " + p.Remedy
			}
		}
		for _, text := range append(texts, "is overdue") {
			if !strings.Contains(reason, text) {
				c.T.Errorf("no reason for the %s has %q: %q", kind, text, s.Reasons)
			}
		}
		if got := c.overdueMetric(kind); got <= 0 {
			c.T.Errorf("the %s is overdue by %v s in the metrics", kind, got)
		}
	}
	if s.Backups[0].AgeSeconds < 80 || s.Exports[0].LagSeconds < 80 {
		c.T.Errorf("got the ages of %+v and %+v", s.Backups, s.Exports)
	}
}

func TestHungWorkIsOverdueThroughRestarts(t *testing.T) {
	for text, succeeded := range map[string]bool{"the last one is": true, "none has succeeded": false} {
		run(t, 1, func(c cluster) {
			if succeeded {
				c.schedule("n1")
				time.Sleep(100 * time.Second)
				c.wantNotOverdue()
			}
			hang := func() (end func()) {
				ended := make(chan struct{})
				remove := c.Shared.Add(vfs.Rule{Hang: ended})
				return func() { remove(); close(ended) }
			}
			end := hang()
			if !succeeded {
				c.schedule("n1")
			}
			for range 3 {
				c.wantNotOverdue()
				time.Sleep(30 * time.Second)
				time.AfterFunc(time.Second, end) // so that the node can stop
				c.Stop("n1")
				time.Sleep(2 * time.Second)
				end = hang()
				c.Start("n1")
				c.AwaitTables("n1")
			}
			time.Sleep(5 * time.Second)
			c.wantOverdue(text, "hang", "nyala job list")
			end()
			c.AwaitHealthy("n1")
		})
	}
}

func TestNodeWithDutiesCannotLeave(t *testing.T) {
	run(t, 3, func(c cluster) {
		c.schedule("n3")
		time.Sleep(15 * time.Second)
		for method, path := range map[string]string{http.MethodDelete: "n3", http.MethodPost: "n3/replace?by=n2"} {
			got := c.Request("n1", method, "/api/v1/nodes/"+path)
			if want := "the backups to /lake/vault, the export to /lake/events"; !strings.Contains(got.Body.String(), want) {
				c.T.Errorf("%s %s: got %d %s", method, path, got.Code, got.Body)
			}
		}
		c.Stop("n3")
		time.Sleep(60 * time.Second)
		c.wantNotOverdue()
		time.Sleep(25 * time.Second)
		c.wantOverdue("its node n3 is down", "start that node")

		c.Start("n3")
		c.schedule("n2")
		c.AwaitHealthy("n1")
		if got := c.Request("n1", http.MethodPost, "/api/v1/nodes/n3/replace?by=n2"); got.Code != http.StatusOK {
			c.T.Errorf("without duties: got %d %s", got.Code, got.Body)
		}
	})
}

// The file of an old cluster names a node that has left. Its duties count from the end of the upgrade.
func TestDutiesCountFromTheUpgrade(t *testing.T) {
	run(t, 1, func(c cluster) {
		time.Sleep(2 * time.Minute)
		c.Stop("n1")
		c.SetFormat8("n1")
		c.Start("n1")
		c.AwaitTables("n1")
		time.Sleep(70 * time.Second)
		c.wantNotOverdue()
		time.Sleep(20 * time.Second)
		c.wantOverdue("none has succeeded", "its node n9 is not in the cluster", "nyala apply")
	}, func(c cluster) {
		c.Config.Backups = []configs.Backup{{To: clustertest.Vault, Every: 10 * time.Second, Keep: time.Hour, Node: "n9"}}
		c.Config.Exports = []configs.Export{
			{Table: "events", To: "/lake", Every: 10 * time.Second, Keep: time.Hour, FileBytes: 1 << 20, Node: "n9"}}
	})
}

func TestScrubIsOverdueUntilItHasEnded(t *testing.T) {
	run(t, 1, func(c cluster) {
		c.WriteDirect("n1", 1)
		c.Must(c.Nodes["n1"].Checkpoint(c.T.Context()))
		c.Stop("n1")
		time.Sleep(4 * 24 * time.Hour)
		ended := make(chan struct{})
		c.Start("n1")
		c.AwaitTables("n1")
		remove := c.Disks["n1"].Faulty.Add(vfs.Rule{Op: vfs.OpOpen, Path: "*.parquet", Hang: ended})
		time.Sleep(20 * time.Second)
		s, metric := c.status(), c.overdueMetric("node_scrub")
		remove()
		close(ended)
		if s.Healthy || s.Problems[0].Cause != "scrub" || metric < 23*3600 {
			c.T.Errorf("got the reasons %q, and %v s in the metrics", s.Reasons, metric)
		}
		time.Sleep(10 * time.Second) // it does not wait for the usual ten minutes
		if s := c.status(); !s.Healthy {
			c.T.Errorf("after the scrub, got the reasons %q", s.Reasons)
		}
	})
}
