package definition

// Connectors that would add the same records to a sum. The catalog also rejects their checkpoints,
// which covers the topics that patterns match later.

import (
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/store/schema"
)

// sumOf returns the name of a sum column of a table, or "".
func sumOf(t configs.Table) string {
	if i := slices.IndexFunc(t.Columns, func(c configs.Column) bool { return c.Merge == schema.MergeSum }); i >= 0 {
		return t.Columns[i].Name
	}
	return ""
}

// sumRejections lists the connectors of tables with a sum that share a topic with another one.
func sumRejections(next *configs.Config, view *catalog.Snapshot) (list []configs.Rejection) {
	for _, t := range next.Tables {
		sum := sumOf(t)
		if sum == "" {
			continue
		}
		connectors := slices.DeleteFunc(slices.Clone(next.Connectors), func(k configs.Connector) bool { return k.Table != t.Name })
		for _, k := range slices.Backward(connectors) {
			if other, topic := otherReader(k, connectors, view); other != "" {
				list = append(list, reject([]string{"connectors", k.Name},
					"read the topic with connector "+other+" only, or fill a new table",
					"column %s of table %s is a sum, and could count records twice: connector %s shares topic %s with connector %s",
					sum, t.Name, k.Name, topic, other))
				break
			}
		}
	}
	return list
}

// otherReader finds a connector of k's table that will read one of k's topics, or has read one that
// is new to k. It returns "" if there is none. Topics of different Kafka clusters are different,
// whatever their names.
func otherReader(k configs.Connector, defined []configs.Connector, view *catalog.Snapshot) (name, topic string) {
	var read []string
	if known, ok := view.Connector(k.Name); ok {
		read = known.Topics
	}
	for _, topic := range slices.Concat(k.Topics, read) {
		for _, other := range defined {
			if other.Name != k.Name && other.Kafka == k.Kafka && k.Reads(topic) && other.Reads(topic) {
				return other.Name, topic
			}
		}
	}
	for _, other := range view.ConnectorsOf(k.Table) {
		if slices.ContainsFunc(defined, func(o configs.Connector) bool { return o.Name == other.Name && o.Kafka != k.Kafka }) {
			continue
		}
		for _, topic := range other.Topics {
			if k.Reads(topic) && !slices.Contains(read, topic) {
				return other.Name, topic
			}
		}
	}
	return "", ""
}
