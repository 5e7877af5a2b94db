// Package position keeps in the catalog what identifies a connector's positions besides their offsets:
// the Kafka cluster, the leader epochs and the last records. Package ingest compares them with Kafka,
// and package seek changes them.
//
// The package has no goroutines and no locks.
package position
