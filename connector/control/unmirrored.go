package control

// The source tables of shared topics that no table takes.

import (
	"cmp"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/internal/mirror"
)

// Unmirrored lists the first events in the topics that connectors read, except those of source tables
// that one of them takes.
func Unmirrored(c *configs.Config, view *catalog.Snapshot) []mirror.FirstEvent {
	if len(view.FirstEvents) == 0 {
		return nil
	}
	type topicID struct{ kafka, id string }
	type source struct{ kafka, topic, table string }
	read, taken := map[topicID]bool{}, map[source]bool{}
	for _, k := range c.Connectors {
		declared := cmp.Or(c.TableOf(k).Source.Table, k.Envelope.Only)
		for _, topic := range k.Topics {
			taken[source{k.Kafka, topic, declared}] = true
		}
		known, ok := view.Connector(k.Name)
		if !ok {
			continue
		}
		for _, t := range known.Known {
			taken[source{k.Kafka, t.Name, declared}] = true
			if !t.Deleted {
				read[topicID{k.Kafka, t.ID.String()}] = true
			}
		}
		if declared == "" && known.Mirror.Created { // workers may have met several at once, and the first has won
			declared = known.Mirror.FirstTable()
		}
		for _, id := range known.Mirror.Identities {
			taken[source{k.Kafka, id.Topic, cmp.Or(declared, id.Table)}] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(view.FirstEvents), func(s mirror.FirstEvent) bool {
		return !read[topicID{s.Kafka, s.TopicID}] || taken[source{s.Kafka, s.Topic, s.Table}]
	})
}
