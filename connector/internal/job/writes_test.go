package job_test

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
)

func TestStatusNamesAPartlyWrittenBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		c.Apply(clustertest.Adding(`tables:
  - {name: plain, columns: [{name: id, type: int64}, {name: n, type: int64, default: 0}], primary_key: [id]}
  - {name: totals, columns: [{name: id, type: int64}, {name: n, type: int64, default: 0, merge: sum}], primary_key: [id]}`))
		c.AwaitHealthy("n1")
		const row = `{"id":1,"n":1}`
		target := func(table string) string { return "/api/v1/tables/" + table + "/rows?op=merge&source=~app&sequence=7" }
		problems := func() map[string]api.Problem {
			byTable := map[string]api.Problem{}
			for _, p := range c.Nodes["n1"].Cluster.Status(t.Context()).Problems {
				if p.Cause == "unfinished_write" {
					byTable[p.Subject.Name] = p
				}
			}
			return byTable
		}
		c.InterruptWrite(t.Context(), "n1", target("plain"), row)
		c.InterruptWrite(t.Context(), "n1", target("totals"), row)
		time.Sleep(30 * time.Second)
		if got := problems(); len(got) > 0 {
			t.Errorf("while the client may still retry, got %v", got)
		}
		c.Kill("n1", 0)
		c.Start("n1")
		time.Sleep(35 * time.Second)
		got := problems()
		for table, severity := range map[string]string{"plain": api.SeverityOK, "totals": api.SeverityDegraded} {
			if p := got[table]; p.Severity != severity || !strings.Contains(p.Text, "partly written: sequence 7 of source ~app") {
				t.Fatalf("table %s: got %+v, want the severity %s", table, p, severity)
			}
		}

		job := regexp.MustCompile(`nyala job cancel (\S+),`).FindStringSubmatch(got["plain"].Remedy)[1]
		cancelled := c.Request("n1", http.MethodPost, "/api/v1/jobs/cancel?job="+url.QueryEscape(job))
		resent := c.Serve(t.Context(), "n1", http.MethodPost, target("totals"), row)
		if got := problems(); len(got) > 0 {
			t.Errorf("after the remedies, got %v; the responses were %s and %s", got, cancelled.Body, resent.Body)
		}
		c.WantColumn("totals", "n", "1")
	})
}
