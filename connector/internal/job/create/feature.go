package create

// What create_tables adds to a node.

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"nyala/connector/api"
	"nyala/connector/internal/connectors"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/status"
)

// New returns the Creator of a node.
func New(h *feature.Host, running *connectors.Set) *Creator {
	return &Creator{Host: h, connectors: running}
}

// Parts implements feature.Feature.
func (c *Creator) Parts() feature.Parts {
	return feature.Parts{
		Loops:  []feature.Loop{{From: feature.CaughtUp, Run: func(ctx context.Context) { c.connectors.ForEachKafka(ctx, c.Run) }}},
		Status: status.Source{Report: func(out *api.Local) { out.Tableless = c.Report() }, Check: checkStatus},
	}
}

// checkStatus adds the topics for which create_tables has added no table, grouped by their cause.
func checkStatus(s *status.Builder) {
	var order []api.Tableless
	topics := map[api.Tableless][]string{}
	for _, name := range s.Reports.Names {
		for _, t := range s.Reports.Said[name].Tableless {
			topic := t.Topic
			t.Topic = ""
			if topics[t] == nil {
				order = append(order, t)
			}
			topics[t] = append(topics[t], topic)
		}
	}
	for _, t := range order {
		f := status.Finding{Cause: status.Cause{Kind: status.CauseTopic}, Text: fmt.Sprintf("connector %s: %s", t.Connector, t.Why)}
		if names := slices.Compact(slices.Sorted(slices.Values(topics[t]))); len(names) > 1 {
			f.Text = fmt.Sprintf("connector %s: %d topics have no table: %s; for each, %s", t.Connector, len(names),
				strings.Join(names, ", "), t.Why)
		} else if names[0] != "" {
			f.Text = fmt.Sprintf("connector %s: topic %s has no table: %s", t.Connector, names[0], t.Why)
		} else if !t.Note {
			f.Because = status.AnyOf(status.CauseKafka, status.CauseKafkaLogin)
		}
		f.Subject, f.Of = f.Text, status.OfConnector(t.Connector)
		if k := s.Config.Creator(t.Connector); k != nil {
			f.Kafka = k.Kafka
		}
		if t.Note {
			f.Severity = api.SeverityOK
		}
		s.Report(f)
	}
}
