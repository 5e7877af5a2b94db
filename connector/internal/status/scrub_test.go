package status_test

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
)

func TestAgeOfTheLastScrubSurvivesARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 5)
		defer c.StopAll()
		c.StartAll()
		c.AwaitHealthy("n1")
		ages := func() (int64, float64) {
			return c.Nodes["n1"].Cluster.Status(t.Context()).Nodes[0].ScrubAgeSeconds, c.Metric("n1", "nyala_scrub_age_seconds")
		}
		if status, metric := ages(); status != 0 || !math.IsNaN(metric) {
			t.Errorf("before the first round: got the ages %d and %g", status, metric)
		}
		time.Sleep(11 * time.Minute)
		c.Kill("n1", 0)
		c.Start("n1")
		c.AwaitHealthy("n1")
		if status, metric := ages(); status < 60 || status > 180 || !(metric >= 60) {
			t.Errorf("a minute after a round: got the ages %d and %g", status, metric)
		}
	})
}
