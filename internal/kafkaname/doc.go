// Package kafkaname says how messages refer to one of a node's Kafka clusters, and how those know
// the node.
//
// Everywhere in the code, a cluster is identified by its name in kafka_clusters, and the name ""
// stands for the default cluster, which is the kafka section.
package kafkaname
