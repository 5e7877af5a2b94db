//go:build external

package nemesis

import (
	"cmp"
	"context"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

func (r *trial) running() []*node {
	return slices.DeleteFunc(slices.Clone(r.cluster.Nodes), func(p *node) bool { return !p.Running() })
}

// checkTables waits until the cluster is fully replicated, and stops the load. Every node must then
// have each event once, and replicas must be equal.
func (r *trial) checkTables() {
	r.awaitStatus("all replicas", checkReplicated)
	r.stopLoad()
	r.load.Wait()
	ends := r.awaitRead()
	events := 0
	for _, p := range r.running() {
		s := r.awaitEvents(p, 0, "")
		if err := checkOnce(s.rows, 0, ends); err != nil {
			r.Fatalf("%s: %v", p.ID, err)
		}
		events = len(s.rows)
	}
	for _, t := range r.awaitStatus("all replicas", checkReplicated).Tablets {
		r.await("a flush of tablet "+t.ID, func(ctx context.Context) error {
			answer, err := r.cluster.Any().Client().Do(ctx, http.MethodPost, "/api/v1/tablets/"+t.ID+"/flush", nil, nil)
			if err != nil {
				return err
			}
			return answer.Body.Close()
		})
	}
	s := r.awaitStatus("equal replicas", func(s api.Status) error { return cmp.Or(checkReplicated(s), checkEqual(s)) })
	r.nyala("verify", "events")
	r.logf("%d nodes have each of %d events once, and %d tablets are fully replicated and equal", len(r.running()), events, len(s.Tablets))
}

func (r *trial) awaitEvents(p *node, first int64, at string) (s snapshot) {
	r.await("a read on "+p.ID, func(ctx context.Context) (err error) {
		s, err = r.events(ctx, p, first, at)
		return err
	})
	return s
}

// nyala runs a command that must succeed.
func (r *trial) nyala(args ...string) {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), waitTimeout)
	defer cancel()
	if out, err := r.cluster.Any().Run(ctx, args...); err != nil {
		r.Fatalf("%v\n%s", err, out)
	}
}

// checkAnswers checks the responses that the clients received. The clients must have stopped.
func (c *clients) checkAnswers() {
	if c.mu.written == 0 || c.taken == 0 {
		c.Fatalf("got %d writes and %d snapshots: that shows nothing", c.mu.written, c.taken)
	}
	rig.Check(c, checkLinearizable(c.mu.history))
	c.checkCounters()
	for _, was := range c.snapshots {
		for _, p := range c.running() {
			if err := checkSame(was.rows, c.awaitEvents(p, was.first, was.at).rows); err != nil {
				c.Fatalf("%s as of %s: %v", p.ID, was.at, err)
			}
		}
	}
	c.logf("%d accesses are linearizable, %d of them writes; %d snapshots were right, and %d are the same on every node",
		len(c.mu.history), c.mu.written, c.taken, len(c.snapshots))
}

// never matches what no node may log, under any fault.
var never = regexp.MustCompile(`(?m)^(panic:|fatal error:|.*(panic serving|replica differs from the leader)).*`)

// checkFiles stops the nodes, and checks their data directories and logs.
func (r *trial) checkFiles() {
	nodes := r.running()
	r.cluster.Close()
	for _, p := range nodes {
		r.nyala("check", p.Data)
	}
	logs, err := filepath.Glob(filepath.Join(r.cluster.Dir, "*.log"))
	rig.Check(r, err)
	for _, log := range logs {
		text, err := os.ReadFile(log)
		rig.Check(r, err)
		if line := never.Find(text); line != nil {
			r.Errorf("%s: %s", log, line)
		}
	}
}
