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

func (s *clusterStatus) reportSources() {
	for _, k := range s.view.Connectors {
		for _, c := range k.Mirror.Open() {
			if !k.Removed {
				s.report(sourceFinding(k, c))
			}
		}
	}
	s.noteUnmirrored()
	if len(s.view.FirstEvents) >= catalog.FirstEventsMax {
		s.report(finding{cause: cause{kind: causeSource}, remedy: "add the tables of further ones yourself",
			text: "shared topics have too many source tables and partitions, so new source tables are skipped without a report"})
	}
}

func sourceFinding(k *catalog.Connector, c mirror.Change) finding {
	what, remedy := k.Mirror.Earliest(c).Explain() // one seek must cover all partitions
	f := finding{
		cause: cause{causeSource, fmt.Sprintln(k.Name, c.Kind, c.Table, c.Columns)},
		text: fmt.Sprintf("table %s may differ from its source: %s (record %s:%d:%d)",
			k.Table, what, c.At.Topic, c.At.Partition, c.At.Offset),
		remedy: remedy + "; then run nyala connector acknowledge " + k.Name,
		of:     ofConnector(k.Name),
	}
	if c.Suspected() {
		f.severity = api.SeverityOK
	}
	return f
}

// noteUnmirrored leaves the topics of create_tables to reportTableless.
func (s *clusterStatus) noteUnmirrored() {
	type topic struct{ kafka, name string }
	byTopic := map[topic][]string{}
	for _, seen := range control.Unmirrored(s.config, s.view) {
		t := topic{seen.Kafka, seen.Topic}
		byTopic[t] = append(byTopic[t], seen.Table)
	}
	for _, k := range s.config.Connectors {
		if len(k.Topics) > 0 && s.config.Creator(s.config.WrittenName(k)) != nil {
			delete(byTopic, topic{k.Kafka, k.Topics[0]})
		}
	}
	byName := func(a, b topic) int { return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.kafka, b.kafka)) }
	for _, t := range slices.SortedFunc(maps.Keys(byTopic), byName) {
		s.report(finding{cause: cause{causeSource, t.kafka + "/" + t.name}, severity: api.SeverityOK,
			text:   fmt.Sprintf("topic %s has source tables that no table takes: %s", t.name, shorten(slices.Compact(byTopic[t]))),
			remedy: "if you want them, add their tables from " + kafkaname.InferCommand(t.kafka, t.name)})
	}
}
