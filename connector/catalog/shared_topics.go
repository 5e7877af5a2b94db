package catalog

// Tables that hold the same records, and so do not follow each other's corrections.

import "slices"

// TablesSharingTopics returns the sorted names of the other tables whose connectors read a topic of this table.
// Topics are compared by id, because two Kafka clusters may use one name.
func (s *Snapshot) TablesSharingTopics(table string) (others []string) {
	own := s.ConnectorsOf(table)
	isOwn := func(topic KnownTopic) bool {
		return slices.ContainsFunc(own, func(k *Connector) bool {
			_, reads := k.findTopic(topic.ID)
			return reads
		})
	}
	for _, k := range s.Connectors {
		if k.Table != table && slices.ContainsFunc(k.Known, isOwn) {
			others = append(others, k.Table)
		}
	}
	slices.Sort(others)
	return slices.Compact(others)
}
