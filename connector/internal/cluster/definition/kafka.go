package definition

// Connectors that name a Kafka cluster: whether all nodes have it, and what a move to another needs.

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/control"
	"nyala/internal/kafkaname"
)

// BrokersPart is the key in api.Local.Config for the brokers of a Kafka cluster. A node reports it if
// its file has that cluster.
func BrokersPart(kafka string) string { return kafkaname.Section(kafka) + ".brokers" }

// namesKafka reports whether a connector of a definition has the key kafka.
func namesKafka(c *configs.Config) bool {
	named := func(k configs.Connector) bool { return k.Kafka != "" }
	return slices.ContainsFunc(c.Connectors, named) || slices.ContainsFunc(c.Creators, named)
}

// kafkaOfConnectors returns the Kafka cluster of each connector, by its name as written.
func kafkaOfConnectors(c *configs.Config) map[string]string {
	kafkas := map[string]string{}
	for _, k := range slices.Concat(c.Connectors, c.Creators) {
		kafkas[c.WrittenName(k)] = k.Kafka
	}
	return kafkas
}

// checkNodesHaveKafka rejects a connector that would begin to read a Kafka cluster which a node's file
// lacks. If it already reads that cluster, or the node is down, there is only a warning.
func checkNodesHaveKafka(current, next *configs.Config, query func() control.Nodes) (no []configs.Rejection, warnings []string) {
	if !namesKafka(current) && !namesKafka(next) {
		return nil, nil
	}
	before, after, nodes := kafkaOfConnectors(current), kafkaOfConnectors(next), query()
	for _, name := range slices.Sorted(maps.Keys(after)) {
		kafka := after[name]
		former, exists := before[name]
		begins, section := !exists || former != kafka, kafkaname.Section(kafka)
		lacking, down := nodesWithout(kafka, nodes)
		remedy := "add it there, and reload the file with SIGHUP"
		if kafka == "" {
			remedy = "add it there, and restart the node"
		}
		switch {
		case lacking != "" && begins:
			no = append(no, reject([]string{"connectors", name, "kafka"}, remedy,
				"connector %s needs %s, which is not in the file of node %s", name, section, lacking))
		case lacking != "":
			warnings = append(warnings, fmt.Sprintf("connector %s does not run on node %s, whose file has no %s: %s",
				name, lacking, section, remedy))
		case down != "" && begins && kafka != "":
			warnings = append(warnings, fmt.Sprintf("connector %s needs %s: check that it is in the file of node %s, which is down",
				name, section, down))
		}
	}
	return no, warnings
}

// nodesWithout names the nodes whose files lack a Kafka cluster, and those whose files are unknown.
func nodesWithout(kafka string, nodes control.Nodes) (lacking, down string) {
	var lack, unknown []string
	for _, name := range nodes.Names {
		if l := nodes.Said[name]; l.Node.State == api.StateDown || l.Config == nil {
			unknown = append(unknown, name)
		} else if l.Config[BrokersPart(kafka)] == "" {
			lack = append(lack, name)
		}
	}
	return strings.Join(lack, ", "), strings.Join(unknown, ", ")
}

// moveWarnings says what a connector needs after its Kafka cluster has changed.
func moveWarnings(current, next *configs.Config) (list []string) {
	before := map[string]string{}
	for _, k := range current.Connectors {
		before[k.Name] = k.Kafka
	}
	for _, k := range next.Connectors {
		from, exists := before[k.Name]
		if !exists || from == k.Kafka {
			continue
		}
		list = append(list, fmt.Sprintf("connector %s moves from %s to %s. If that is another Kafka cluster, its checkpoints do not apply "+
			"there, and it reads nothing until you run: nyala connector pause %[1]s && nyala connector seek %[1]s --to mirror && "+
			"nyala connector resume %[1]s", k.Name, kafkaname.Section(from), kafkaname.Section(k.Kafka)))
		if old := registryOf(next, from); old != "" && old != registryOf(next, k.Kafka) {
			list = append(list, fmt.Sprintf("connector %s no longer uses the schema registry %s, and a replay looks up the schema ids of "+
				"its dead letters in the new one: unless both have the same ids, replay them first", k.Name, old))
		}
	}
	return list
}

// registryOf returns the URL of a Kafka cluster's schema registry, or "".
func registryOf(c *configs.Config, kafka string) string {
	if k := c.KafkaNamed(kafka); k != nil && k.SchemaRegistry != nil {
		return k.SchemaRegistry.URL
	}
	return ""
}
