// Package connect serves Kafka Connect's REST interface, so that its tools manage Nyala's connectors.
// Statuses and shapes are those of a Connect 4.3 worker; test/interop/kafkaconnect compares them.
//
// The package only translates. A change of a connector is a revision of the definition, and pauses and
// offsets are those of the nyala connector commands. A task is one node's share of a connector. A
// connector with table: "{topic}" is one connector here, and each action applies to all of its parts.
//
// The package has no goroutines and no locks.
package connect
