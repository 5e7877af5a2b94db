package verify

// What Kafka has and the comparison leaves out.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/read"
	"nyala/ingest"
)

const logsTimeout = 10 * time.Second // for listing the partitions of one connector

// listLogs queries Kafka for all partitions of the connectors, whether they have checkpoints or not.
func (r *Run) listLogs(ctx context.Context) error {
	for _, c := range r.o.Connectors {
		ctx, cancel := context.WithTimeout(ctx, logsTimeout)
		logs, err := ingest.OpenLogs(ctx, c)
		if err == nil {
			if r.window != nil {
				err = r.window.findStarts(ctx, logs)
			}
			logs.Close()
		}
		cancel()
		if err != nil {
			return fmt.Errorf("verify: partitions of connector %s: %w", c.Name, err)
		}
		r.logs = append(r.logs, logs.Partitions...)
	}
	return nil
}

// addUnread adds the offsets of each log that were not compared. It reports whether some of them are
// waiting for a paused connector or for their first owner, and so are more than the usual lag.
func (r *Run) addUnread(v *api.Verification) (waiting bool) {
	for _, l := range r.logs {
		i, started := r.index[l.Source]
		if !started {
			if !l.Empty() {
				v.Sources = append(v.Sources, api.VerifiedSource{Connector: l.Source.Connector, Topic: l.Topic, Unread: l.Next - l.First,
					TopicID: read.TopicID(l.Source.Topic), Partition: l.Source.Partition, Reason: "the connector has not started it"})
				v.Unread, waiting = v.Unread+l.Next-l.First, true
			}
			continue
		}
		s, out := &r.sources[i], &v.Sources[i]
		out.Unread = max(0, l.Next-s.NothingFrom)
		v.Unread += out.Unread
		waiting = waiting || out.Unread > 0 && r.o.paused[s.Connector]
		for _, part := range append(slices.Clip(s.ended), s) {
			out.NotCompared += max(0, min(part.Begun+part.gone, part.Copied)-max(part.Begun, l.First))
		}
		out.Gone = max(0, out.Gone-out.NotCompared)
	}
	return waiting
}
