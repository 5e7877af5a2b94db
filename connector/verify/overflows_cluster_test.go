package verify_test

import (
	"slices"
	"testing"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
	"nyala/connector/verify"
)

func TestTooManyOverflowsAreReplayedAndDeleted(t *testing.T) {
	const definition = `
tables: [{name: events, columns: [{name: id, type: int64}, {name: n, type: int8, nullable: true, merge: sum}], primary_key: [id]}]
connectors: [{name: app, topics: [app], table: events, write: merge}]`
	verify.LimitMemory(t, 1<<10)
	clustertest.OnOneNode(t, definition, func(t *testing.T, c clustertest.OneNode) {
		c.ProduceValues(slices.Repeat([]string{`{"id":1,"n":100}`}, 900)...)
		c.AwaitDecided("n1", 900)
		r := remedytest.Follow(c.Cluster, remedytest.Try(c.Cluster, "verify", "events").String(),
			"too many overflows to keep in memory: replay and delete its dead letters")
		r.Apply("type: int8", "type: int64")
		r.Nyala("dead-letters", "replay")
		r.Nyala("dead-letters", "delete", "--connector", r.Value(`connector (\w+)`))
		r.Nyala("verify", "events")
		r.WantRows("events", "id,n", "1|90000")
	})
}
