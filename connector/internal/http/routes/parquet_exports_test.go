package routes_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/internal/clustertest"
)

func TestOnlyReadersSeeTheParquetExportsOfATable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.Config.Destinations = []configs.Destination{{To: "/lake"}}
		c.Secure(clustertest.Enforced)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.Apply(clustertest.Adding(`exports:
  - {table: events, to: /lake/iceberg}
  - {table: events, to: /lake/copies, format: parquet, columns: [text, id], timestamps: int96}`))

		reader, writer := c.NewToken("reader", time.Time{}, "read:events"), c.NewToken("writer", time.Time{}, "write:events")
		got := c.RequestAs(reader, "GET /api/v1/tables/events").Want(200, "")
		const want = `"parquet_exports":[{"to":"/lake/copies","location":"/lake/copies","path":"dt={yyyy}-{MM}-{dd}",` +
			`"columns":["text","id"],"int96":true}]`
		if !strings.Contains(strings.Join(strings.Fields(got.Text), ""), want) {
			t.Errorf("a reader got %s, want %s", got.Text, want)
		}
		if got := c.RequestAs(writer, "GET /api/v1/tables/events").Want(200, ""); strings.Contains(got.Text, "/lake") {
			t.Errorf("a writer got %s", got.Text)
		}
	})
}
