package read_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/internal/clustertest"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/store/batch"
)

// An ordered read of tablets on several nodes is sorted, whether ranges are read in turn or merged,
// and releases its memory on each node.
func TestOrderedReadOfSeveralNodes(t *testing.T) {
	for _, key := range []string{"[id, tenant]", "[tenant, id]"} {
		config := strings.ReplaceAll(clustertest.Config, "primary_key: [tenant, id]",
			"primary_key: "+key+"\n    range: {column: id, every: 500}")
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.NewOf(t, 3, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(4, "app"))
			c.StartAll()
			c.Produce(0, 2000)
			c.Await("n1", 2000)
			columns := []string{"tenant", "id"}
			byKey := func(a, b [2]int64) int { return cmp.Or(cmp.Compare(a[0], b[0]), cmp.Compare(a[1], b[1])) }
			if key == "[id, tenant]" {
				columns = []string{"id", "tenant"}
			}
			for _, limit := range []int64{0, 7} {
				r, err := c.Nodes["n1"].Reader.Rows(t.Context(), "events", query.Request{Columns: columns, Order: query.OrderKey,
					Limit: limit})
				if err != nil {
					t.Fatal(err)
				}
				if lent := c.Nodes["n1"].Tablets.Budget().Usage().Lent; lent == 0 {
					t.Error("the read is not counted")
				}
				var got [][2]int64
				if err := read.Each(r.Stream, func(b *batch.Batch) error {
					for i := range b.Rows {
						got = append(got, [2]int64{b.Columns[0].Int(i), b.Columns[1].Int(i)})
					}
					return nil
				}); err != nil {
					t.Fatal(err)
				}
				want := 2000
				if limit > 0 {
					want = int(limit)
				}
				if len(got) != want || !slices.IsSortedFunc(got, byKey) || got[0] != [2]int64{0, 0} {
					t.Errorf("key %s, limit %d: %d rows, the first %v", key, limit, len(got), got[:min(len(got), 9)])
				}
				if err := r.Stream.Close(); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Second) // other nodes notice that their responses are no longer read
				for id, n := range c.Nodes {
					if lent := n.Tablets.Budget().Usage().Lent; lent != 0 {
						t.Errorf("key %s, limit %d: node %s still counts %d bytes", key, limit, id, lent)
					}
				}
			}
			c.StopAll()
		})
	}
}
