package system_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/internal/clustertest"
	"nyala/internal/connector/countertest"
)

func TestCountersAndConditionsAreLinearizable(t *testing.T) {
	for seed := range uint64(*histories) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := startCounters(t, seed)
				defer r.StopAll()
				counts, err := r.count(seed, r.poster, func() {
					for _, fault := range r.Rand.Perm(6) {
						r.disturb(fault % 4) // two kills, two partitions and two transfers
					}
				})
				if err != nil {
					t.Fatal(err)
				}
				t.Log(counts)
			})
		})
	}
}

func TestCountersAreLinearizableThroughRebuilds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startCounters(t, 0)
		defer r.StopAll()
		r.AwaitRevision(1)
		_, err := r.count(0, r.poster, func() {
			for fault := range 2 { // a kill and a partition
				r.AwaitThat("the rebuild begins", func() bool {
					_, err := r.Submit("n1", r.Rebuilding("buckets: 2", fmt.Sprint("buckets: ", 3+fault)))
					return err == nil
				})
				r.AwaitThat("the rebuild pauses the writes", func() bool {
					rebuild := r.Nodes["n1"].Catalog.Snapshot().Rebuild
					return rebuild == nil || rebuild.Pass.Writes.Paused
				})
				r.disturb(fault)
				r.AwaitRebuild("n1")
			}
		})
		if table, _ := r.Nodes["n1"].Catalog.Snapshot().Table("counters"); err != nil || table.Schema.Buckets != 4 {
			t.Errorf("got %d buckets, and %v", table.Schema.Buckets, err)
		}
	})
}

// The check must find a single increment that a proxy has sent twice.
func TestDoubledIncrementIsNotLinearizable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startCounters(t, 0)
		defer r.StopAll()
		var doubled atomic.Bool
		proxy := func(random *rand.Rand) countertest.Post {
			post := r.poster(random)
			return func(ctx context.Context, target, body string) (int, []byte, error) {
				status, text, err := post(ctx, target, body)
				if status == http.StatusOK && strings.HasSuffix(target, "op=merge") && doubled.CompareAndSwap(false, true) {
					return post(ctx, target, body)
				}
				return status, text, err
			}
		}
		_, err := r.count(0, proxy, func() {
			r.AwaitThat("an increment is doubled", doubled.Load)
			time.Sleep(200 * time.Millisecond)
		})
		if !strings.Contains(fmt.Sprint(err), "not linearizable") {
			t.Errorf("got %v", err)
		}
	})
}

func startCounters(t *testing.T, seed uint64) *registers {
	head, _, _ := strings.Cut(config, "tables:")
	shape, text := shapes[seed%3], head+"tables:"+countertest.Table
	r := &registers{Cluster: clustertest.NewOf(t, shape[0], shape[1], seed, text, kfake.NumBrokers(1), kfake.Ports(9092))}
	r.StartAll()
	for _, id := range r.IDs() {
		r.AwaitThat("a put succeeds", func() bool {
			_, ok := r.call(id, http.MethodPost, "counters/rows", `{"id":-1}`, &struct{}{})
			return ok
		})
	}
	r.Net.SetLatency(time.Millisecond, 8*time.Millisecond)
	return r
}

func (r *registers) poster(random *rand.Rand) countertest.Post {
	ids := r.IDs()
	return countertest.Over(r.Outsider(), func() string { return ids[random.IntN(len(ids))] + ":7481" })
}

// count runs clients with and without a source during the faults, and checks their history.
func (r *registers) count(seed uint64, poster func(*rand.Rand) countertest.Post, faults func()) (map[string]int, error) {
	var history countertest.History
	var clients sync.WaitGroup
	ctx, stop := context.WithCancel(r.T.Context())
	for i, source := range []string{"", "", "", "a", "b", "c"} {
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		c := countertest.Client{Source: source, Post: poster(random), Random: random, Timeout: 700 * time.Millisecond,
			PauseMax: 60 * time.Millisecond}
		if i%3 == 0 {
			c.Timeout = time.Minute // it sees the results of a node's own retries
		}
		clients.Go(func() {
			if err := c.Run(ctx, &history); err != nil {
				r.T.Error(err)
			}
		})
	}
	faults()
	stop()
	clients.Wait()
	r.AwaitThat("all rows are read", func() bool { return history.ReadAll(r.T.Context(), r.poster(r.Rand)) == nil })
	return history.Check()
}
