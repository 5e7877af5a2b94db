package definition

// Changes of the definition that read purged records again.

import (
	"regexp"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/store/schema"
)

// purgeWarnings warns of each connector that begins to read old records: into a purged table, or from
// a topic that has fed one.
func purgeWarnings(current, next *configs.Config, view *catalog.Snapshot) (list []string) {
	for _, k := range next.Connectors {
		var before configs.Connector
		if i := slices.IndexFunc(current.Connectors, func(o configs.Connector) bool { return o.Name == k.Name }); i >= 0 {
			before = current.Connectors[i]
		}
		added := func(topic string) bool { return readsTopic(k, topic) && !readsTopic(before, topic) }
		if !slices.ContainsFunc(k.Topics, added) && (k.TopicsRegex == "" || k.TopicsRegex == before.TopicsRegex) {
			continue
		}
		own, known := view.Connector(k.Name)
		if k.StartFrom.At == configs.StartLatest && !(known && slices.ContainsFunc(own.Topics, added)) {
			continue // it has no checkpoints to continue at
		}
		tables := []string{k.Table}
		for _, o := range view.Connectors {
			if slices.ContainsFunc(o.Topics, added) {
				tables = append(tables, o.Table, schema.DeadLettersTable)
			}
		}
		slices.Sort(tables)
		for _, warning := range view.RereadWarnings(slices.Compact(tables)...) {
			list = append(list, "connector "+k.Name+" may read old records, so "+warning)
		}
	}
	return list
}

func readsTopic(k configs.Connector, topic string) bool {
	if k.TopicsRegex == "" {
		return slices.Contains(k.Topics, topic)
	}
	matches, _ := regexp.MatchString(k.TopicsRegex, topic) // the definition is valid
	return matches
}
