// Package router writes rows to the tablets of a cluster, for connectors, direct writes and jobs. It tells
// package ingest which tablets a table has, creates missing ranges, wakes sleeping tablets, and proposes
// each entry to its tablet's log.
//
// A [Router] is safe for concurrent use. No goroutine outlives a call. Package connectors tests it with
// records from Kafka.
package router
