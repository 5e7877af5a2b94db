package definition_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/internal/clustertest"
)

// filtering is a definition whose connector has a condition.
func filtering(where, moreColumns string) string {
	return `tables:
  - name: events
    columns: [{name: id, type: int64}, {name: kind, type: string}, {name: doc, type: json, nullable: true}` + moreColumns + `]
    primary_key: [id]
    hash: {buckets: 1}
connectors: [{name: app, topics: [app], table: events, where: "` + where + `"}]
`
}

func TestOnlyANewConditionIsRejectedForAValueThatNamesAColumn(t *testing.T) {
	const click = ", {name: click, type: bool, nullable: true}"
	clustertest.OnOneNode(t, filtering("kind = click", ""), func(t *testing.T, c clustertest.OneNode) {
		plan := c.Apply(clustertest.Replacing(filtering("kind = click", click)))
		if !strings.Contains(fmt.Sprint(plan.Warnings), "also the name of a column") {
			t.Errorf("got the warnings %q", plan.Warnings)
		}
		c.WantRejection(clustertest.Replacing(filtering("kind != click", click)), "click: the value is also the name of a column")
		c.Apply(clustertest.Replacing(filtering("kind != 'click'", click)))
	})
}

func TestConditionOnADroppedPathIsRejected(t *testing.T) {
	clustertest.OnOneNode(t, filtering("kind = 'a'", ""), func(t *testing.T, c clustertest.OneNode) {
		dropping := func(where string) string {
			return strings.Replace(filtering(where, ""), "where:", "drop_fields: [doc.env], where:", 1)
		}
		c.WantRejection(clustertest.Replacing(dropping("doc.env.name = 'prod'")), "doc.env.name is always null")
		c.WantRejection(clustertest.Replacing(dropping("doc.seen > '7d ago'")), "a relative time needs")
		c.Apply(clustertest.Replacing(dropping("doc.plan = 'pro'")))
	})
}

func TestConditionsOfFilesAreChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		head, _, _ := strings.Cut(clustertest.Config, "tables:")
		c := clustertest.NewOf(t, 1, 1, 1, head+filtering("kind != doc", ""), kfake.NumBrokers(1), kfake.Ports(9092))
		c.StartAll()
		defer c.StopAll()
		c.AwaitStatusText(false, "also the name of a column")
		if _, exists := c.Nodes["n1"].Catalog.Snapshot().Connector("app"); exists {
			t.Error("the connector was created")
		}
	})
}
