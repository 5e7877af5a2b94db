package definition_test

import (
	"io"
	"strings"
	"testing"

	"nyala/connector/internal/clustertest"
	"nyala/connector/read/query"
)

func (c *altering) wantCounts(counts map[string]int) {
	c.T.Helper()
	for where, want := range counts {
		rows, err := c.Nodes["n1"].Reader.Rows(c.T.Context(), "events", query.Request{Where: []string{where}})
		c.Must(err)
		got := 0
		for b, err := rows.Stream.Next(); err != io.EOF; b, err = rows.Stream.Next() {
			c.Must(err)
			got += b.Rows
		}
		rows.Stream.Close()
		if got != want {
			c.T.Errorf("%s: got %d rows, want %d", where, got, want)
		}
	}
}

// The key has 16 bytes from the start. The price has 8 bytes in the older rows, and 16 in the newer.
func TestDecimalsOf38Digits(t *testing.T) {
	const two64, most = "18446744073709551616", "999999999999999999999999999999999999.99"
	withAltering(t, 3, func(t *testing.T, c *altering) {
		c.Send(0, `{"tenant":1,"id":-`+two64+`,"n":1,"price":-2.5}`)
		c.Await("n1", 1)
		c.compact()
		c.alter("#column", "- {name: fee, type: 'decimal(2,0)', default: -7}")
		c.Send(0, `{"tenant":1,"id":-1,"n":1}`, `{"tenant":1,"id":0,"n":1,"price":-`+most+`}`,
			`{"tenant":1,"id":`+two64+`,"n":1,"price":`+most+`,"fee":`+two64+`}`)
		c.Await("n1", 4)
		c.WantExact("n2", "events", 4)
		c.PostUntilAnswered("n3", "op=update&source=test&sequence=1", `{"tenant":1,"id":-1,"n":2}`)
		check := func() {
			t.Helper()
			c.WantEvents("n2", []string{"-" + two64 + "|-2.50|-7", "-1|1.00|-7", "0|-" + most + "|-7", two64 + "|" + most + "|" + two64},
				"id", "price", "fee")
			c.wantCounts(map[string]int{"price < 0": 2, "price > -1e30": 3, "price < 1e30": 3, "price >= 1e30": 1, "price < 1e36": 4,
				"price in (1, -2.5, -" + most + ")": 3, "price = 184467440737095517.16": 0, "price != 1": 3, "price > 0.999": 2,
				"fee = -7": 3, "id < 0": 2, "tenant = 1 and id = -" + two64: 1})
		}
		check()
		c.compact()
		check()
		req := clustertest.Replacing(strings.NewReplacer("(20,0)", "(30,0)", "(4,2)", "(38,2)", "(2,0)", "(38,0)").Replace(c.text))
		req.Rebuild = true
		_, err := c.Submit("n1", req)
		c.Must(err)
		c.AwaitRevision(3)
		check()
	}, "dead_letter", "evolve", "id, type: int64", "id, type: 'decimal(20,0)'")
}
