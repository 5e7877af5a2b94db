package definition_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"nyala/connector/api"
	"nyala/connector/internal/job/replay"
)

const rescueColumn = "- {name: rest, type: json, nullable: true}\n      "

// alterItems renames sku, widens qty, drops card and adds note.
func (c *altering) alterItems() {
	c.alter("name: sku,", "name: code, renamed_from: sku,", "qty, type: int8", "qty, type: int32", "name: card,", "name: note,",
		"#table", "dropped_columns: [items.card]")
}

func withItems(id int, items string) string {
	return fmt.Sprintf(`{"tenant":1,"id":%d,"n":1,"items":%s}`, id, items)
}

func TestReplayAcrossAChangeOfFields(t *testing.T) {
	withAltering(t, 1, func(t *testing.T, c *altering) {
		c.Send(0, withItems(1, `[{"sku":"a","qty":300,"card":"4111"}]`), withItems(2, `[{"note":"b"}]`), withItems(3, `[{"qty":0.5}]`),
			withItems(4, `[{"sku":"d","card":[]}]`))
		c.AwaitDeadLetters("n1", 4)
		c.alterItems()
		if done, err := c.ReplayOn("n1", replay.Request{}); err != nil || done.Replayed != 3 {
			t.Fatalf("got %+v, %v, want 3 replayed", done, err)
		}
		c.WantEvents("n1", []string{`1|[{"code":"a","qty":300,"note":null}]`, `2|[{"code":null,"qty":null,"note":"b"}]`,
			`4|[{"code":"d","qty":null,"note":null}]`}, "id", "items")
		c.WantNoDifferences()
	}, "#column", itemsColumn)
}

func TestMergeReplacesTheRescuedValuesOfACell(t *testing.T) {
	withAltering(t, 1, func(t *testing.T, c *altering) {
		for id := range 6 {
			c.Send(0, withItems(id, `[{"qty":"x","new":1},7],"items2":2`))
		}
		c.Await("n1", 6)
		c.compact()
		c.Send(0, `{"tenant":1,"id":0,"n":2}`, withItems(1, `[]`), withItems(2, `null`), withItems(3, `[{"qty":1,"other":3}]`),
			withItems(4, `5`), withItems(5, `5`), withItems(5, `[8]`))
		c.AwaitDecided("n1", 13)
		c.WantEvents("n1", []string{
			`0|[null,null]|{"items2":2,"items[0].new":1,"items[0].qty":"x","items[1]":7}`, `1|[]|{"items2":2}`, `2|NULL|{"items2":2}`,
			`3|[1]|{"items2":2,"items[0].other":3}`, `4|NULL|{"items":5,"items2":2}`, `5|[null]|{"items2":2,"items[0]":8}`,
		}, "id", "items.qty", "rest")
		c.WantNoDifferences()
	}, "#column", rescueColumn+strings.Replace(itemsColumn, "default: []", "nullable: true", 1),
		"on_unknown_field: dead_letter", "write: merge\n    rescue: rest")
}

func TestRescueHidesDroppedFieldsOfStructs(t *testing.T) {
	withAltering(t, 1, func(t *testing.T, c *altering) {
		c.alterItems()
		c.Send(0, withItems(1, `[{"card":"4111","pin":1,"new":1}]`), withItems(2, `{"card":"4111","pin":1,"new":1}`),
			withItems(3, `[[{"card":"4111","pin":1,"new":1}]]`))
		c.AwaitDecided("n1", 3)
		c.WantEvents("n1", []string{`1|{"items[0].new":1}`, `2|{"items":{"new":1}}`, `3|{"items[0]":[{"new":1}]}`}, "id", "rest")
	}, "#column", rescueColumn+strings.Replace(itemsColumn, "default: []", "nullable: true", 1),
		"on_unknown_field: dead_letter", "drop_fields: [items.pin]\n    rescue: rest")
}

func TestTraceAndVerifyCompareCells(t *testing.T) {
	withAltering(t, 1, func(t *testing.T, c *altering) {
		c.Send(0, withItems(1, `[{"sku":"a"}]`), withItems(1, `[{"sku":"b","card":"4111"}]`), withItems(2, `[{"qty":1,"card":"4111"}]`))
		c.AwaitDecided("n1", 3)
		c.compact()
		c.Send(0, withItems(3, `[{"card":"4111"}]`))
		c.AwaitDecided("n1", 4)
		c.alterItems()
		c.WantExact("n1", "events", 3)
		wantTraces := func(want ...string) {
			t.Helper()
			for offset, text := range want {
				var traces []api.Trace
				query := url.Values{"record": {fmt.Sprint("app:0:", offset)}}
				c.Must(c.AsAdmin("n1", true).Get(t.Context(), "/api/v1/trace", query, &traces))
				if got := strings.Join(strings.Fields(fmt.Sprint(traces)), " "); !strings.Contains(got, text) {
					t.Errorf("offset %d: got %s, want %q", offset, got, text)
				}
			}
		}
		wantTraces("replaced app:0:1 [kafka_offset items]", "stored", "stored", "stored")
		c.PostUntilAnswered("n1", "op=update&source=test&sequence=1", `{"tenant":1,"id":2,"items":[{"qty":2}]}`)
		wantTraces("replaced", "stored", "[items]", "stored")
	}, "#column", itemsColumn)
}

// The rows of a batch share a long cell, and get a placeholder for it until they pass the condition.
func TestBatchWithALongEnclosingCell(t *testing.T) {
	withAltering(t, 1, func(t *testing.T, c *altering) {
		order := func(sku string, rows ...string) string {
			return fmt.Sprintf(`{"items":[%s{"sku":%q,"card":"4111"}],"lines":[{"tenant":1,%s}]}`, strings.Repeat(`{"qty":1},`, 200), sku,
				strings.Join(rows, `},{"tenant":1,`))
		}
		c.Send(0, `{"orders":[`+order("tea", `"id":1,"n":0`, `"id":2,"n":1`, `"id":3,"n":1`)+","+
			order("other", `"id":4,"n":1`, `"id":5,"n":"x"`, `"id":6,"n":2`)+`,{"lines":[{"tenant":1,"id":7,"n":2}]}]}`,
			`{"orders":[`+order("other", `"id":8,"n":1,"price":1`, `"id":9,"n":1,"price":"x"`, `"id":10,"n":2`, `"id":11,"n":2`)+"]}")
		c.AwaitDecided("n1", 2)
		c.AwaitDeadLetters("n1", 1)
		c.Send(0, `{"orders":[`+order("tea", `"id":1,"n":0`, `"id":2,"n":1`, `"id":3,"n":1`)+","+order("other", `"id":4,"n":1`, `"id":6,"n":2`)+
			`,{"lines":[{"tenant":1,"id":7,"n":2}]}]}`)
		c.AwaitDecided("n1", 3)
		skus := "|[" + strings.Repeat("null,", 200)
		c.WantEvents("n1", []string{"2" + skus + `"tea"]`, "3" + skus + `"tea"]`, "6" + skus + `"other"]`, "7|[]", "10" + skus + `"other"]`,
			"11" + skus + `"other"]`}, "id", "items.sku")
		c.WantNoDifferences()
	}, "#column", itemsColumn, "#connector", `rows: 'orders[].lines'
    fields: {items: '$.orders[].items'}
    where: "n = 2 or n = 1 and items.sku contains 'tea'"`)
}
