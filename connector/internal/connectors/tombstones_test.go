package connectors_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/internal/clustertest"
)

func TestTombstoneOfAnOutdatedDeleteKeepsTheNewerRow(t *testing.T) {
	const definition = `tables:
  - {name: events, columns: [{name: id, type: int64}, {name: lsn, type: int64}], primary_key: [id], version_column: lsn}
connectors: [{name: app, topics: [app], table: events, format: debezium-json, fields: {lsn: source.lsn}}]
`
	tombstone := func(id int) *kgo.Record { return &kgo.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id)} }
	event := func(op, image string, id, lsn int) *kgo.Record {
		r := tombstone(id)
		r.Value = fmt.Appendf(nil, `{"op":%q,%q:{"id":%d},"source":{"table":"t","lsn":%d}}`, op, image, id, lsn)
		return r
	}
	insert := func(id int) *kgo.Record { return event("c", "after", id, 300) }
	remove := func(id, lsn int) *kgo.Record { return event("d", "before", id, lsn) }
	clustertest.OnOneNode(t, definition, func(t *testing.T, c clustertest.OneNode) {
		c.ProduceTo("app",
			insert(1), remove(1, 200), tombstone(1),
			insert(2), remove(2, 400), tombstone(2),
			insert(3), remove(1, 200), tombstone(3), // its event was compacted away
			remove(4, 200), insert(4), tombstone(4))
		c.AwaitDecided("n1", 12)
		c.WantEvents("n1", []string{"1|300"}, "id", "lsn")
		c.WantExact("n1", "events", 1)
	})
}
