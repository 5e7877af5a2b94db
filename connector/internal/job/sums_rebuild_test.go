package job_test

// Sums through a rebuild of their table.

import (
	"strings"
	"testing"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

func TestSumsAreCopiedByRebuild(t *testing.T) {
	withSums(t, func(c *sums) {
		_, release := c.HoldRebuild("rebuild.advance", func(p catalog.Pass) bool { return p.Number == 1 }, func() {
			_, err := c.beginRebuild("buckets: 1", "buckets: 2")
			c.Must(err)
		})
		c.ingest(addOne)
		release()
		c.AwaitRebuild("n1")
		c.ingest(addOne)
		c.wantTotal(5)
		old := strings.NewReplacer("events", "events_before_2", "name: app", "name: old").Replace(c.text)

		c.wantText(c.rebuild(sumRule, ", merge: max"), "gets merge: max")
		c.ingest(addOne)
		c.wantTotal(5)
		_, err := c.beginRebuild("n, type: int64", "n, type: string")
		c.wantText(err, "ordered differently")
		c.wantText(c.rebuild(", merge: max", ""), "loses merge: max")
		c.ingest(addOne)
		c.wantTotal(1)

		_, err = c.Submit("n1", clustertest.Adding(old))
		c.Must(err)
		c.AwaitStatusText(false, "has records of topic app, but no checkpoints")
		c.WantColumn("events_before_2", "n", "4")
	})
}

func TestSumsRejectSeekBackDuringRebuild(t *testing.T) {
	withSums(t, func(c *sums) {
		c.SetDesired(catalog.Paused)
		_, release := c.HoldRebuild("rebuild.advance", func(catalog.Pass) bool { return true }, func() {
			_, err := c.beginRebuild("nullable: true", "nullable: true"+sumRule)
			c.Must(err)
		})
		defer release()
		c.wantNoSeek(api.SeekRequest{To: api.SeekEarliest}, countsTwice)
	}, sumRule, "")
}

func TestSumsDoNotCollideInRebuild(t *testing.T) {
	withSums(t, func(c *sums) {
		c.ingest(`{"id":1,"v":1,"n":1}`)
		c.text, _, _ = strings.Cut(c.text, "connectors:")
		c.change()
		for _, edits := range [][]string{{"[id, v]", "[id]"}, {"[id, v]", "[id]\n    version_column: v", sumRule, "", ", default: 0", ""}} {
			_, err := c.beginRebuild(edits...)
			c.Must(err)
			c.AwaitRebuild("n1", "both become")
		}
	}, "[id]", "[id, v]", "int64},", "int64}, {name: v, type: int64, default: 0},")
}

func TestSumsTakeNoRescuedValues(t *testing.T) {
	withSums(t, func(c *sums) {
		c.ingest(addHundredLater, addHundredLater, `{"id":1,"k":7}`)
		c.change("true}]", "true}, {name: m, type: int64, nullable: true, merge: sum}, {name: k, type: int64, nullable: true}]")
		_, err := c.beginRebuild("true}]", "true, merge: sum}]")
		c.wantText(err, "column k may have rescued values")
		c.rebuild()
		c.WantEvents("n1", []string{"203|NULL|7"}, "n", "m", "k")
	}, "sum}]", "sum}, {name: r, type: json, nullable: true}]", "on_unknown_field: dead_letter", "rescue: r")
}

func TestFormerSumTakesRescuedValues(t *testing.T) {
	withSums(t, func(c *sums) {
		c.ingest(addHundredLater)
		c.change("json, nullable: true}", "json, nullable: true}, {name: m, type: int64, merge: sum, nullable: true}")
		c.wantText(c.rebuild("merge: sum, ", ""), "column m: rescued values stay")
		c.rebuild()
		c.WantEvents(c.via, []string{"100|NULL"}, "m", "r")
	}, "sum}]", "sum}, {name: r, type: json, nullable: true}]", "on_unknown_field: dead_letter", "rescue: r")
}
