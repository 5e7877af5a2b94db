//go:build external

package nemesis

import (
	"context"
	"math/rand/v2"
	"net/http"

	"nyala/internal/connector/countertest"
	"nyala/test/internal/rig"
)

// startCounters starts the clients of increments and conditional writes.
func (c *clients) startCounters() {
	post := countertest.Over(&http.Client{Transport: c.cluster.Transport}, func() string { return c.someNode().HTTP })
	for _, source := range []string{"", "", "", "a", "b"} {
		client := countertest.Client{Source: source, Post: post, Random: rand.New(rand.NewPCG(rand.Uint64(), 0)), Timeout: answerLimit,
			PauseMax: thinkMax / 4}
		c.load.Go(func() {
			if err := client.Run(c.loading, &c.counters); err != nil {
				c.Error(err)
			}
		})
	}
}

func (c *clients) checkCounters() {
	post := countertest.Over(&http.Client{Transport: c.cluster.Transport}, func() string { return c.cluster.Any().HTTP })
	c.await("the counters", func(ctx context.Context) error { return c.counters.ReadAll(ctx, post) })
	counts, err := c.counters.Check()
	rig.Check(c, err)
	c.logf("increments and conditional writes are linearizable: %v", counts)
}
