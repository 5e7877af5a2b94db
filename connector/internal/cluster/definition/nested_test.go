package definition_test

import (
	"strings"
	"testing"

	"nyala/connector/internal/clustertest"
)

const itemsColumn = "- {name: items, type: list<struct>, default: [], fields: [{name: sku, type: string}, {name: qty, type: int8}, " +
	"{name: card, type: string}]}\n      #column"

func TestAlteredFieldsKeepTheirRows(t *testing.T) {
	withAltering(t, 3, func(t *testing.T, c *altering) {
		c.Send(0, `{"tenant":1,"id":1,"n":1}`)
		c.Await("n1", 1)
		c.alter("#column", itemsColumn)
		c.Send(0, `{"tenant":1,"id":2,"n":1,"items":[{"sku":"a","qty":1,"card":"4111"}]}`)
		c.Await("n1", 2)
		c.compact()
		c.Send(0, `{"tenant":1,"id":3,"n":1,"items":[{"card":"4111"}]}`)
		c.Await("n1", 3)
		plan := c.alter("name: sku,", "name: geo, type: map<string,float64>}, {name: code, renamed_from: sku,", "qty, type: int8",
			"qty, type: int32", ", {name: card, type: string}", "", "#table", "dropped_columns: [items.card]")
		if want := `~ column items.sku -> items.code
+ column items.geo map<string,float64>
~ column items.qty int8 -> int32
+ dropped_columns [items.card]
- column items.card string
table events drops column items.card: its values are deleted permanently`; plan != want {
			t.Errorf("got the plan\n%s\nwant\n%s", plan, want)
		}
		c.Send(1, `{"tenant":1,"id":4,"n":1,"items":[{"sku":"b","qty":300,"card":"4111","geo":{"lat":1}}]}`)
		c.Await("n1", 4)
		c.WantExact("n2", "events", 4)

		c.alter("dropped_columns: [items.card]", "", "renamed_from: sku", "from: SKU", "int32}]", "int32}, {name: card, type: bool}]")
		c.Send(1, `{"tenant":1,"id":5,"n":1,"items":[{"SKU":"c","card":true}]}`)
		c.Await("n1", 5)
		c.PostUntilAnswered("n3", "op=update&source=test&sequence=1", `{"tenant":1,"id":3,"items":[{"code":"d"}]}`)
		want := []string{"1|[]", `2|[{"code":"a","qty":1,"geo":null,"card":null}]`, `3|[{"code":"d","qty":null,"geo":null,"card":null}]`,
			`4|[{"code":"b","qty":300,"geo":{"lat":1},"card":null}]`, `5|[{"code":"c","qty":null,"geo":null,"card":true}]`}
		c.WantEvents("n1", want, "id", "items")
		for id := range c.Disks {
			c.Kill(id, 0)
		}
		c.StartAll()
		c.AwaitHealthy("n2")
		c.WantEvents("n2", want, "id", "items")
	})
}

func TestImpossibleFieldChangesAreRejected(t *testing.T) {
	withAltering(t, 1, func(t *testing.T, c *altering) {
		const all = "{name: sku, type: string}, {name: qty, type: int8}, {name: card, type: string}"
		for want, edits := range map[string][]string{
			"items.qty cannot change from int8 to float64":     {"qty, type: int8", "qty, type: float64"},
			"items cannot change from list<struct> to list<li": {"list<struct>", "list<list<struct>>"},
			"items cannot change from list<struct> to struct":  {"list<struct>, default: []", "struct, default: {}"},
			"field items.card is missing":                      {", {name: card, type: string}", ""},
			"there is no field items.cart to rename to pan": {"name: card,",
				"name: card, type: string}, {name: pan, renamed_from: cart,"},
			"items.sku is the last original field": {all, "{name: new, type: bool}",
				"#table", "dropped_columns: [items.sku, items.qty, items.card]"},
		} {
			c.WantRejection(clustertest.Replacing(strings.NewReplacer(edits...).Replace(c.text)), want)
		}
	}, "#column", itemsColumn)
}
