package node_test

import (
	"context"
	"maps"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/openapi"
	"nyala/connector/internal/job"
	"nyala/connector/internal/status"
	"nyala/connector/web"
)

// greeter is a feature that uses each kind of part.
type greeter struct {
	*feature.Host
	started [3]atomic.Bool // by feature.Stage
	broken  *atomic.Bool   // its job fails, and it rejects reads
}

var greetMethod = peer.Method[string, string]{Number: 200, Name: "greet"}

func (g *greeter) Parts() feature.Parts {
	parts := feature.Parts{
		Routes: []feature.Route{feature.UserRoute(access.Admin, "POST /api/v1/greet/{node}", g.serve, openapi.Operation{
			ID: "greetNode", Summary: "Greet a node", Event: "greet node {node}",
		})},
		PeerCalls: []peer.Handler{greetMethod.HandleFrom(func(_ context.Context, from, word string) (string, error) {
			return word + " from " + from + " to " + g.Self.ID, nil
		})},
		Jobs: func(*catalog.Snapshot) []job.Spec {
			step := func(context.Context, *job.Attempt) error { return g.err() }
			return []job.Spec{{Kind: catalog.JobGaps, Key: "greet", Every: time.Second, Work: "greet", Step: step}}
		},
		Status: status.Source{
			Report: func(out *api.Local) { out.Notes = append(out.Notes, "it greets") },
			Check:  func(s *status.Builder) { s.Warn("%d nodes can greet", len(s.Reports.Names)) },
			Work:   map[string]status.WorkKind{"greet": {What: "greeting", After: time.Second, Expiry: time.Minute, Remedy: "wave"}},
		},
		CheckRead: func(string) error { return g.err() },
	}
	for _, stage := range []feature.Stage{feature.Opened, feature.Joined, feature.CaughtUp} {
		parts.Loops = append(parts.Loops, feature.Loop{From: stage, Run: func(ctx context.Context) {
			g.started[stage].Store(true)
			<-ctx.Done()
		}})
	}
	return parts
}

func (g *greeter) err() error {
	if g.broken.Load() {
		return web.BadRequest("no voice")
	}
	return nil
}

func (g *greeter) serve(w http.ResponseWriter, r *http.Request) error {
	answer, err := greetMethod.Call(r.Context(), g.Raft, r.PathValue("node"), "hello")
	if err != nil {
		return err
	}
	return web.WriteJSON(w, answer)
}

func TestFeatureNeedsOnlyItsConstructor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var broken atomic.Bool
		c := clustertest.New(t, 2, 1, 1)
		defer c.StopAll()
		c.ExtraFeature = func(h *feature.Host) feature.Feature { return &greeter{Host: h, broken: &broken} }
		c.Start("n1")
		time.Sleep(5 * time.Second)
		started := &feature.Find[*greeter](c.Nodes["n1"].Features).started
		if !started[feature.Opened].Load() || started[feature.Joined].Load() || started[feature.CaughtUp].Load() {
			t.Error("without a cluster, only the loop of the first stage must run")
		}
		c.Start("n2")
		c.AwaitHealthy("n1")
		c.AwaitThat("all loops run", func() bool { return started[feature.Joined].Load() && started[feature.CaughtUp].Load() })

		expect := func(method, target, want string) {
			t.Helper()
			if got := c.Request("n1", method, target).Body.String(); !strings.Contains(got, want) {
				t.Errorf("%s %s: got %.300s, want %q in it", method, target, got, want)
			}
		}
		expect("POST", "/api/v1/greet/n2", "hello from n1 to n2")
		expect("POST", "/api/v1/greet/n2?loud=true", "unknown_parameter")
		expect("GET", "/openapi.json", "greetNode")
		expect("GET", "/api/v1/events", "greet node n2")
		c.WantWarning("n1", "it greets")
		c.WantWarning("n2", "2 nodes can greet")

		broken.Store(true)
		expect("GET", "/api/v1/tables/events/rows", "no voice")
		c.AwaitStatusText(false, "no voice; wave")
		broken.Store(false)
		c.AwaitHealthy("n1")
	})
}

// During an upgrade, nodes of two releases call each other by these numbers.
func TestPeerMethodsKeepTheirNumbers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		defer c.StopAll()
		c.StartAll()
		want := map[uint8]string{
			1: "hello", 2: "register", 3: "manifest", 4: "rested", 5: "replica state", 6: "force leader", 7: "clock", 8: "dial back",
			9: "gauges", 11: "relay status", 12: "roster", 14: "exempt", 15: "remnants", 16: "deletes", 20: "probe", 23: "read cold",
			30: "plan recovery",
		}
		got := map[uint8]string{}
		for number, handler := range c.Nodes["n1"].PeerCalls() {
			got[number] = handler.Name
		}
		if !maps.Equal(got, want) {
			t.Errorf("got the methods %v, want %v", got, want)
		}
	})
}
