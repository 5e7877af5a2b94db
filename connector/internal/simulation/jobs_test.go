package simulation

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
)

// fencer ends some attempts just before one of their commands, as a new leader would. It takes the
// jobs that the runner repeats at once, so no other part of the simulation has to know.
type fencer struct {
	*clustertest.Cluster
	mu struct {
		sync.Mutex
		rand  *rand.Rand
		nodes map[string]*node.Node
	}
}

func newFencer(c *clustertest.Cluster) *fencer {
	f := &fencer{Cluster: c}
	f.mu.rand, f.mu.nodes = rand.New(rand.NewPCG(c.Seed, 45)), map[string]*node.Node{}
	return f
}

// Started implements clustertest.Observer.
func (f *fencer) Started(id string, n *node.Node) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.nodes[id] = n
}

// Reached implements clustertest.Observer.
func (f *fencer) Reached(id, point string) {
	repeated := []catalog.JobKind{
		catalog.JobRebuild, catalog.JobRestore, catalog.JobClear, catalog.JobCleanup, catalog.JobGaps, catalog.JobExpire,
	}
	i := slices.IndexFunc(repeated, func(k catalog.JobKind) bool { return strings.HasPrefix(point, "job."+string(k)+".") })
	f.mu.Lock()
	n, fences := f.mu.nodes[id], i >= 0 && f.mu.rand.IntN(12) == 0
	f.mu.Unlock()
	if !fences || n == nil {
		return
	}
	ctx, cancel := context.WithTimeout(n.Context, time.Second)
	defer cancel()
	for _, j := range n.Catalog.Snapshot().Jobs {
		if j.Kind == repeated[i] && j.Node == n.Member() {
			_, _ = n.System.Propose(ctx, catalog.EndJob{Run: j.JobRun}) // it fails without a quorum
		}
	}
}

// checkJobsEnded waits until no job runs, waits or fails. The simulation's clients abandon some writes.
func (s *simulation) checkJobsEnded() {
	for began := time.Now(); ; time.Sleep(time.Second) {
		left := slices.DeleteFunc(s.Nodes["n1"].Routes.Jobs.List(s.T.Context()), func(j api.Job) bool {
			return j.State == api.JobScheduled || j.Kind == string(catalog.JobWrite)
		})
		if len(left) == 0 {
			return
		}
		if time.Since(began) > 2*time.Minute {
			s.T.Fatalf("jobs are left: %s", clustertest.JSON(left))
		}
	}
}
