package connectors_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/configs"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/store/batch"
	"nyala/store/schema"
)

// The batches span tablets and repeat keys. The power fails before the checkpoint has passed them,
// and the replay has entries of one row, which must not split a claim.
func TestBatchesThroughACrashAReplayAndVerify(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := clustertest.RangedConfig + "    rows: data\n    write: changes\n    on_unknown_field: dead_letter\n"
		c := clustertest.NewOf(t, 3, 3, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.StartAll()
		defer c.StopAll()
		row := func(id int, rest string) string { return fmt.Sprintf("{%s,%s}", clustertest.OrderKey(id%2, id), rest) }
		all := func(rows ...string) string { return `{"data":[` + strings.Join(rows, ",") + "]}" }
		var repeated []string
		for i := range 200 {
			repeated = append(repeated, row(1+i%4, fmt.Sprintf(`"text":"v%d"`, i)))
		}
		const deleted = `"__deleted":true`
		c.ProduceValues(all(repeated...), all(), all(row(5, `"text":"a"`), row(7, `"text":"b","new":1`)),
			all(row(6, `"text":"c"`), row(2, deleted), row(6, `"text":"d","new":1`), row(9, `"text":"e"`)),
			all(row(3, deleted), row(4, deleted), row(4, `"text":"f"`)))
		crashAt(c, "4|f")
		c.AwaitRead("n1", 0, 5)
		c.AwaitTexts("n1", "1|v196", "2|v197", "4|f")
		c.WantExact("n1", "events", 3)

		changeConnector(c, 2, func(k *configs.Connector) { k.OnUnknownField = configs.UnknownFieldIgnore })
		clustertest.Replayer(c.Nodes["n1"]).Breaks.EntryRows = 1
		if r, err := c.ReplayOn("n1", replay.Request{Overwrite: true}); err != nil || r.Replayed != 2 { // some rows are as recent
			t.Fatalf("replay: %+v %v", r, err)
		}
		c.AwaitTexts("n1", "1|v196", "4|f", "5|a", "6|d", "7|b", "9|e")
		c.WantExact("n1", "events", 6)

		c.WriteRow("n1", "events", batch.Upsert, schema.Value{Int: clustertest.ChangeDay(1).UnixMicro()}, schema.Value{Int: 1},
			schema.Value{Bytes: []byte("v0")}, schema.Value{}, schema.Value{})
		if v, err := c.Verify("n1", "events"); err != nil || len(v.Differences) != 1 ||
			!slices.Equal(v.Differences[0].Columns, []string{"text"}) {
			t.Errorf("verify of a row that a later element replaces: %+v %v", v, err)
		}
	})
}

// A range that can never exist rejects its entire batch, and a dropped one only its own rows. Verify
// and a replay must agree with the connector.
func TestBatchesWithRowsOutsideTheRanges(t *testing.T) {
	for _, k := range []struct {
		rule, outside string
		want          []string
	}{
		{"column: id, every: 1000", clustertest.OrderKey(0, math.MaxInt), []string{"4|NULL"}},
		{"column: at, every: 1d, retain: 2d", clustertest.OrderKey(9, 0), []string{"1|NULL", "2|NULL", "3|NULL", "4|NULL"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			config := strings.Replace(clustertest.RangedConfig, "column: at, every: 1d, ahead: 1", k.rule, 1) +
				"    rows: .\n    on_unknown_field: dead_letter\n"
			c := clustertest.NewOf(t, 3, 3, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
			c.StartAll()
			defer c.StopAll()
			all := func(rows ...string) string { return "{" + strings.Join(rows, "}{") + "}" }
			time.Sleep(time.Minute) // until retention has set the floor
			c.Send(0, all(clustertest.OrderKey(0, 1), k.outside, k.outside, clustertest.OrderKey(0, 2)),
				all(k.outside, clustertest.OrderKey(0, 3)+`,"new":1`),
				all(clustertest.OrderKey(0, 4)))
			c.AwaitRead("n1", 0, 3)
			changeConnector(c, 2, func(k *configs.Connector) { k.OnUnknownField = configs.UnknownFieldIgnore })
			if _, err := c.ReplayOn("n1", replay.Request{}); err != nil {
				t.Fatal(err)
			}
			c.AwaitTexts("n1", k.want...)
			c.WantExact("n1", "events", int64(len(k.want)))
		})
	}
}
