package write_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"nyala/connector/internal/clustertest"
)

const accountsDefinition = `tables:
  - name: events
    columns:
      - {name: id, type: int64}
      - {name: v, type: int64}
      - {name: owner, type: string, nullable: true}
      - {name: doc, type: json, nullable: true}
    primary_key: [id]
    hash: {buckets: 1}
`

func TestConditionIsDecidedOnTheStoredRow(t *testing.T) {
	settings := []string{"", "version_column: v", "version_column: v\n    cell_versions: doc", "range: {column: id, every: 10}"}
	for _, setting := range settings {
		onOneNode(t, accountsDefinition+"    "+setting+"\n", func(t *testing.T, c oneNode) {
			t.Log(setting)
			c.post("op=update&if=v = 1", `{"id":1,"v":1}`, "status 412", `"row":null`)
			c.post("op=update&if=owner is null", `{"id":1,"v":1}`, "status 412", "no row to update")
			c.post("op=delete&if=id is null", `{"id":1}`, "status 200", `"ignored": 1`)
			c.post("if=v != 5", `{"id":1,"v":1,"owner":"a"}`, "status 412", `"row":null`)
			c.post("if=id is null", `{"id":1,"v":1,"owner":"a"}`, "status 200")
			c.post("if=id is null", `{"id":1,"v":2,"owner":"b"}`, "condition_failed", `"row":{"id":1,"v":1,"owner":"a",`)
			c.flush()
			c.post("op=delete&if=owner = b", `{"id":1,"v":9}`, "status 412", `"owner":"a"`)
			c.post("op=merge&if=events.v = 1 and owner like 'a%25'", `{"id":1,"v":2,"owner":"b"}`, "status 200", `"ignored": 0`)
			c.WantColumn("events", "owner", "b")
			c.post("op=delete&if=owner = b", `{"id":1,"v":3}`, "status 200")
			c.post("if=id is not null", `{"id":1,"v":4,"owner":"c"}`, "status 412", `"row":null`)
			c.WantColumn("events", "owner")
		})
	}
}

func TestConditionalWriteWithAnOlderVersionFails(t *testing.T) {
	withNote := strings.Replace(accountsDefinition, "    primary_key",
		"      - {name: note, type: string, nullable: true}\n    primary_key", 1)
	for _, cells := range []string{"", "    cell_versions: doc\n"} {
		onOneNode(t, withNote+"    version_column: v\n"+cells, func(t *testing.T, c oneNode) {
			c.post("op=merge", `{"id":1,"v":5,"owner":"a"}`, "status 200")
			for _, op := range []string{"merge", "upsert", "update", "delete"} {
				c.post("if=owner=a&op="+op, `{"id":1,"v":4,"owner":"b","note":"x"}`, "status 412", "v is outdated", `"owner":"a"`)
			}
			c.WantEvents("n1", []string{"a|NULL"}, "owner", "note")
			c.post("op=delete", `{"id":1,"v":9}`, "status 200")
			c.post("if=id is null", `{"id":1,"v":6,"owner":"b"}`, "status 412", `"row":null`)
		})
	}
}

func TestConditionalWriteWithoutCellsFailsAfterADrop(t *testing.T) {
	definition := accountsDefinition + "    version_column: v\n    cell_versions: doc\n"
	onOneNode(t, definition, func(t *testing.T, c oneNode) {
		c.post("op=merge", `{"id":1,"v":5,"owner":"a"}`, "status 200")
		c.post("op=merge&if=id = 1", `{"id":1,"v":6}`, "status 412")
		without := strings.Replace(definition, "      - {name: owner, type: string, nullable: true}\n", "", 1)
		c.Apply(clustertest.Adding(without + "    dropped_columns: [owner]\n"))
		c.post("op=merge&if=id = 1", `{"id":1,"v":6}`, "status 412")
		c.WantColumn("events", "v", "5")
	})
}

func TestOneOfConcurrentConditionalWritesWins(t *testing.T) {
	onOneNode(t, accountsDefinition, func(t *testing.T, c oneNode) {
		c.loseAnswers()
		var wins atomic.Int64
		var wg sync.WaitGroup
		for i := range 60 {
			wg.Go(func() {
				row := fmt.Sprintf(`{"id":%d,"v":%d}`, i%5, i)
				if got := c.post("if=id is null", row); strings.HasPrefix(got, "status 200") {
					wins.Add(1)
				} else if !strings.Contains(got, fmt.Sprintf(`"row":{"id":%d,`, i%5)) {
					t.Error(got)
				}
				c.post("", row, "status 200")
			})
		}
		wg.Wait()
		if wins.Load() != 5 {
			t.Errorf("got %d winners for 5 keys", wins.Load())
		}
	})
}

func TestRetryOfAConditionalWriteKeepsItsOutcome(t *testing.T) {
	onOneNode(t, accountsDefinition, func(t *testing.T, c oneNode) {
		const row, fails, holds = `{"id":1,"v":1}`, "source=a&sequence=1&if=id=1", "source=b&sequence=1&if=id=null"
		c.InterruptWrite(t.Context(), "n1", "/api/v1/tables/events/rows?"+fails, row)
		c.InterruptWrite(t.Context(), "n1", "/api/v1/tables/events/rows?"+holds, row)
		c.flush()
		for range 2 {
			c.post(fails, row, "status 412")
			c.post(holds, row, "status 200")
		}
		c.post("source=a&sequence=1", row, "sequence_reused")
	})
}

func TestReturnedRows(t *testing.T) {
	onOneNode(t, accountsDefinition+"    version_column: v\n", func(t *testing.T, c oneNode) {
		c.post("", `{"id":1,"v":5,"doc":{"a":"<"}}`, "status 200")
		c.flush()
		const query = "op=update&returning=true&source=s&sequence=1"
		const body = `[{"id":2,"v":1},{"id":1,"owner":"a"},{"id":1,"v":4,"owner":"late"},{"id":1,"doc":null}]`
		const first = `{"id":1,"v":5,"owner":"a","doc":{"a":"<"}},`
		c.post(query, body, `"returned":[null,`+first+first+`{"id":1,"v":5,"owner":"a","doc":null}]`)
		c.post(query, body, "status 200", "cannot be returned")
		c.post("op=merge&returning=true", `{"id":3,"v":1,"owner":"`+strings.Repeat("x", 4<<20)+`"}`, "status 200", "cannot be returned")
	})
}

func TestInvalidClausesWriteNothing(t *testing.T) {
	onOneNode(t, accountsDefinition, func(t *testing.T, c oneNode) {
		const row = "{\"id\":1,\"v\":1}\n"
		c.post("if=", row, "status 400")
		c.post("if=v=1&if=v=2", row, "status 400")
		c.post("if=w=1", row, "status 400", "has no column")
		c.post("if=v=1"+strings.Repeat(" or v=1", 600), row, "want at most 4096")
		c.post("if=v=null", row+row, "got 2 rows with if")
		c.post("if=v=null&dry_run=true", row, "a dry run reads no stored row")
		c.post("returning=true", row, "needs op=merge")
		c.post("op=merge&returning=true", strings.Repeat(row, 513), "want at most 512")
		c.WantColumn("events", "id")
	})
}
