package status

// Changes that a mirror could not follow, and source tables that have no mirror.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/internal/kafkaname"
	"nyala/internal/mirror"
)

func (s *Builder) reportSources() {
	for _, k := range s.View.Connectors {
		for _, c := range k.Mirror.Open() {
			if !k.Removed {
				s.Report(sourceFinding(k, c))
			}
		}
	}
	s.noteUnmirrored()
	if len(s.View.FirstEvents) >= catalog.FirstEventsMax {
		s.Report(Finding{Cause: Cause{Kind: CauseSource}, Remedy: "add the tables of further ones yourself",
			Text: "shared topics have too many source tables and partitions, so new source tables are skipped without a report"})
	}
}

// rejectsSource reports whether a connector rejects events because of their source table's name or key.
func (s *Builder) rejectsSource(connector string) bool {
	k, ok := s.View.Connector(connector)
	return ok && slices.ContainsFunc(k.Mirror.Open(), func(c mirror.Change) bool {
		return c.Kind == mirror.OtherKey || c.Kind == mirror.OtherTable
	})
}

func sourceFinding(k *catalog.Connector, c mirror.Change) Finding {
	what, remedy := k.Mirror.Earliest(c).Explain() // one seek must cover all partitions
	f := Finding{
		Cause: Cause{CauseSource, fmt.Sprintln(k.Name, c.Kind, c.Table, c.Columns)},
		Text: fmt.Sprintf("table %s may differ from its source: %s (record %s:%d:%d)",
			k.Table, what, c.At.Topic, c.At.Partition, c.At.Offset),
		Remedy: remedy + "; then run nyala connector acknowledge " + k.Name,
		Of:     OfConnector(k.Name),
	}
	if c.Suspected() {
		f.Severity = api.SeverityOK
	}
	return f
}

// noteUnmirrored leaves the topics of create_tables to package create.
func (s *Builder) noteUnmirrored() {
	type topic struct{ kafka, name string }
	byTopic := map[topic][]string{}
	for _, seen := range control.Unmirrored(s.Config, s.View) {
		t := topic{seen.Kafka, seen.Topic}
		byTopic[t] = append(byTopic[t], seen.Table)
	}
	for _, k := range s.Config.Connectors {
		if len(k.Topics) > 0 && s.Config.Creator(s.Config.WrittenName(k)) != nil {
			delete(byTopic, topic{k.Kafka, k.Topics[0]})
		}
	}
	byName := func(a, b topic) int { return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.kafka, b.kafka)) }
	for _, t := range slices.SortedFunc(maps.Keys(byTopic), byName) {
		s.Report(Finding{Cause: Cause{CauseSource, t.kafka + "/" + t.name}, Severity: api.SeverityOK,
			Text:   fmt.Sprintf("topic %s has source tables that no table takes: %s", t.name, shorten(slices.Compact(byTopic[t]))),
			Remedy: "if you want them, add their tables from " + kafkaname.InferCommand(t.kafka, t.name)})
	}
}
