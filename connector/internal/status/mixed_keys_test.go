package status_test

import (
	"strings"
	"testing"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
)

func TestStatusNotesKeysThatDifferOnlyInLeadingZeros(t *testing.T) {
	const definition = `tables:
  - {name: events, columns: [{name: id, type: int64}, {name: v, type: int64}], primary_key: [id]}
connectors: [{name: app, topics: [app], table: events}]
`
	clustertest.OnOneNode(t, definition, func(t *testing.T, c clustertest.OneNode) {
		c.Send(0, `{"id":"007","v":"1"}`, `{"id":"120","v":"02"}`)
		c.AwaitRowCount("n1", "events", 2)
		time.Sleep(5 * time.Second)
		if got := remedytest.Try(c.Cluster, "status").String(); strings.Contains(got, "leading zeros") {
			t.Errorf("got %s, want no note for keys of one width", got)
		}

		c.Send(0, `{"id":"7","v":3}`)
		r := remedytest.FollowStatus(c.Cluster, "a new table in which that column is a string")
		column := r.Value(`key column (\w+)`)
		texts := strings.NewReplacer("events", "texts", "name: app", "name: texts", column+", type: int64", column+", type: string")
		r.Nyala("apply", "--add", remedytest.File(t, "texts.yaml", texts.Replace(definition)))
		r.WantRows("texts", "id,v", "007|1", "120|2", "7|3")
	})
}
