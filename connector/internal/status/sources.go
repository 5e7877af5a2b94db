package status

// Changes that a mirror could not follow, and source tables that have no mirror.

import (
	"fmt"
	"maps"
	"slices"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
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
	byTopic := map[string][]string{}
	for _, seen := range control.Unmirrored(s.config, s.view) {
		byTopic[seen.Topic] = append(byTopic[seen.Topic], seen.Table)
	}
	for _, k := range s.config.Connectors {
		if len(k.Topics) > 0 && s.config.Creator(s.config.WrittenName(k)) != nil {
			delete(byTopic, k.Topics[0])
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		s.report(finding{cause: cause{causeSource, topic}, severity: api.SeverityOK,
			text:   fmt.Sprintf("topic %s has source tables that no table takes: %s", topic, shorten(slices.Compact(byTopic[topic]))),
			remedy: "if you want them, add their tables from nyala config infer --topic " + topic})
	}
}
