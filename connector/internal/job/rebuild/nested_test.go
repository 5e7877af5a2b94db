package rebuild_test

import (
	"testing"

	"nyala/connector/internal/clustertest"
)

const (
	itemsAsJSON = "{name: items, type: json, nullable: true}"
	itemsTyped  = "{name: items, type: list<struct>, nullable: true, fields: [{name: sku, type: string}, {name: at, type: timestamp}]}"
	itemsTable  = "columns: [{name: id, type: int64}, " + itemsTyped + ", {name: x, type: json, nullable: true}], primary_key: [id]"
)

func TestRebuildConvertsBetweenJSONAndNested(t *testing.T) {
	withDefinition(t, 1, itemsTable, "timestamp_unit: s", func(c *clustertest.Cluster, rebuilding edited) {
		c.Send(0, `{"id":1,"items":[{"at":1700000000,"sku":"a"},{},null]}`, `{"id":2}`)
		c.AwaitDecided("n1", 2)
		renamed := []string{"name: sku,", "name: code, renamed_from: sku,"}
		c.Apply(clustertest.Replacing(rebuilding(renamed...).Text))
		submit(c, rebuilding(itemsTyped, itemsAsJSON, "timestamp_unit: s", ""))
		c.AwaitRebuild("n1")
		c.Send(0, `{"id":3,"items":[{"sku":"b","old":1,"at":1700000000}]}`)
		c.AwaitDecided("n1", 3)
		c.WantEvents("n1", []string{`1|[{"sku":"a","at":"2023-11-14T22:13:20Z"},{},null]`, "2|NULL",
			`3|[{"sku":"b","old":1,"at":1700000000}]`}, "id", "items")

		submit(c, rebuilding())
		c.AwaitRebuild("n1", `1 of 3 rows do not convert`, `the unknown field "old" in items[0]`)
		submit(c, rebuilding(append(renamed, "primary_key", "dropped_columns: [items.old], primary_key")...))
		c.AwaitRebuild("n1")
		c.Send(0, `{"id":4,"items":[{"sku":"c"}]}`)
		c.AwaitDecided("n1", 4)
		c.WantEvents("n1", []string{`1|[{"code":"a","at":"2023-11-14T22:13:20Z"},{"code":null,"at":null},null]`, "2|NULL",
			`3|[{"code":"b","at":"2023-11-14T22:13:20Z"}]`, `4|[{"code":"c","at":null}]`}, "id", "items")
	})
}

func TestRebuildKeepsTheHistoryOfFields(t *testing.T) {
	withDefinition(t, 1, itemsTable, "on_unknown_field: evolve", func(c *clustertest.Cluster, rebuilding edited) {
		c.Send(0, `{"id":1,"items":[{"sku":"a","at":1700000000000,"New-One":1}]}`)
		c.AwaitDecided("n1", 1)
		c.Apply(clustertest.Replacing(rebuilding("name: sku,", "name: code, renamed_from: sku,", ", {name: at, type: timestamp}", "",
			"primary_key", "dropped_columns: [items.at], primary_key").Text))
		submit(c, rebuilding("name: sku,", "name: code,", ", {name: at, type: timestamp}", "", "int64", "int32"))
		c.AwaitRebuild("n1")
		c.Send(0, `{"id":2,"items":[{"sku":"b","at":1700000000000,"New-One":2}]}`)
		c.AwaitDecided("n1", 2)
		c.WantEvents("n1", []string{`1|[{"code":"a","New_One":1}]`, `2|[{"code":"b","New_One":2}]`}, "id", "items")
	})
}

func TestRebuildMovesRescuedValuesIntoFields(t *testing.T) {
	withDefinition(t, 1, itemsTable, "rescue: x", func(c *clustertest.Cluster, rebuilding edited) {
		c.Send(0, `{"id":1,"items":[{"sku":"<a>","qty":"many"},{"qty":2,"more":3}]}`, `{"id":2,"items":[{"at":"soon","qty":1}]}`)
		c.AwaitDecided("n1", 2)
		submit(c, rebuilding("{name: at, type: timestamp}", "{name: at, type: string}, {name: qty, type: int8}"))
		c.AwaitRebuild("n1")
		c.WantEvents("n1", []string{
			`1|[{"sku":"<a>","at":null,"qty":null},{"sku":null,"at":null,"qty":2}]|{"items[0].qty":"many","items[1].more":3}`,
			`2|[{"sku":null,"at":"soon","qty":1}]|NULL`}, "id", "items", "x")
	})
}
