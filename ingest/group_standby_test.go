package ingest

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// crowd starts the connector on the nodes with these ranks, of three that have 200 connectors each.
func (w *world) crowd(reaches *atomic.Bool, ranks ...int) (nodes []*node) {
	members := []string{"a", "b", "c"}
	for _, rank := range ranks {
		nodes = append(nodes, w.connector(func(o *setup) {
			o.Cluster, o.Members, o.Connectors, o.Lookout = clusters[0], members, 200, &Lookout{}
			for _, id := range members {
				o.Kafka.ClientID, o.Instance = id, id
				if o.rank() == rank {
					break
				}
			}
			if reaches != nil {
				o.Reaches = func(string) bool { return reaches.Load() }
			}
		}))
	}
	return nodes
}

func (w *world) members() int {
	groups, _ := kadm.NewClient(w.admin).DescribeGroups(w.t.Context(), "nyala-app") // a missing group has none
	return len(groups["nyala-app"].Members)
}

// Only as many nodes join as there are partitions, until the others are needed.
func TestStandby(t *testing.T) {
	for name, c := range map[string]struct {
		event   func(w *world, first *node, reaches *atomic.Bool)
		members int
	}{
		"nothing":     {func(*world, *node, *atomic.Bool) {}, 1},
		"stop":        {func(_ *world, first *node, _ *atomic.Bool) { first.stop() }, 2},
		"crash":       {func(_ *world, first *node, _ *atomic.Bool) { first.crash() }, 2},
		"unreachable": {func(_ *world, _ *node, reaches *atomic.Bool) { reaches.Store(false) }, 3},
		"more partitions": {func(w *world, _ *node, _ *atomic.Bool) {
			if _, err := kadm.NewClient(w.admin).UpdatePartitions(w.t.Context(), 3, "app"); err != nil {
				w.t.Fatal(err)
			}
		}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, reaches := newWorld(t, map[string]int32{"app": 1}), &atomic.Bool{}
				reaches.Store(true)
				nodes := w.crowd(reaches, 0, 1, 2)
				w.produce("app", 0, 0, 10)
				time.Sleep(2 * SilentAfter)
				for i, n := range nodes {
					if s := n.Status(); s.State != Running || s.LagUnknown || s.Silence >= SilentAfter || len(s.Partitions) != max(1-i, 0) {
						t.Errorf("node %d: got %+v", i, s)
					}
				}
				c.event(w, nodes[0], reaches)
				w.produce("app", 0, 10, 10)
				time.Sleep(20 * time.Second)
				if got := w.members(); got != c.members {
					t.Errorf("got %d members, want %d", got, c.members)
				}
				w.exactlyOnce(map[int32][]int{0: ids(20)})
			})
		})
	}
}

// A standby does not claim to run while the node before it has not started, and then takes its place.
func TestStandbyWithoutFirstNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		w.produce("app", 0, 0, 10)
		n := w.crowd(nil, 2)[0]
		time.Sleep(standbyTimeout / 2)
		if s := n.Status(); s.State != Starting || !s.LagUnknown {
			t.Errorf("got %+v", s)
		}
		time.Sleep(standbyTimeout)
		w.exactlyOnce(map[int32][]int{0: ids(10)})
	})
}

// An idle connector among 200 sends a fraction of the requests of a single one, and reads at once.
func TestManyConnectorsPollLess(t *testing.T) {
	requests := func(connectors int) (n int64) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, map[string]int32{"app": 1})
			w.connector(func(o *setup) { o.Connectors = connectors })
			time.Sleep(time.Minute)
			var seen atomic.Int64
			w.cluster.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
				seen.Add(1)
				return nil, nil, false
			})
			time.Sleep(time.Minute + 123*time.Millisecond)
			n = seen.Load()
			w.produce("app", 0, 0, 1)
			time.Sleep(20 * time.Millisecond)
			w.exactlyOnce(map[int32][]int{0: ids(1)})
		})
		return n
	}
	if one, many := requests(1), requests(200); 6*many > one {
		t.Errorf("got %d requests a minute, and %d for a single connector", many, one)
	}
}

// A partition under backpressure does not wait for the long fetch of an idle one again and again.
func TestBackpressureShortensFetchWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 2})
		n := w.connector(func(o *setup) { o.Connectors, o.PartitionBytes = 200, 1<<10 })
		w.await("both partitions", func() bool { return len(n.Status().Partitions) == 2 })
		before := n.fetchWait()
		w.produce("app", 0, 0, 1000)
		w.awaitRows(1000)
		time.Sleep(time.Minute)
		if got := fmt.Sprint(before, n.fetchWait(), len(n.Status().Partitions)); got != "4s 200ms 2" {
			t.Errorf("got the waits and partitions %s", got)
		}
		w.exactlyOnce(map[int32][]int{0: ids(1000)})
	})
}

// A node that another cluster had kept out of the group stops reporting that once it stands by.
func TestStandbyAfterExclusion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		other := w.connector(memberOf(clusters[1], "n1"))
		w.await("the partition", func() bool { return other.partition(0) != nil })
		nodes := w.crowd(nil, 0, 2)
		w.await("a reason", func() bool { return nodes[1].Excluded() != "" })
		other.stop()
		time.Sleep(2 * time.Minute)
		for i, n := range nodes {
			if s := n.Status(); s.State != Running || n.Excluded() != "" {
				t.Errorf("node %d: got %s: %s", i, s.State, s.Reason)
			}
		}
	})
}
