package routes_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
)

func lastSample(c *clustertest.Cluster) api.ConnectorSample {
	c.T.Helper()
	samples := clustertest.FetchJSON[api.History](c, "/api/v1/history").Samples
	return samples[len(samples)-1].Connectors["app"]
}

func TestHistoryAddsUpTheNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		time.Sleep(time.Minute)
		since := time.Now().Unix()
		for i := range 20 {
			c.Produce(100*i, 100*i+100)
			time.Sleep(time.Second)
		}
		c.ProduceValues("not json")
		time.Sleep(20 * time.Second)

		h := clustertest.FetchJSON[api.History](c, fmt.Sprint("/api/v1/history?since=", since))
		var sum api.ConnectorSample
		for i, s := range h.Samples {
			app := s.Connectors["app"]
			if s.Time <= since || s.Time != h.Samples[0].Time+int64(5*i) ||
				len(s.Nodes) != 3 || app.Sampled != app.Partitions || app.Sampled == 0 {
				t.Errorf("got the sample %+v", s)
			}
			sum.Produced += app.Produced
			sum.Consumed += app.Consumed
			sum.DeadLetters += app.DeadLetters
			sum.FreshnessSeconds = max(sum.FreshnessSeconds, app.FreshnessSeconds)
		}
		totals := []float64{math.Round(5 * sum.Produced), math.Round(5 * sum.Consumed), math.Round(5 * sum.DeadLetters)}
		if !slices.Equal(totals, []float64{2001, 2001, 1}) || sum.FreshnessSeconds == 0 || len(h.Versions) != 3 {
			t.Errorf("got the totals %v, the freshness %v and the versions %v", totals, sum.FreshnessSeconds, h.Versions)
		}
		if idle := lastSample(c); idle.FreshnessSeconds != 0 || idle.Consumed != 0 || idle.LagUnknown {
			t.Errorf("without records: got %+v", idle)
		}

		c.Request("n1", http.MethodPost, "/api/v1/connectors/app/pause")
		time.Sleep(30 * time.Second)
		c.Produce(2000, 2300)
		time.Sleep(30 * time.Second)
		if paused := lastSample(c); paused.LagRecords != 300 || paused.Sampled != paused.Partitions || paused.LagUnknown {
			t.Errorf("paused: got %+v, want a lag of 300", paused)
		}

		c.Kill("n2", 1)
		c.Kill("n3", 1)
		first := clustertest.FetchJSON[api.History](c, fmt.Sprint("/api/v1/history?since=", since)).Samples[0]
		if app := first.Connectors["app"]; app.Sampled >= app.Partitions ||
			!slices.Equal(slices.Collect(maps.Keys(first.Nodes)), []string{"n1"}) {
			t.Errorf("without two nodes: got %+v, want a partial sample", first)
		}
		if got := c.Request("n1", http.MethodGet, "/api/v1/history?since=1h"); got.Code != 400 ||
			!strings.Contains(got.Body.String(), "1970") {
			t.Errorf("since=1h: got %d: %s", got.Code, got.Body)
		}
	})
}

func TestEventsAreMergedAndFollowRights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartSecured(t, 3)
		admin, monitor := c.Security.Admin, c.NewToken("watcher", time.Time{}, "monitor")
		atN2 := func(r *http.Request) { r.URL.Host, r.Host = "n2:7481", "n2:7481" }
		c.RequestAs(admin, "POST /api/v1/connectors/app/pause", atN2).Want(200, "")
		c.RequestAs(admin, "POST /api/v1/connectors/other/restart").Want(404, "")
		c.RequestAs(admin, "POST /api/v1/dead-letters/replay?dry_run=true").Want(200, "")
		for _, query := range []string{"dry_run", "limit=", "connector="} {
			c.RequestAs(admin, "POST /api/v1/dead-letters/replay?"+query).Want(400, "bad_request")
		}
		time.Sleep(30 * time.Second)
		c.RequestAs(admin, `POST /api/v1/connectors/app/seek {"to": "earliest", "dry_run": true}`).Want(200, "")
		c.Apply(clustertest.Adding("tables: [{name: more, columns: [{name: id, type: int64}], primary_key: [id]}]"))
		time.Sleep(10 * time.Second)

		texts := func(token string) (all string) {
			var got api.Events
			c.Must(json.Unmarshal([]byte(c.RequestAs(token, "GET /api/v1/events").Want(200, "").Text), &got))
			for _, e := range slices.Backward(got.Events) {
				all += fmt.Sprintf("%s: %s (%s)\n", e.Kind, e.Text, e.Who)
			}
			return all + fmt.Sprint("missing ", got.Missing)
		}
		all := texts(admin)
		for text, want := range map[string]int{
			"request: pause connector app (admin)": 1, "connector app was set to paused": 1, "table more was created": 1,
			"definition: revision 2": 1, "started, with version": 3, "joined the cluster": 3, "missing []": 1,
			"restart": 0, "replay": 0, "seek": 0, "settings of connector": 0,
		} {
			if got := strings.Count(all, text); got != want {
				t.Errorf("got %q %d times, want %d:\n%s", text, got, want, all)
			}
		}
		c.Kill("n2", 1)
		if got := texts(monitor); strings.Contains(got, "admin") || strings.Contains(got, "revision") ||
			!strings.Contains(got, "set to paused") || !strings.Contains(got, "missing [n2]") {
			t.Errorf("with the right monitor: got\n%s", got)
		}
	})
}

func TestOverviewAndTabletsShowALostQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		defer c.StopAll()
		for _, step := range []struct{ kill, want string }{
			{"", api.TabletRunning}, {"n3", api.TabletUnderReplicated}, {"n2", api.TabletLeaderless},
		} {
			if step.kill == "" {
				c.AwaitHealthy("n1")
			} else {
				c.Kill(step.kill, 1)
				time.Sleep(20 * time.Second)
			}
			tablets, o := clustertest.FetchJSON[[]api.TabletSummary](c, "/api/v1/tablets"),
				clustertest.FetchJSON[api.Overview](c, "/api/v1/overview")
			if len(tablets) == 0 || slices.ContainsFunc(tablets, func(t api.TabletSummary) bool { return t.State != step.want }) {
				t.Errorf("got %+v, want all %s", tablets, step.want)
			}
			if o.Healthy != (step.kill == "") || len(o.Tablets) > 0 || (o.Leaderless == len(tablets)) != (step.kill == "n2") {
				t.Errorf("%s: got %+v", step.want, o)
			}
		}
		for target, want := range map[string]int{
			"/api/v1/tablets?table=none": 404, "/api/v1/tablets?x=1": 400, "/api/v1/overview?x=1": 400,
		} {
			if got := c.Request("n1", http.MethodGet, target); got.Code != want {
				t.Errorf("%s: got %d, want %d", target, got.Code, want)
			}
		}
	})
}
