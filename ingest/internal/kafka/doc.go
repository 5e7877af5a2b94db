// Package kafka is how a node connects to Kafka, and the requests that it makes without a consumer.
// It knows nothing of connectors, checkpoints or tables.
//
//   - Connection creates every client that connects to Kafka, so that all of them encrypt and log in
//     the same way, and explains their failed logins. A test in test/repo enforces that.
//   - Reader reads a range of one partition, and looks up its offsets and leader epochs.
//   - ClusterID, TopicIDs and AreDeleted identify the cluster and its topics, whose names can be reused.
//   - DescribeGroups and DescribeMembers describe consumer groups of either protocol.
//
// Its errors reach users through package ingest, so they have that prefix.
//
// # Goroutines and locks
//
// The package has neither. The caller closes the client that it gets, which ends that client's
// goroutines.
package kafka
