package complete

// The times of tables in the status and the metrics, and what holds them back.

import (
	"fmt"
	"slices"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/status"
)

// heldAfter is the age from which a table's time needs an explanation. It exceeds the longest interval
// of samples plus that of checkpoints.
const heldAfter = 20 * time.Second

const (
	seeStatus = "follow the remedy for it in nyala status"
	lagRemedy = "wait, or see nyala offsets if its lag does not shrink"
)

var gaugeTable = status.DescribeGauge("cluster_table_complete_through_timestamp_seconds",
	"The time through which the table is complete, in seconds since 1970. Absent while unknown.", "table")

func holdOf(c *configs.Connector, cause, remedy, format string, args ...any) api.Hold {
	text := "connector " + c.Name + " " + fmt.Sprintf(format, args...)
	return api.Hold{Cause: cause, Connector: c.Name, Text: text, Remedy: remedy}
}

// checkStatus adds each table's time. An old one is not a problem by itself: its cause is reported if it
// is one, and so is an export that falls behind.
func (s *Service) checkStatus(b *status.Builder) {
	known, current := s.known(), s.System.Followed() != nil
	for i := range b.Tables {
		out := &b.Tables[i]
		t, _ := b.View.Table(out.Name)
		through, last := known.through(b.View, t)
		if last == nil && !current { // the table may have got a connector
			through = 0
		}
		out.CompleteThrough = api.Instant(through)
		if through == 0 || known.passed-through >= catalog.Micros(heldAfter.Microseconds()) {
			out.HeldBy = new(explain(b, last, current))
		}
	}
}

// explain returns why a connector's time does not advance. c is nil if the cause is not a connector.
// current is set if this node hears the catalog's leader.
func explain(b *status.Builder, c *configs.Connector, current bool) api.Hold {
	if c == nil || !current {
		return api.Hold{Cause: api.HoldCluster, Text: "the cluster is starting, or has no quorum", Remedy: "start the nodes that are down"}
	}

	// The catalog and the owners know more about the connector than the sampler does.
	_, state := inputOf(b.View, c)
	reported := b.Connectors[slices.IndexFunc(b.Connectors, func(k api.Connector) bool { return k.Name == c.Name })]
	switch {
	case state == nil:
		return holdOf(c, api.HoldStarting, seeStatus, "has not started to read")
	case state.Desired != catalog.Running && b.View.Swapping(c.Table):
		return holdOf(c, api.HoldPaused, "wait for the rebuild to end", "is paused for the last step of a rebuild")
	case state.Desired != catalog.Running:
		return holdOf(c, api.HoldPaused, "run nyala connector resume "+c.Name, "is %s", state.Desired)
	case reported.State == api.ConnectorFailed:
		return holdOf(c, api.HoldFailed, seeStatus, "has failed")
	}
	for _, node := range b.Reports.Names {
		if hold, found := b.Reports.Said[node].Holds[c.Name]; found {
			return hold
		}
	}
	return holdOf(c, api.HoldStarting, "wait a few seconds", "has not been compared with Kafka yet")
}

func clusterMetrics(s api.Status, gauge status.ClusterGauge) {
	for _, t := range s.Tables {
		if t.CompleteThrough != 0 {
			gauge(gaugeTable, t.CompleteThrough.Seconds(), t.Name)
		}
	}
}
