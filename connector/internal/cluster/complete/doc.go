// Package complete finds the time through which each table is complete.
//
// A table is complete through T if it has the outcome of every record that its topics had at T, and of
// every direct write that was acknowledged before T. The timestamps of records cannot show that: a
// quiet partition has none, and a producer's clock may be wrong. So the catalog's leader does this for
// each Kafka cluster (sampler.go):
//
//  1. It reads the clock, and then lists the partitions of each running connector with their high
//     watermarks. That is a sample. It has the new partitions and topics that no node reads yet, and
//     the records behind an open transaction.
//  2. Once the checkpoints have reached a sample's offsets, it records the sample's time in the catalog
//     (catalog.Completeness).
//
// A record names the connector's incarnation, table and topics, and counts only while those are the
// same. A seek, a recovery, a restore, a rebuild or another list of topics therefore makes T unknown,
// without any step that could be forgotten. Nor does it matter who proposed a record, or when: a
// replaced leader's record is as true as any other.
//
// A table's T is the earliest of its connectors' times, where the definition says which connectors it
// has. It is never later than the present, which is all that direct writes need: a read has each write
// that was acknowledged before it began. Times are those of the median of the nodes' clocks.
//
// No sample is taken if it could mislead: of a paused connector, a missing topic, another Kafka cluster
// than that of the checkpoints, or a log that has lost records. That distinguishes T from
// catalog.Consumed, which lets retention proceed in most of those cases, and is part of the view
// because Apply reads it.
//
// An idle cluster pays for three requests to Kafka and one small entry of the catalog's log per sample.
// Keeping T in the leader's memory would save the entry, but a restart would then lose the T of a
// paused connector, and each status and snapshot would depend on another node.
//
// The package has one goroutine per Kafka cluster, for which the node waits.
package complete
