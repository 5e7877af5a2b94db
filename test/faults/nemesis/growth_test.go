//go:build external

package nemesis

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/internal/wait"
	"nyala/test/internal/rig"
)

// TestGrowsAndShrinks takes a cluster with TLS from three nodes to six and back during ingestion. No node
// restarts or reloads its file, and no put or get fails.
func TestGrowsAndShrinks(t *testing.T) {
	binary := rig.Binary(t)
	o := &operator{trial: newTrial(t, binary, loopback, replicas), today: binary, started: map[*node]string{}}
	o.cluster.Secure(t)
	o.cluster.Token = o.cluster.NewToken(t, "tester", "admin")
	for _, p := range o.cluster.Nodes {
		o.start(p)
	}
	o.awaitHealthy()
	stop := map[string]func(){}
	for i, p := range o.cluster.Nodes {
		stop[p.ID] = o.keepServing(p, i)
	}
	for i := 3; i < 6; i++ {
		p, err := o.cluster.Add()
		rig.Check(o, err)
		o.run("n2", "nyala access cert "+p.ID+" --config "+o.cluster.Config)
		o.run("n2", "nyala node add "+p.ID+" --config "+o.cluster.Config)
		o.start(p)
		o.run(p.ID, "until nyala status; do sleep 1; done")
		stop[p.ID] = o.keepServing(p, i)
	}
	o.awaitStatus("replicas on six nodes", func(s api.Status) error {
		if len(s.Nodes) != 6 || s.Healing.Changing > 0 || slices.ContainsFunc(s.Nodes, func(n api.Node) bool { return n.Placed == 0 }) {
			return errors.New("they are not spread yet")
		}
		return nil
	})
	for _, id := range []string{"n6", "n1", "n5"} {
		p := o.cluster.Nodes[o.index(id)]
		o.run("n2", "nyala node drain --wait "+id)
		stop[id]()
		o.run("n2", "nyala node remove --yes "+id)
		o.awaitRemoved(p)
		rig.Check(o, o.cluster.TakeOut(p))
	}
	o.awaitRead()
	for _, f := range stop {
		f()
	}
	o.checkDone()
}

// keepServing puts a register on a node and gets it back, without retries, until stop is called.
func (r *trial) keepServing(p *node, key int) (stop func()) {
	ctx, cancel := context.WithCancel(r.Context())
	post := func(path string, in, out any) error {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		res, err := p.Client().Do(ctx, http.MethodPost, "/api/v1/tables/registers/"+path, nil, in)
		if err != nil {
			return err
		}
		defer res.Body.Close()
		return json.NewDecoder(res.Body).Decode(out)
	}
	var client sync.WaitGroup
	client.Go(func() {
		value, slowest := 0, time.Duration(0)
		for ; wait.Sleep(ctx, 20*time.Millisecond); value++ {
			var got struct{ Rows []struct{ Value int } }
			err := post("rows", []map[string]int{{"id": key, "value": value}}, new(any))
			began := time.Now()
			err = errors.Join(err, post("get", api.GetRequest{Keys: []map[string]any{{"id": key}}}, &got))
			slowest = max(slowest, time.Since(began))
			if err != nil || got.Rows[0].Value != value {
				r.Errorf("%s %s: got %v, %v, want %d", time.Now().Format(time.StampMilli), p.ID, got, err, value)
			}
		}
		r.logf("%s: %d puts and gets, the slowest get took %s", p.ID, value, slowest.Round(time.Millisecond))
	})
	r.Cleanup(client.Wait)
	return func() {
		cancel()
		client.Wait()
	}
}
