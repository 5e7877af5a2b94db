package configs

// kafka_clusters: the further Kafka clusters of a node's file, and a connector's choice among them.

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"nyala/configs/internal/yamldoc"
	"nyala/internal/kafkaname"
)

// KafkaNamed returns the Kafka cluster that a connector's Kafka names, or nil if the file lacks it.
// The name "" stands for the kafka section.
func (c *Config) KafkaNamed(name string) *Kafka {
	if name == "" {
		return c.Kafka
	}
	return c.KafkaClusters[name]
}

// Name returns the cluster's name in kafka_clusters, or "" for the kafka section.
func (k *Kafka) Name() string { return k.name }

// allKafkas returns the file's Kafka clusters by name, including the kafka section.
func (c *Config) allKafkas() map[string]*Kafka {
	all := map[string]*Kafka{}
	maps.Copy(all, c.KafkaClusters)
	if c.Kafka != nil {
		all[""] = c.Kafka
	}
	return all
}

// readKafkas reads the sections kafka and kafka_clusters.
func (r *reader) readKafkas(top *section, c *Config) {
	if n := top.Node("kafka"); n != nil {
		c.Kafka = r.readKafka(n, "")
	}
	c.KafkaClusters = r.readKafkaClusters(top)
	r.kafkas = c.allKafkas()
}

func (r *reader) readKafkaClusters(top *section) map[string]*Kafka {
	n := top.Node("kafka_clusters")
	if n == nil {
		return nil
	}
	if n.Kind != yamldoc.KindMapping {
		r.WrongKind(n, "kafka_clusters", wants["kafka_clusters"])
		return nil
	}
	clusters := map[string]*Kafka{}
	for _, e := range r.Unique(n, "kafka_clusters", "name") {
		written := yamldoc.Value{Text: e.Key.Text, Kind: yamldoc.KindText, At: e.Key.At}
		if slices.Contains(keys["kafka"], written.Text) {
			r.Report(written.At, "kafka_clusters", yamldoc.Problemf("got the key %s, want the name of a cluster", written.Text).
				WithHint("write "+wants["kafka_clusters"]))
		} else if name, ok := yamldoc.ParseValue(r.Reader, written, "kafka_clusters", parseName); ok {
			clusters[name] = r.readKafka(e.Value, name)
		}
	}
	return clusters
}

// kafkaNames lists the names that a connector's kafka may have.
func (r *reader) kafkaNames() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.kafkas)), func(name string) bool { return name == "" })
}

// checkDefaultKafka reports once that connectors need the kafka section.
func (r *reader) checkDefaultKafka(top *section, connectors []*yamldoc.Node) {
	unnamed := slices.IndexFunc(connectors, func(n *yamldoc.Node) bool { return n.Get("kafka") == nil })
	if r.kafkas == nil || r.kafkas[""] != nil || unnamed < 0 {
		return
	}
	at := top.Node("connectors").At
	p := yamldoc.Problem{Message: "kafka is missing, but connectors need it", Hint: "add kafka: {brokers: [host:9092]}"}
	if r.submitted {
		p.Hint += " to the nodes' files, and restart them"
	}
	if names := r.kafkaNames(); len(names) > 0 {
		at = connectors[unnamed].At
		p.Message = "kafka is missing, but a connector names none of kafka_clusters"
		p.Hint = fmt.Sprintf("add kafka: %s to the connector, or %s", names[0], p.Hint)
	}
	r.Report(at, "", p)
}

// checkKafka reports a name that the file lacks. A node also accepts a name that its definition
// already uses, so that one incomplete file does not block all other changes.
func (c *connectorSettings) checkKafka() {
	inUse := slices.ContainsFunc(c.running, func(k Connector) bool { return k.Kafka == c.Kafka })
	if c.kafkas == nil || c.Kafka == "" || c.kafkas[c.Kafka] != nil || inUse {
		return
	}
	p := yamldoc.Problem{Message: "kafka_clusters has no " + yamldoc.Quote(c.Kafka),
		Hint: yamldoc.SuggestOrList(c.Kafka, "the clusters", c.kafkaNames())}
	if c.submitted {
		p.Message = "kafka_clusters in the node's file has no " + yamldoc.Quote(c.Kafka)
		p.Hint = cmp.Or(p.Hint, "add it to the nodes' files, and reload them")
	}
	p.Hint = cmp.Or(p.Hint, "add it there, or remove this key to read the cluster of the kafka section")
	c.Report(c.Node("kafka").At, c.Object("kafka"), p)
}

// lacksRegistry reports whether the connector's Kafka cluster is known to have no schema registry.
func (c *connectorSettings) lacksRegistry() bool {
	if k := c.kafkas[c.Kafka]; k != nil {
		return k.SchemaRegistry == nil && !k.invalidRegistry
	}
	return c.kafkas != nil && c.Node("kafka") == nil
}

// sameKafka reports whether two names stand for one cluster. A file may list the same brokers twice,
// with different logins.
func (r *reader) sameKafka(a, b string) bool {
	if r.kafkas[a] == nil || r.kafkas[b] == nil {
		return a == b
	}
	shared := func(broker string) bool { return slices.Contains(r.kafkas[b].Brokers, broker) }
	return a == b || slices.ContainsFunc(r.kafkas[a].Brokers, shared)
}

// changedKafkaClusters lists the sections of kafka_clusters that next changes or lacks. A running node
// takes up the clusters that next adds.
func (c *Config) changedKafkaClusters(next *Config) (sections []string) {
	for _, name := range slices.Sorted(maps.Keys(c.KafkaClusters)) {
		if !reflect.DeepEqual(c.KafkaClusters[name].fixedAtStart(), next.KafkaClusters[name].fixedAtStart()) {
			sections = append(sections, kafkaname.Section(name))
		}
	}
	return sections
}

func (p *printer) kafkas(c *Config) {
	if c.Kafka != nil {
		p.kafka(0, "kafka", c.Kafka)
	}
	if len(c.KafkaClusters) > 0 {
		p.line(0, "kafka_clusters:")
	}
	for _, name := range slices.Sorted(maps.Keys(c.KafkaClusters)) {
		p.kafka(1, scalarText(name), c.KafkaClusters[name])
	}
}
