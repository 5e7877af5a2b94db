package status_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
)

func TestDroppedLogLinesAreReported(t *testing.T) {
	clustertest.WithNodes(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		for age, warns := range map[time.Duration]bool{time.Minute: true, time.Hour: false} {
			synctest.Wait()
			c.Nodes["n1"].Local.DroppedLines = func() (int64, time.Time) { return 7, time.Now().Add(-age) }
			got := c.Nodes["n1"].Cluster.Status(t.Context()).Warnings
			if strings.Contains(strings.Join(got, ""), "n1: 7 log lines were dropped") != warns {
				t.Errorf("after %s: got the warnings %q", age, got)
			}
		}
		if !strings.Contains(c.Serve(t.Context(), "n1", http.MethodGet, "/metrics", "").Body.String(), "nyala_log_lines_dropped_total 7") {
			t.Error("the metric is missing")
		}
	})
}
