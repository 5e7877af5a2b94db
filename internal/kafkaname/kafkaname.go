package kafkaname

// The names of a cluster in messages.

// Section returns the path of a cluster's settings in a node's file, such as kafka_clusters.west.
func Section(name string) string {
	if name == "" {
		return "kafka"
	}
	return "kafka_clusters." + name
}

// Noun returns what a sentence calls a cluster, such as "Kafka cluster west".
func Noun(name string) string {
	if name == "" {
		return "Kafka"
	}
	return "Kafka cluster " + name
}

// InferCommand returns the command that proposes a table for a topic of a cluster.
func InferCommand(name, topic string) string {
	if name == "" {
		return "nyala config infer --topic " + topic
	}
	return "nyala config infer --kafka " + name + " --topic " + topic
}
