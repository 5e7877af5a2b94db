package status

// The status of a connector that an operator has paused or stopped.

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/offsets"
)

// StateOf returns the state that the catalog prescribes for a connector.
func StateOf(k *catalog.Connector, checkpoint func(offsets.Source) (int64, bool)) string {
	switch {
	case k.Desired == catalog.Running:
		return api.ConnectorRunning
	case !k.AtCut(checkpoint) && !k.Restored:
		return api.ConnectorPausing
	case k.Desired == catalog.Stopped:
		return api.ConnectorStopped
	}
	return api.ConnectorSuspended
}

func (s *Builder) checkpoint(source offsets.Source) (int64, bool) {
	i, ok := slices.BinarySearchFunc(s.checkpoints, source, func(c catalog.Checkpoint, s offsets.Source) int { return c.Source.Compare(s) })
	if !ok {
		return 0, false
	}
	return s.checkpoints[i].Next, true
}

// mergePause overrides the nodes' reports with the catalog's state, which they follow with a delay.
func (s *Builder) mergePause(m *mergedConnector) {
	k, ok := s.View.Connector(m.Name)
	if !ok {
		return
	}
	state := StateOf(k, s.checkpoint)
	if state == api.ConnectorRunning || state == api.ConnectorPausing {
		if m.State == api.ConnectorSuspended {
			m.State = api.ConnectorStarting
		} else if m.State == api.ConnectorRunning && state == api.ConnectorPausing {
			m.State, m.Reason = state, cmp.Or(m.Reason, "finishing the records in flight")
		}
		return
	}
	m.State = state
	m.Reason = fmt.Sprintf("%s by an operator at %s", k.Desired, time.UnixMicro(int64(k.Since)).UTC().Format(time.RFC3339))
	if k.Restored {
		m.Reason = "restored from a backup"
	}
	s.WarnOf(OfConnector(m.Name), "connector %s was %s: it reads nothing until you run nyala connector resume %s", m.Name, m.Reason, m.Name)
	var expiring []string
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if p.State != api.ConnectorSuspended {
			p.Reason, p.Code, p.BadOffset, p.Held = "", "", 0, false
		} else if p.Held {
			p.Reason += fmt.Sprintf(": to record the gap, run nyala connector seek %s --to %s:%d:earliest", m.Name, p.Topic, p.Partition)
		} else if p.Reason != "" {
			expiring = append(expiring, fmt.Sprintf("partition %d of %s %s", p.Partition, p.Topic, p.Reason))
		}
		p.State = state
	}
	if len(expiring) > 0 {
		s.WarnOf(OfConnector(m.Name),
			"connector %s may lose records in %d of %d partitions unless you resume it or raise Kafka's retention: %s",
			m.Name, len(expiring), len(m.Partitions), expiring[0])
	}
}
