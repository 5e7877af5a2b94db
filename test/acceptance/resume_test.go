//go:build external

package acceptance

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nyala/connector/api"
)

// resumes are the times from a kill until every partition of the killed node has advanced its
// checkpoint or reached its previous end. They are only informational.
type resumes struct {
	ended atomic.Bool // set by logResumes once the nodes have stopped, when nothing can move any more

	mu struct {
		sync.Mutex
		one, all []time.Duration
		none     int // not observed within a minute, because another fault intervened
	}
}

const (
	resumeEvery = 50 * time.Millisecond
	resumeLimit = time.Minute
)

// watched identifies a partition of a connector. Several connectors read the same topic.
type watched struct {
	connector string
	partition int32
}

// watchResume records the offsets of a node's partitions ("" for all nodes). The caller calls the
// returned function once the node is dead.
func (r *trial) watchResume(node string) func() {
	wanted := map[watched]api.Offset{}
	for i := range r.cluster.Nodes {
		at, err := r.cluster.Nodes[i].Offsets(r.ctx)
		if err != nil {
			continue
		}
		for _, o := range at {
			if o.Node != "" && (node == "" || o.Node == node) {
				wanted[watched{o.Connector, o.Partition}] = o
			}
		}
		break
	}
	return func() {
		if len(wanted) == 0 {
			return // it read nothing
		}
		killed := time.Now()
		r.watching.Go(func() {
			took := r.awaitResume(wanted, killed)
			r.resumes.mu.Lock()
			defer r.resumes.mu.Unlock()
			if took == 0 {
				r.resumes.mu.none++
				return
			}
			r.logf("all that %s read moves again %s after the kill", cmp.Or(node, "the nodes"), took.Round(10*time.Millisecond))
			if node == "" {
				r.resumes.mu.all = append(r.resumes.mu.all, took)
			} else {
				r.resumes.mu.one = append(r.resumes.mu.one, took)
			}
		})
	}
}

func (r *trial) awaitResume(wanted map[watched]api.Offset, killed time.Time) time.Duration {
	for time.Since(killed) < resumeLimit && r.ctx.Err() == nil && !r.resumes.ended.Load() {
		for i := range r.cluster.Nodes {
			now, err := r.cluster.Nodes[i].Offsets(r.ctx)
			if err != nil {
				continue
			}
			moved := 0
			for _, o := range now {
				w, ok := wanted[watched{o.Connector, o.Partition}]
				if ok && o.TopicID == w.TopicID && (o.Watermark > w.Watermark || o.Watermark >= w.End) {
					moved++
				}
			}
			if moved == len(wanted) {
				return time.Since(killed)
			}
			break
		}
		time.Sleep(resumeEvery)
	}
	return 0
}

// logResumes prints the distribution, after the nodes have stopped.
func (r *trial) logResumes() {
	r.resumes.ended.Store(true)
	r.watching.Wait()
	r.resumes.mu.Lock()
	defer r.resumes.mu.Unlock()
	for name, took := range map[string][]time.Duration{"a node": r.resumes.mu.one, "all nodes": r.resumes.mu.all} {
		if len(took) == 0 {
			continue
		}
		slices.SortFunc(took, cmp.Compare)
		at := func(share float64) time.Duration {
			return took[int(share*float64(len(took)-1))].Round(10 * time.Millisecond)
		}
		r.logf("all partitions moved again after a kill of %s: %d times, median %s, 90 %% %s, longest %s",
			name, len(took), at(0.5), at(0.9), at(1))
	}
	if n := r.resumes.mu.none; n > 0 {
		r.logf("%d kills had the next fault before all partitions moved", n)
	}
}
