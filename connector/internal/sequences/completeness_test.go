package sequences_test

// The time through which a table is complete is never false, not even in the middle of a step.

import (
	"fmt"
	"slices"
	"time"

	"nyala/connector/internal/cluster/complete"
	"nyala/connector/internal/feature"
	"nyala/offsets"
)

// sent is the last record of a topic.
type sent struct {
	topic offsets.TopicID
	at    time.Time
}

// checkComplete expects a connector to have read the topic of its name, if its table is complete through
// the topic's last record.
func (c *cluster) checkComplete() {
	n := c.Nodes["n1"]
	if n == nil {
		return
	}
	service := feature.Find[*complete.Service](n.Features)
	for _, k := range n.Definition.Connectors() {
		last, found := c.lastSent[k.Name]
		if !found || last.topic != c.topicID(k.Name) || k.TopicsRegex == "" && !slices.Contains(k.Topics, k.Name) {
			continue
		}

		// A job may lower the checkpoint meanwhile, but must then withdraw the time too.
		before := service.Through(k.Table)
		next, _ := n.Catalog.Checkpoint(offsets.Source{Connector: k.Name, Topic: last.topic})
		through := time.UnixMicro(min(before, service.Through(k.Table)))
		if through.After(last.at) && next < c.ends[k.Name] {
			check(fmt.Errorf("table %s is complete through %s, but connector %s is at offset %d, and its topic had %d records at %s",
				k.Table, through, k.Name, next, c.ends[k.Name], last.at))
		}
	}
}

// awaitComplete waits until the table is complete through the present.
func (c *cluster) awaitComplete() {
	service, now := feature.Find[*complete.Service](c.Nodes["n1"].Features), time.Now()
	c.await("the table is complete", func() bool { return service.Through(c.want.table) > now.UnixMicro() })
}
